// Task states, and the statuses that the master generates. These have no uuid and are not acknowledged.

import { type EndCause, withEnd } from "../kernel/declarations/launch-failure.ts";
import type { AgentId, ExecutorId, FrameworkId, Millis, TaskId, WallMillis } from "../kernel/ids.ts";
import type { Event } from "./events.ts";

export { isTerminal } from "../kernel/task-states.ts";

import { MESSAGE_CHARACTERS_MAX } from "./limits.ts";
import type { Framework, FrameworkSpec, Task, TaskStateName, TaskStatus } from "./model.ts";

/** The TaskStatus reasons that the master uses, without the `REASON_` prefix. */
export type MasterReason =
  | "AGENT_DRAINING"
  | "AGENT_REMOVED"
  | "AGENT_REMOVED_BY_OPERATOR"
  | "AGENT_REREGISTERED"
  | "CONTAINER_LIMITATION"
  | "EXECUTOR_TERMINATED"
  | "FRAMEWORK_REMOVED"
  | "INVALID_OFFERS"
  | "RECONCILIATION"
  | "RESOURCES_UNKNOWN"
  | "TASK_GROUP_INVALID"
  | "TASK_GROUP_UNAUTHORIZED"
  | "TASK_INVALID"
  | "TASK_KILLED_DURING_LAUNCH"
  | "TASK_UNAUTHORIZED";

export interface MasterStatus {
  readonly taskId: TaskId;
  /** Null if the task is unknown and the framework did not name an agent. */
  readonly agentId: AgentId | null;
  readonly executorId?: ExecutorId | null;
  readonly state: TaskStateName;
  readonly reason: MasterReason;
  readonly message: string;
  readonly cause?: EndCause | undefined;
  readonly unreachableSince?: Millis | null;
}

/** Builds a master-generated TaskStatus in Mesos' shape. */
export function masterStatus(parts: MasterStatus, wall: WallMillis): TaskStatus {
  const { executorId, unreachableSince, cause } = parts;
  const wire: Record<string, unknown> = {
    task_id: { value: parts.taskId },
    state: parts.state,
    message: parts.message.slice(0, MESSAGE_CHARACTERS_MAX),
    source: "SOURCE_MASTER",
    reason: `REASON_${parts.reason}`,
  };
  if (parts.agentId !== null) wire.agent_id = { value: parts.agentId };
  if (executorId !== undefined && executorId !== null) wire.executor_id = { value: executorId };
  wire.timestamp = wall / 1_000;
  if (unreachableSince !== undefined && unreachableSince !== null) {
    wire.unreachable_time = { nanoseconds: BigInt(unreachableSince) * 1_000_000n };
  }
  return {
    state: parts.state,
    uuid: null,
    at: wall,
    wire: cause === undefined ? wire : withEnd(wire, { cause }),
  };
}

/** Builds a master-generated status for a known task. */
export function statusOfTask(
  task: Task,
  parts: Pick<MasterStatus, "state" | "reason" | "message" | "cause" | "unreachableSince">,
  wall: WallMillis,
): TaskStatus {
  return masterStatus(
    { ...parts, taskId: task.id, agentId: task.agentId, executorId: task.executorId },
    wall,
  );
}

/** Returns the state of the last status sent to the framework. */
export function sentState(task: Task): TaskStateName {
  return task.statuses.at(-1)?.state ?? "TASK_STAGING";
}

/** Returns `state` for partition-aware frameworks and TASK_LOST for the others. */
export function orLost(framework: { readonly spec: FrameworkSpec }, state: TaskStateName): TaskStateName {
  return framework.spec.capabilities.includes("PARTITION_AWARE") ? state : "TASK_LOST";
}

/** Returns the ids that identify a task in events. */
export function taskRef(
  framework: Framework,
  task: Task,
): { frameworkId: FrameworkId; taskId: TaskId; agentId: AgentId } {
  return { frameworkId: framework.id, taskId: task.id, agentId: task.agentId };
}

/** The event with which the master itself changes a task's state. */
export function masterUpdate({ frameworkId, id: taskId, agentId }: Task, status: TaskStatus): Event {
  return { kind: "TaskStatusUpdated", frameworkId, taskId, agentId, status, latestState: status.state };
}
