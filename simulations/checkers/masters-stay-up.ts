// Invariant 4: no client request can crash the master. A process may exit only because of a disk error, and there are
// no uncaught exceptions or unhandled rejections.
import type { Machine } from "../../src/testkit/machines/machine.ts";
import { type Check, CheckFailure, createCheck } from "./check.ts";

const check: Check = createCheck("masters-stay-up");

/** Matches injected disk errors. */
export const DISK_ERROR = /EIO|ENOSPC/;

/** Checks the reason for which a process exited without being killed. */
export function checkExit(
  { name, hasDiskFaults: diskFails }: Pick<Machine, "name" | "hasDiskFaults">,
  reason: string,
): void {
  check(diskFails && DISK_ERROR.test(reason), "a process exited unexpectedly", () => ({
    machine: name,
    reason,
  }));
}

/** Converts an uncaught error to a check failure. */
export function toCheckFailure(source: string, error: unknown): CheckFailure {
  if (error instanceof CheckFailure) return error;
  const stack = error instanceof Error ? error.stack : String(error);
  return new CheckFailure("masters-stay-up", "uncaught error", { source, error: stack });
}

/** Checks that a response has one of the expected status codes. */
export function checkResponse(call: string, status: number, body: string): void {
  check(EXPECTED_STATUSES.has(status), "unexpected response status", () => ({ call, status, body }));
}

const EXPECTED_STATUSES: ReadonlySet<number> = new Set([202, 307, 400, 403, 503]);
