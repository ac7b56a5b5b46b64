// Explains why a task terminated, from its last status.

import type { KillCause } from "../../kernel/declarations/kill-cause.ts";
import {
  type EndCause,
  type LaunchFailureSource,
  launchFailureCode,
  type TaskEnd,
  taskEndOf,
} from "../../kernel/declarations/launch-failure.ts";
import { isTerminal } from "../../kernel/task-states.ts";
import { killReasonOf } from "../../state/declarations/kills.ts";
import type { Task, TaskStatus } from "../../state/model.ts";
import { statusText } from "../causes/failure.ts";
import { endText, recordedText } from "../causes/texts.ts";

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
  readonly peakMemoryBytes?: number;
  readonly cause?: EndCause;
  readonly killCause?: KillCause;
  /** A few words, such as "out of memory" or "exit code 3". */
  readonly reason: string | null;
  readonly message: string;
}

const REASONS: Readonly<Record<string, string>> = {
  REASON_CONTAINER_LAUNCH_FAILED: endText("launch-failed"),
  REASON_TASK_INVALID: "invalid task",
  REASON_TASK_UNAUTHORIZED: "not authorized",
};

export function describeTermination(state: string, fields: StatusFields): Termination {
  const { reason = "" } = fields;
  const message = statusText({ ...fields, state });
  const end = taskEndOf({ ...fields, state });
  // The records of earlier releases have no `killCause`.
  const { cause, exitCode = null, killCause = cause === "agent-drained" ? "drain" : undefined } = end;
  if (killCause === "health-check")
    return { isFailure: true, ...end, exitCode, reason: endText(killCause), message };
  const isFailure = state !== "TASK_FINISHED" && state !== "TASK_KILLED" && cause !== "revoked";
  // The records of services and jobs have no reason.
  const failure =
    REASONS[reason] ?? (launchFailureCode(fields) === undefined ? null : endText("launch-failed"));
  const named = killCause === undefined ? failure : endText(killCause);
  const byCode = exitCode === null || state === "TASK_KILLED" ? null : `exit code ${exitCode}`;
  return { isFailure, ...end, exitCode, reason: named ?? byCode, message };
}

/** Returns null for a task that has not terminated. */
export function terminationOf(task: Task, decode: DecodeStatus): Termination | null {
  const last = task.statuses.at(-1);
  if (last === undefined || !isTerminal(last.state)) return null;
  const termination = describeTermination(last.state, decode(last));
  const detail = termination.killCause && killReasonOf(task, decode)?.detail;
  return detail === undefined ? termination : { ...termination, message: recordedText(detail) };
}
