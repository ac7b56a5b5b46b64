// Why an agent could not launch a task. The status carries a code in a label, so that no reader has to match its message.
import { launchFailureInMessage } from "../legacy/failures.ts";

export const LAUNCH_FAILURE_LABEL = "tepui.launch.failure";

/** `unavailable` refers to the container runtime, and `launch-failed` is any other cause. Later releases may add codes. */
export type LaunchFailureCode =
  | "unavailable"
  | "image-not-found"
  | "image-unusable"
  | "fetch-failed"
  | "unknown-user"
  | "command-not-found"
  | "volume-unavailable"
  | "layer-missing"
  | "launch-failed";

/** A TaskStatus, or a record of one. */
export interface LaunchFailureSource {
  readonly labels?: { readonly labels?: readonly { readonly key: string; readonly value?: string }[] };
  readonly message?: string;
  /** The code that a record has kept. */
  readonly launchFailure?: LaunchFailureCode;
}

/** Returns why the agent could not launch the task, or undefined if the status reports something else. */
export function launchFailureCode(status: LaunchFailureSource): LaunchFailureCode | undefined {
  const label = status.labels?.labels?.findLast(({ key }) => key === LAUNCH_FAILURE_LABEL)?.value;
  const code = status.launchFailure ?? label ?? launchFailureInMessage(status.message ?? "");
  return code as LaunchFailureCode | undefined;
}

/** The field for a record of the status. */
export function launchFailureField(status: LaunchFailureSource): Pick<LaunchFailureSource, "launchFailure"> {
  const launchFailure = launchFailureCode(status);
  return launchFailure === undefined ? {} : { launchFailure };
}

/** Whether the masters refused the launch because its namespace is at a limit. The same launch may succeed later. */
export function isAtNamespaceLimit({
  state,
  reason,
}: {
  readonly state: string;
  readonly reason?: string;
}): boolean {
  return state === "TASK_ERROR" && reason === "REASON_CONTAINER_LIMITATION";
}
