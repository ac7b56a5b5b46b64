// Matches a pod's tolerations against a taint, as kube-scheduler does. It leaves the comparisons `Gt` and `Lt` to it.
import type { Pod, Taint } from "../client/types.ts";

export function tolerates({ spec }: Pod, taint: Taint): boolean {
  return (spec.tolerations ?? []).some(
    ({ key = "", effect = "", operator = "Equal", value = "" }) =>
      (key === "" || key === taint.key) &&
      (effect === "" || effect === taint.effect) &&
      (operator !== "Equal" || value === (taint.value ?? "")),
  );
}
