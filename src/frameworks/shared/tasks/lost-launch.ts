// Recognizes a launch that did not reach its agent.

import type { TaskStatus } from "../../../contract/types.ts";

/**
 * For a task that was never reported as running. If a failover loses the ACCEPT, reconciliation reports the
 * task as gone. The master retains a task until its last update is acknowledged, so it never had a task that it does not know.
 */
export function neverLaunched({ state, reason }: TaskStatus): boolean {
  if (state === "TASK_DROPPED" || reason === "REASON_INVALID_OFFERS") return true;
  return state === "TASK_GONE" && reason === "REASON_RECONCILIATION";
}
