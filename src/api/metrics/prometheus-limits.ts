// The metric of how full the limits of the cluster and of its namespaces are.

import { gauge, type MetricFamily } from "../../contract/metrics/metric.ts";
import { type Capacity, clusterCapacities, namespaceCapacities } from "../../explain/health/capacities.ts";
import { pushAll } from "../../kernel/lists.ts";
import type { ClusterState } from "../../state/model.ts";
import type { NamespaceReports } from "../health/namespace-reports.ts";

/** A namespace has the label `role`, as in the metrics of its quota. */
export async function limitMetric(
  state: ClusterState,
  reports: NamespaceReports | undefined,
  pause: () => unknown,
): Promise<MetricFamily> {
  const all: Omit<Capacity, "remedy">[] = [...clusterCapacities(state)];
  for (const namespace of state.namespaces.values()) {
    pushAll(all, namespaceCapacities(state, namespace));
    const {
      name,
      policy: { max },
    } = namespace;
    // Only the leader gets the agents' reports.
    const used = reports?.highest(name, state.agents, max).disk ?? 0;
    if (max?.disk !== undefined) all.push({ limit: "disk", namespace: name, used, maximum: max.disk });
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
