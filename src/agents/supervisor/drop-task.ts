// Reports a task that never ran and never will as TASK_DROPPED or TASK_LOST.
import type { TaskStatusReason } from "../../contract/types.ts";
import { LAUNCH_FAILURE_LABEL } from "../../kernel/declarations/launch-failure.ts";
import type { TaskRecord } from "../checkpoints/records.ts";
import { addTask, type Core, findTask, hasCapability } from "./core.ts";
import { enqueueStatus } from "./status-streams.ts";
import { agentStatus, droppedState, type StatusFields } from "./statuses.ts";

export function dropTask(
  core: Core,
  task: TaskRecord,
  reason: TaskStatusReason,
  details: Partial<StatusFields> = {},
): void {
  const state = droppedState(hasCapability(core, task.frameworkId, "PARTITION_AWARE"));
  if (findTask(core, task.frameworkId, task.taskId) === undefined) addTask(core, task);
  const message = messages[reason] ?? "Not launched";
  enqueueStatus(core, task, agentStatus(core, task, { state, reason, message, ...details }));
}

/** The task is not at fault, so its framework can launch it again without counting a failure. */
export function dropForGpu(core: Core, task: TaskRecord, message: string): void {
  const labels = { labels: [{ key: LAUNCH_FAILURE_LABEL, value: "gpu-unavailable" }] };
  dropTask(core, task, "REASON_RESOURCES_UNKNOWN", { message, labels });
}

const messages: Readonly<Partial<Record<TaskStatusReason, string>>> = {
  REASON_AGENT_DRAINING: "Task was received while agent was already draining",
  REASON_EXECUTOR_TERMINATED: "Executor terminating",
  REASON_AGENT_RESTARTED: "Task launched during agent restart",
  REASON_RESOURCES_UNKNOWN:
    "The checkpointed resources being used by the task or task group are unknown to the agent",
};
