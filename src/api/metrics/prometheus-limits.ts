// The metric of how full the limits of the cluster and of its namespaces are.

import { gauge, type MetricFamily } from "../../contract/metrics/metric.ts";
import { pushAll } from "../../kernel/lists.ts";
import { clusterCapacities, namespaceCapacities } from "../../state/health/capacities.ts";
import type { ClusterState } from "../../state/model.ts";

/** A namespace has the label `role`, as in the metrics of its quota. */
export async function limitMetric(state: ClusterState, pause: () => unknown): Promise<MetricFamily> {
  const all = [...clusterCapacities(state)];
  for (const namespace of state.namespaces.values()) {
    pushAll(all, namespaceCapacities(state, namespace));
    await pause();
  }
  return gauge(
    "tepui_limit_used_ratio",
    "Used fraction of a limit of the cluster or, with a role, of that namespace.",
    all.map(
      ({ limit, namespace, used, maximum }) =>
        [{ limit, ...(namespace && { role: namespace }) }, used / maximum] as const,
    ),
  );
}
