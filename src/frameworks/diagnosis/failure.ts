// Classifies the terminal status of a failed task.

import {
  COMMAND_PREFIX,
  EXITED_WITH_STATUS,
  IMAGE_NOT_FOUND,
  IMAGE_UNUSABLE,
  LAUNCH_FAILED,
} from "../../kernel/task-messages.ts";
import type { FailureCause } from "./model.ts";

const EXIT_STATUS = new RegExp(`^${COMMAND_PREFIX} ${EXITED_WITH_STATUS} (\\d+)`);

export function failureCause(
  {
    state,
    message,
    neverStarted,
  }: { readonly state: string; readonly message: string; readonly neverStarted?: boolean },
  details: Pick<FailureCause, "restarts" | "nextAttemptAt" | "task">,
): FailureCause {
  const isLaunch = neverStarted === true || state === "TASK_ERROR" || message.startsWith(LAUNCH_FAILED);
  const isImage = message.includes(`(${IMAGE_NOT_FOUND})`) || message.includes(`${IMAGE_UNUSABLE} `);
  const code = EXIT_STATUS.exec(message)?.[1];
  return {
    kind: isImage ? "image-pull" : isLaunch ? "launch-failure" : "crash-loop",
    message: message || state,
    exitCode: code === undefined ? null : Number(code),
    ...details,
  };
}
