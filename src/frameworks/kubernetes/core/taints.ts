// Matches a pod's tolerations against a taint, as kube-scheduler does.
import type { Pod, Taint } from "../client/types.ts";

export function tolerates({ spec }: Pod, taint: Taint): boolean {
  return (spec.tolerations ?? []).some(
    ({ key = "", effect = "", operator, value = "" }) =>
      (key === "" || key === taint.key) &&
      (effect === "" || effect === taint.effect) &&
      (operator === "Exists" || value === (taint.value ?? "")),
  );
}
