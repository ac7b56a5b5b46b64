// A plain process writes to pipes, which the children of a shell shim copy to the sandbox's files. If it had the files themselves,
// `echo >/dev/stderr` would reopen and truncate one. The copiers outlive the agent and the shim, and exit on EOF.
import { closeSync, constants, existsSync, openSync } from "node:fs";
import { join } from "node:path";
import { delay } from "../../../kernel/concurrency/timers.ts";
import type { Clock } from "../../../kernel/ports.ts";
import { OUTPUT_COPY_TIMEOUT_MS, OUTPUT_EOF_WAIT_MS, SETTLE_POLL_MS } from "../limits.ts";
import type { ProcessStat } from "../proc.ts";

/** The FIFOs in a task's state directory. A search for the sandboxes' files must not find them: a reader would take output. */
const OUTPUT_PIPES = ["out.fifo", "err.fifo"];

/**
 * Resolves when the output of a task that has exited is in its files, or after a timeout. A process that has escaped from
 * the task can hold a pipe open. The output is then complete once the copiers sleep, because a write wakes its reader.
 * @param copiers lists the processes of the shim's session
 */
export async function waitUntilCopied(
  dir: string,
  copiers: () => Promise<readonly ProcessStat[]>,
  clock: Clock,
): Promise<void> {
  const startMs = clock.monotonicMs();
  let asleep: string | undefined;
  while (OUTPUT_PIPES.some((name) => hasReader(join(dir, name)))) {
    const waitedMs = clock.monotonicMs() - startMs;
    if (waitedMs >= OUTPUT_COPY_TIMEOUT_MS) return;
    if (waitedMs >= OUTPUT_EOF_WAIT_MS) {
      // Two lists must agree, because one can miss a process that has just been forked.
      const before = asleep;
      const found = await copiers();
      asleep = found.every(({ state }) => state === "S") ? found.map(({ pid }) => pid).join() : undefined;
      if (asleep !== undefined && asleep === before) return;
    }
    await delay(clock, SETTLE_POLL_MS);
  }
}

/** False for a task without the FIFO, such as one with a Perl shim. An existence check is cheaper than an exception. */
function hasReader(fifo: string): boolean {
  if (!existsSync(fifo)) return false;
  try {
    closeSync(openSync(fifo, constants.O_WRONLY | constants.O_NONBLOCK));
    return true;
  } catch {
    return false;
  }
}
