// A plain process writes to pipes, which the children of a shell shim copy to the sandbox's files. If it had the files themselves,
// `echo >/dev/stderr` would reopen and truncate one. The copiers outlive the agent and the shim, and exit on EOF.
import { closeSync, constants, existsSync, openSync } from "node:fs";
import { join } from "node:path";
import type { Clock } from "../../../kernel/ports.ts";
import { COPY_FUNCTIONS } from "../copy-functions.ts";
import { OUTPUT_COPY_TIMEOUT_MS, OUTPUT_EOF_WAIT_MS, SETTLE_POLL_MS } from "../limits.ts";
import { pause } from "../pause.ts";
import type { ProcessStat } from "../proc.ts";

/** The FIFOs in a task's state directory. A search for the sandboxes' files must not find them: a reader would take output. */
const OUTPUT_PIPES = ["out.fifo", "err.fifo"];

/**
 * Returns the lines that replace a shell's stdout and stderr with pipes that lead to them. The FIFOs' mode lets any user
 * of the task reopen them, and their directory keeps others out. On a file system without FIFOs, the shell keeps the files.
 * @param dir the task's state directory, as a shell word
 */
export function pipeLines(dir: string): readonly string[] {
  const [out, err] = OUTPUT_PIPES.map((name) => `${dir}/${name}`);
  const closePipes = "4<&- 5<&- 8>&- 9>&-";
  const copier = (from: number, to: number) =>
    `{ trap '' HUP PIPE TERM; exec <&${from} >&${to} 2>/dev/null 3>&- ${closePipes}; copy ${to}; } &`;
  return [
    COPY_FUNCTIONS,
    `if mkfifo -m 666 ${out} ${err}; then`,
    // While 8 and 9 are open, no open blocks and no copier reads EOF.
    `exec 8<>${out} 9<>${err} 4<${out} 5<${err} 6>&1 7>&2`,
    copier(4, 6),
    copier(5, 7),
    `exec >${out} 2>${err} 6>&- 7>&- ${closePipes}`,
    "fi",
  ];
}

/**
 * A script that runs the shell command `$1` with pipes that lead to its own stdout and stderr, and exits with its code. It
 * needs no disk space. It must lead a process group, in which it ends the background processes that hold the pipes.
 */
export const RUN_WITH_PIPES = `${COPY_FUNCTIONS}
copier() { PATH=/usr/bin:/bin:$PATH; copy "$1" >&"$1"; }
run() { (trap - TERM; exec /bin/sh -c "$1" 3>&- 4>&- 6>&- 7>&-); echo $? >&3; kill -s TERM 0; }
trap '' TERM
exec 6>&1 7>&2
exit "$({ { run "$1" 2>&1 >&4 | copier 7; } 4>&1 | copier 6; } 3>&1)"`;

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
      const [before, found] = [asleep, await copiers()];
      asleep = found.every(({ state }) => state === "S") ? found.map(({ pid }) => pid).join() : undefined;
      if (asleep !== undefined && asleep === before) return;
    }
    await pause(clock, SETTLE_POLL_MS);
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
