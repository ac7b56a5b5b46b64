// Gives up on a child process. One that waits for storage in the kernel survives SIGKILL, so nothing waits for its exit.
import type { ChildProcess } from "node:child_process";
import { readdirSync, readFileSync } from "node:fs";
import { unlessFailed } from "../expected-errors.ts";

/** Kills the process with its descendants and the group that it leads, and closes its pipes. Idempotent. */
export function abandon(child: ChildProcess): void {
  const { pid, exitCode, signalCode } = child;
  // Kill only a process that has not exited, because its ID may belong to another process afterward.
  if (pid !== undefined && exitCode === null && signalCode === null)
    // A target may have exited, or have become another user's process.
    for (const target of [...withDescendants(pid), -pid]) unlessFailed(() => process.kill(target, "SIGKILL"));
  for (const pipe of child.stdio ?? []) pipe?.destroy();
  child.unref();
}

/** The kernel has these files in memory. */
function withDescendants(pid: number): readonly number[] {
  try {
    const children = readdirSync(`/proc/${pid}/task`).flatMap(
      (thread) => readFileSync(`/proc/${pid}/task/${thread}/children`, "utf8").match(/\d+/g) ?? [],
    );
    return [pid, ...children.map(Number).flatMap(withDescendants)];
  } catch {
    return [pid];
  }
}
