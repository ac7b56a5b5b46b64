// States the PodDisruptionBudgets to the masters, whose drains, volume moves and preemption then keep them.

import type { PlannedBudget } from "../../sdk/pure.ts";
import { matchesLabels } from "../client/label-selectors.ts";
import type { Pod, PodDisruptionBudget } from "../client/types.ts";
import { POD_TASK_PREFIX } from "./task-info.ts";

export function plannedBudgetsOf(
  budgets: readonly PodDisruptionBudget[],
  pods: ReadonlyMap<string, Pod>,
): readonly PlannedBudget[] {
  const ready = Map.groupBy(budgets.length === 0 ? [] : [...pods.values()].filter(isReady), namespaceOf);
  return budgets.flatMap((budget) => {
    const { metadata, spec, status: { desiredHealthy = 0, expectedPods = 0 } = {} } = budget;
    // A minimum that no stop could keep counts as all pods but one.
    const minHealthy = Math.min(desiredHealthy, expectedPods - 1);
    // A budget without a selector has no pods.
    if (minHealthy <= 0 || spec.selector == null) return [];
    // The masters do not know a pod's readiness, so the budget lists only ready pods.
    const taskIdPrefixes = (ready.get(namespaceOf(budget)) ?? [])
      .filter((pod) => matchesLabels(spec.selector, pod.metadata.labels ?? {}))
      .map((pod) => `${POD_TASK_PREFIX}${pod.metadata.uid}.`);
    return {
      name: `PodDisruptionBudget ${namespaceOf(budget)}/${metadata.name}`,
      taskIdPrefixes,
      minHealthy,
    };
  });
}

function namespaceOf({ metadata }: Pod | PodDisruptionBudget): string {
  return metadata.namespace ?? "";
}

function isReady({ metadata, status }: Pod): boolean {
  const condition = status?.conditions?.find(({ type }) => type === "Ready");
  return metadata.deletionTimestamp === undefined && condition?.status === "True";
}
