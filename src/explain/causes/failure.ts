// Classifies the terminal status of a failed task.

import { endCodeOf } from "../../kernel/declarations/end-code.ts";
import {
  type LaunchFailureSource,
  launchFailureCode,
  type TaskEnd,
  taskEndOf,
} from "../../kernel/declarations/launch-failure.ts";
import type { FailureCause } from "./model.ts";
import { recordedText } from "./texts.ts";

export interface Failure extends LaunchFailureSource, TaskEnd {
  readonly state: string;
  readonly message: string;
  /** Its framework never saw it run. */
  readonly neverStarted?: boolean;
}

export function failureCause(
  failure: Failure,
  details: Pick<FailureCause, "restarts" | "nextAttemptAt" | "task" | "earlierHosts">,
): FailureCause {
  const { cause, killCause, exitCode = null } = taskEndOf(failure);
  return {
    kind: failureKind(failure),
    message: statusText(failure) || failure.state,
    exitCode: cause === "signaled" || cause === "killed" || cause === "agent-drained" ? null : exitCode,
    ...(cause && { cause }),
    ...(killCause && { killCause }),
    ...details,
  };
}

/** An exit code proves that the command ran, even if its framework missed the start. */
export function failureKind(failure: Failure): FailureCause["kind"] {
  const code = launchFailureCode(failure);
  if (code === "image-not-found" || code === "image-unusable") return "image-pull";
  const neverRan = failure.neverStarted === true && taskEndOf(failure).exitCode === undefined;
  return neverRan || failure.state === "TASK_ERROR" || code !== undefined ? "launch-failure" : "crash-loop";
}

/** The message of a terminal status, or of a record of one. */
export function statusText(status: Partial<Failure>): string {
  return recordedText(status.message ?? "", endCodeOf(status));
}
