// Checks that an acknowledged command is in the log at the time of the response. committed-log.ts checks that it stays
// there.
import { type Check, createCheck } from "./check.ts";
import type { TaskLedger } from "./task-ledger.ts";

const check: Check = createCheck("acknowledged");

/** After a 202 response to a launch, the log must record each task as launched or rejected. */
export function checkAccepted(ledger: TaskLedger, frameworkId: string, taskIds: readonly string[]): void {
  for (const taskId of taskIds) {
    const { launchedAt, rejected } = ledger.of(frameworkId, taskId);
    check(launchedAt !== null || rejected, "an acknowledged launch is not in the log", () => ({
      frameworkId,
      taskId,
    }));
  }
}
