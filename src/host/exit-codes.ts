// Process exit codes. Each cause has its own code, so that a supervisor can distinguish them.
import { InvariantError } from "../kernel/assert.ts";
import { LogCorruptionError, LogIoError } from "../log/errors.ts";
import { DirInUse } from "./lock/dir-in-use.ts";

export { toShellExitCode } from "../kernel/wait-status.ts";

export const EXIT = {
  done: 0,
  /** The command failed. */
  failed: 1,
  usage: 2,
  /** The log is corrupt and cannot be repaired safely, or needs a newer release. */
  logDamaged: 70,
  /** A write or sync failed, so the content of the disk is unknown. */
  diskFailed: 71,
  /** This member's state differs from the leader's. */
  diverged: 72,
  /** An assertion failed. */
  bug: 73,
  /** Another process has locked the data directory. */
  dirInUse: 74,
  /** Stopped by Ctrl-C, as shells report it. */
  interrupted: 130,
} as const;

/** The command was stopped by Ctrl-C or by a supervisor. */
export class Interrupted extends Error {
  constructor() {
    super("interrupted; no partial results were left behind");
    this.name = "Interrupted";
  }
}

/** Maps an error thrown by a command to its exit code. */
export function exitCodeOf(error: unknown): number {
  if (error instanceof LogCorruptionError) return EXIT.logDamaged;
  if (error instanceof Interrupted) return EXIT.interrupted;
  if (error instanceof DirInUse) return EXIT.dirInUse;
  if (error instanceof LogIoError) return EXIT.diskFailed;
  return error instanceof InvariantError ? EXIT.bug : EXIT.failed;
}
