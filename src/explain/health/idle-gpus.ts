// The running tasks that have left GPUs idle for an hour, as their agents have reported.
import { IDLE_GPUS_LABEL } from "../../kernel/declarations/idle-gpus.ts";
import { labelValue } from "../../state/declarations/oom-kills.ts";
import type { ClusterState } from "../../state/model.ts";

/** Reads only the tasks of connected agents with GPUs. */
export function idleGpuTasks({ agents, allocator, frameworks }: ClusterState) {
  return [...agents.values()]
    .filter(({ id, connection }) => connection.kind === "connected" && allocator.agents.get(id)?.gpu)
    .flatMap((agent) =>
      [...agent.tasks].flatMap(([frameworkId, ids]) => {
        const framework = frameworks.get(frameworkId);
        return [...ids.keys()].flatMap((id) => {
          const task = framework?.tasks.get(id);
          const status = task?.state === "TASK_RUNNING" ? task.statuses.at(-1) : undefined;
          const count = status && Number(labelValue(status.wire, IDLE_GPUS_LABEL));
          return framework === undefined || task === undefined || !count ? [] : { framework, task, count };
        });
      }),
    );
}
