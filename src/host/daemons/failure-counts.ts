// Counts a master's fatal errors in a file in its data directory, so that it can report them after a restart. The file
// is preallocated, so it can be updated on a full disk. On a failed disk the update may be lost, but the other masters
// then report this one as down.
import { closeSync, openSync, readFileSync, writeFileSync, writeSync } from "node:fs";
import { join } from "node:path";
import type { FatalCause } from "../../master/master.ts";

export const FAILURES_FILE = "failures.json";
/** The fixed file size. Bytes. */
const FILE_BYTES = 128;

export type FailureCounts = Readonly<Record<Exclude<FatalCause, "outdated">, number>>;

/** Returns the recorded counts. Creates the file if necessary. */
export function openFailureCounts(dir: string): FailureCounts {
  const recorded = read(dir);
  if (recorded !== null) return recorded;
  const none: FailureCounts = { disk: 0, diverged: 0, bug: 0 };
  writeFileSync(join(dir, FAILURES_FILE), serialize(none));
  return none;
}

/** Synchronous, because the process exits right afterwards. Never throws. */
export function recordFailure(dir: string, cause: keyof FailureCounts): void {
  const before = read(dir);
  if (before === null) return;
  try {
    const file = openSync(join(dir, FAILURES_FILE), "r+");
    writeSync(file, serialize({ ...before, [cause]: before[cause] + 1 }), 0);
    closeSync(file);
  } catch {
    // The exit code still reports the failure.
  }
}

/** Returns null if the file is missing or invalid. */
function read(dir: string): FailureCounts | null {
  try {
    const { disk, diverged, bug } = JSON.parse(
      readFileSync(join(dir, FAILURES_FILE), "utf8"),
    ) as FailureCounts;
    const all = { disk, diverged, bug };
    return Object.values(all).every((count) => Number.isSafeInteger(count)) ? all : null;
  } catch {
    return null;
  }
}

function serialize(failures: FailureCounts): string {
  return `${JSON.stringify(failures)}\n`.padStart(FILE_BYTES);
}
