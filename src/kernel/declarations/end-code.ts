// One code for why a task, a run or a container ended. Records keep it beside their message, which a bundle redacts.
import type { KillCause } from "./kill-cause.ts";
import { type EndCause, taskEndOf } from "./launch-failure.ts";

/** Later releases may add codes. */
export type EndCode =
  KillCause | EndCause | "launch-rejected" | "task-lost" | "launch-deadline" | "predecessor-failed";

const CODES_BY_STATE: Readonly<Record<string, EndCode>> = {
  TASK_ERROR: "launch-rejected",
  TASK_LOST: "task-lost",
  TASK_DROPPED: "task-lost",
  TASK_GONE: "task-lost",
  TASK_UNREACHABLE: "task-lost",
  TASK_UNKNOWN: "task-lost",
  TASK_GONE_BY_OPERATOR: "agent-removed",
};

/** The most specific code of a terminal status, or of a record of one. */
export function endCodeOf(status: Parameters<typeof taskEndOf>[0]): EndCode | undefined {
  const { killCause, cause } = taskEndOf(status);
  return killCause ?? cause ?? CODES_BY_STATE[status.state ?? ""];
}
