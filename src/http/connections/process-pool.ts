// The pool that all listeners of this thread share. It is module state because the limit on open files is the process's.

import { readFileSync } from "node:fs";
import { AcceptBursts } from "./accept-bursts.ts";
import { OPEN_FILES_DEFAULT, OPEN_FILES_REFRESH_MS } from "./limits.ts";
import { ConnectionPool } from "./pool.ts";

const clock = {
  monotonicMs: () => performance.now(),
  after(delayMs: number, action: () => void) {
    const timer = setTimeout(action, delayMs).unref();
    return { cancel: () => clearTimeout(timer) };
  },
};

export const connections: ConnectionPool = new ConnectionPool(clock, followOpenFilesLimit());
export const acceptBursts: AcceptBursts = new AcceptBursts(clock.monotonicMs);

/** Reads the soft limit, which Node raises to the hard limit when it starts. */
function followOpenFilesLimit(): () => number {
  let limit = OPEN_FILES_DEFAULT;
  let nextReadAtMs = 0;
  return () => {
    if (clock.monotonicMs() < nextReadAtMs) return limit;
    nextReadAtMs = clock.monotonicMs() + OPEN_FILES_REFRESH_MS;
    try {
      limit = Number(
        /^Max open files +(\d+)/m.exec(readFileSync("/proc/self/limits", "latin1"))?.[1] ?? limit,
      );
    } catch {
      // The system has no /proc, or the process has no free file descriptor.
    }
    return limit;
  };
}
