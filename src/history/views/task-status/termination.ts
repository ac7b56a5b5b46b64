// Explains why a task terminated, from its last status.
import {
  type EndCause,
  type LaunchFailureSource,
  launchFailureCode,
  type TaskEnd,
  taskEndOf,
} from "../../../kernel/declarations/launch-failure.ts";
import { isTerminal } from "../../../kernel/task-states.ts";
import type { Task, TaskStatus } from "../../../state/model.ts";

interface ContainerId {
  readonly value: string;
  readonly parent?: ContainerId;
}

/** The fields of a TaskStatus that the views use. */
export interface StatusFields extends LaunchFailureSource, TaskEnd {
  readonly reason?: string;
  readonly healthy?: boolean;
  readonly container_status?: { readonly container_id?: ContainerId };
}

export type DecodeStatus = (status: TaskStatus) => StatusFields;

export interface Termination {
  /** False for a task that finished, or was killed by request or preemption. */
  readonly isFailure: boolean;
  /** As a shell reports it: 128 plus the number of a signal. */
  readonly exitCode: number | null;
  readonly cause?: EndCause;
  /** A few words, such as "out of memory" or "exit code 3". */
  readonly reason: string | null;
  readonly message: string;
}

const REASONS: Readonly<Record<string, string>> = {
  REASON_CONTAINER_LIMITATION_MEMORY: "out of memory",
  REASON_CONTAINER_LIMITATION_DISK: "disk limit exceeded",
  REASON_CONTAINER_LAUNCH_FAILED: "launch failed",
  REASON_CONTAINER_PREEMPTED: "preempted",
  REASON_MAX_COMPLETION_TIME_REACHED: "time limit exceeded",
  REASON_TASK_INVALID: "invalid task",
  REASON_TASK_UNAUTHORIZED: "not authorized",
  REASON_AGENT_REMOVED: "agent removed",
  REASON_AGENT_REMOVED_BY_OPERATOR: "agent removed",
};

export function describeTermination(state: string, fields: StatusFields): Termination {
  const { message = "", reason = "", healthy } = fields;
  if (state === "TASK_KILLED" && healthy === false)
    return { isFailure: true, exitCode: null, reason: "health check failed", message };
  const isFailure = state !== "TASK_FINISHED" && state !== "TASK_KILLED";
  const { cause, exitCode = null } = taskEndOf(fields);
  // The records of services and jobs have no reason.
  const named =
    cause === "agent-drained"
      ? "agent drained"
      : (REASONS[reason] ?? (launchFailureCode(fields) === undefined ? null : "launch failed"));
  const byCode = exitCode === null || state === "TASK_KILLED" ? null : `exit code ${exitCode}`;
  return { isFailure, exitCode, ...(cause && { cause }), reason: named ?? byCode, message };
}

/** Returns null for a task that has not terminated. */
export function terminationOf({ statuses }: Task, decode: DecodeStatus): Termination | null {
  const last = statuses.at(-1);
  if (last === undefined || !isTerminal(last.state)) return null;
  const fields = decode(last);
  // The agent reported the result of the health check before it killed the task.
  const running = statuses.findLast(({ state }) => state === "TASK_RUNNING");
  const isKilledByCheck = last.state === "TASK_KILLED" && fields.healthy === false;
  const message = isKilledByCheck && running !== undefined ? decode(running).message : undefined;
  return describeTermination(last.state, message === undefined ? fields : { ...fields, message });
}
