// Kubernetes' label selectors.
import type { LabelSelector } from "./types.ts";

/** A missing selector matches all labels. */
export function matchesLabels(
  selector: LabelSelector | undefined,
  labels: Readonly<Record<string, string>>,
): boolean {
  const { matchLabels = {}, matchExpressions = [] } = selector ?? {};
  return (
    Object.entries(matchLabels).every(([key, value]) => labels[key] === value) &&
    matchExpressions.every(({ key, operator, values }) => {
      const isPresent = Object.hasOwn(labels, key) && (values?.includes(labels[key] ?? "") ?? true);
      return isPresent === (operator === "In" || operator === "Exists");
    })
  );
}
