// Classifies the terminal status of a failed task.

import {
  type LaunchFailureSource,
  launchFailureCode,
  type TaskEnd,
  taskEndOf,
} from "../../kernel/declarations/launch-failure.ts";
import type { FailureCause } from "./model.ts";

export function failureCause(
  failure: LaunchFailureSource &
    TaskEnd & {
      readonly state: string;
      readonly message: string;
      readonly neverStarted?: boolean;
    },
  details: Pick<FailureCause, "restarts" | "nextAttemptAt" | "task" | "earlierHosts">,
): FailureCause {
  const { state, message, neverStarted } = failure;
  const launchFailure = launchFailureCode(failure);
  const isLaunch = neverStarted === true || state === "TASK_ERROR" || launchFailure !== undefined;
  const isImage = launchFailure === "image-not-found" || launchFailure === "image-unusable";
  const { cause, exitCode = null } = taskEndOf(failure);
  return {
    kind: isImage ? "image-pull" : isLaunch ? "launch-failure" : "crash-loop",
    message: message || state,
    exitCode: cause === "signaled" || cause === "killed" || cause === "agent-drained" ? null : exitCode,
    ...(cause && { cause }),
    ...details,
  };
}
