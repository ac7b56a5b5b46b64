// Classifies the terminal status of a failed task.
import type { FailureCause } from "./model.ts";

const IMAGE = /\(image-not-found\)|cannot use the image /;

export function failureCause(
  {
    state,
    message,
    neverStarted,
  }: { readonly state: string; readonly message: string; readonly neverStarted?: boolean },
  details: Pick<FailureCause, "restarts" | "nextAttemptAt" | "task">,
): FailureCause {
  const isLaunch = neverStarted === true || state === "TASK_ERROR" || message.startsWith("Failed to launch");
  const code = /^Command exited with status (\d+)/.exec(message)?.[1];
  return {
    kind: IMAGE.test(message) ? "image-pull" : isLaunch ? "launch-failure" : "crash-loop",
    message: message || state,
    exitCode: code === undefined ? null : Number(code),
    ...details,
  };
}
