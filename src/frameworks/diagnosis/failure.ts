// Classifies the terminal status of a failed task.

import { type LaunchFailureSource, launchFailureCode } from "../../kernel/declarations/launch-failure.ts";
import { COMMAND_PREFIX, EXITED_WITH_STATUS } from "../../kernel/task-messages.ts";
import type { FailureCause } from "./model.ts";

const EXIT_STATUS = new RegExp(`^${COMMAND_PREFIX} ${EXITED_WITH_STATUS} (\\d+)`);

export function failureCause(
  failure: LaunchFailureSource & {
    readonly state: string;
    readonly message: string;
    readonly neverStarted?: boolean;
  },
  details: Pick<FailureCause, "restarts" | "nextAttemptAt" | "task">,
): FailureCause {
  const { state, message, neverStarted } = failure;
  const launchFailure = launchFailureCode(failure);
  const isLaunch = neverStarted === true || state === "TASK_ERROR" || launchFailure !== undefined;
  const isImage = launchFailure === "image-not-found" || launchFailure === "image-unusable";
  const code = EXIT_STATUS.exec(message)?.[1];
  return {
    kind: isImage ? "image-pull" : isLaunch ? "launch-failure" : "crash-loop",
    message: message || state,
    exitCode: code === undefined ? null : Number(code),
    ...details,
  };
}
