// Explains why a task is still on a draining agent.

import { workloadOf } from "../../state/declarations/workloads.ts";
import { frameworkOf } from "../../state/lookups.ts";
import type { ClusterState, Task } from "../../state/model.ts";
import { agentReasons, statedWork } from "../queue/agent-reasons.ts";
import { visibleDemands } from "../queue/report.ts";

/** A response explains this many of the agent's workloads, because each is checked against all agents. */
const WORKLOADS_CHECKED_MAX = 3;

/** Names a workload that waits for a replacement which no agent can run. @param tasks those that are left on the agent */
export function drainObstacle(state: ClusterState, tasks: readonly Task[]): string | undefined {
  const checked = new Set<string>();
  for (const task of tasks.filter(({ kill }) => kill === null)) {
    const workload = workloadOf(state, frameworkOf(state, task.frameworkId), task);
    if (workload === undefined || checked.has(workload.path)) continue;
    const demand = visibleDemands(state, task.frameworkId).find(({ name }) => name === workload.path);
    if (demand === undefined) continue;
    const [reason] = agentReasons(state, statedWork(state, task.frameworkId, demand));
    if (reason !== undefined) return `${workload.kind} ${workload.path} cannot move, because ${reason.text}`;
    if (checked.add(workload.path).size === WORKLOADS_CHECKED_MAX) break;
  }
  return undefined;
}
