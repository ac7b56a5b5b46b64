// Queries about a drained agent and its tasks.

import { isPreparing } from "../../kernel/agents/drain-run.ts";
import { BATCH_LABEL } from "../../kernel/declarations/handover-label.ts";
import { readTaskLabel } from "../../kernel/declarations/task-labels.ts";
import { workloadOf } from "../declarations/workloads.ts";
import { findTask, frameworkOf } from "../lookups.ts";
import type { Agent, ClusterState, Task } from "../model.ts";
import { pairsOf } from "../pairs.ts";

/** Of a deactivated agent. For Mesos' API, only the last step of a drain is "draining". */
export function exclusionOf({ deactivation, drainRun }: Agent): "deactivated" | "draining" | "drained" {
  if (drainRun !== undefined && isPreparing(drainRun)) return "draining";
  return deactivation?.drain?.state ?? "deactivated";
}

export function liveTasksOn(state: ClusterState, agent: Agent): readonly Task[] {
  return [...pairsOf(agent.tasks)]
    .flatMap(([frameworkId, taskId]) => findTask(state, frameworkId, taskId) ?? [])
    .filter(({ holdsResources }) => holdsResources);
}

/** The paths of the long-running containers that cannot move. A container moves only with a volume. */
export function strandedContainers(state: ClusterState, agent: Agent): readonly string[] {
  const volumes = [...state.namedVolumes.values()].filter(({ agentId }) => agentId === agent.id);
  const users = new Set(volumes.flatMap((each) => each.users.map(({ taskId }) => taskId)));
  const lasting = liveTasksOn(state, agent).filter(
    ({ id, wire, kill }) =>
      kill === null && !users.has(id) && readTaskLabel(wire, BATCH_LABEL.key) !== BATCH_LABEL.value,
  );
  return pathsOf(state, lasting, "container");
}

export function pathsOf(state: ClusterState, tasks: readonly Task[], kind: string): readonly string[] {
  const workloads = tasks.flatMap(
    (task) => workloadOf(state, frameworkOf(state, task.frameworkId), task) ?? [],
  );
  return [...new Set(workloads.flatMap((each) => (each.kind === kind ? each.path : [])))].sort();
}
