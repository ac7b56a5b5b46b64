// The notices of tasks that leave GPUs idle.

import { idleGpusText } from "../../explain/causes/texts.ts";
import { workloadOf } from "../../state/declarations/workloads.ts";
import { idleGpuTasks } from "../../state/health/idle-gpus.ts";
import { nameOfAgent } from "../../state/lookups.ts";
import type { ClusterState } from "../../state/model.ts";

/** The state has only the tasks that the reader may view, so a member gets the notices of their own namespaces. */
export function idleGpuProblems(state: ClusterState) {
  return idleGpuTasks(state).map(({ framework, task, count }) => {
    const workload = workloadOf(state, framework, task);
    const subject =
      workload === undefined ? `Task ${task.id}` : `A task of ${workload.kind} ${workload.path.slice(1)}`;
    return {
      kind: "gpus-idle",
      severity: "warning",
      text: `${subject} ${idleGpusText(nameOfAgent(state, task.agentId), count)}. Stop it, or request fewer GPUs.`,
      view: "usage",
    } as const;
  });
}
