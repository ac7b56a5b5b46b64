// The metrics of containers. One that has a restart policy, or that is a service of Compose, counts as one instance.
import type { MeasuredWorkload, WorkloadRow } from "../../shared/metrics/workloads.ts";
import { isRunning } from "../containers/status.ts";
import { restartGroupOf } from "../core/restarts.ts";
import { accessPathOf } from "../http/caller.ts";
import { type Container, isOneOff, pathOfContainer } from "../model.ts";

export function measuredContainers(containers: readonly Container[]): readonly MeasuredWorkload[] {
  return containers
    .filter(({ definition }) => definition.isInternal !== true)
    .map((each) => ({
      path: pathOfContainer(each),
      scope: { namespace: each.namespace, accessPath: accessPathOf(each.namespace) },
      agentIds: () => (isRunning(each) ? each.runs.slice(-1).map(({ agentId }) => agentId) : []),
      measure: isOneOff(each) && restartGroupOf(each) === undefined ? undefined : () => measure(each),
    }));
}

function measure(container: Container): WorkloadRow["values"] {
  const { status, goal, error, health, hasFailed = false, restartCount, oomKills = 0 } = container;
  const isWanted = status === "running" || goal === "start" || goal === "restart" || hasFailed;
  // A running container has an error only while its agent is unreachable.
  const isRunning = status === "running" && error === "";
  return {
    tepui_workload_instances_desired: Number(isWanted),
    tepui_workload_instances_running: Number(isRunning),
    tepui_workload_instances_healthy: Number(isRunning && (health?.status ?? "healthy") === "healthy"),
    tepui_workload_restarts_total: restartCount,
    tepui_workload_oom_kills_total: oomKills,
  };
}
