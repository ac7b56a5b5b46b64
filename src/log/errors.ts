// The log's fatal errors. They cannot be retried. Corruption needs an operator or a peer's copy. After an I/O
// failure the process must exit, because a failed fsync leaves the disk's contents unknown.
import { errorMessage } from "../kernel/errors.ts";

/** Durable data differs from what was written. Opening the log fails instead of guessing (design invariant 1). */
export class LogCorruptionError extends Error {
  readonly file: string;
  /** Bytes from the start of the file. */
  readonly offset: number;
  readonly why: string;
  /** What the operator can do about it. */
  readonly advice: string;

  constructor(file: string, offset: number, why: string, advice: string = restoreAdvice) {
    super(`${file} is corrupt at byte ${offset}: ${why}. ${advice}`);
    this.name = "LogCorruptionError";
    this.file = file;
    this.offset = offset;
    this.why = why;
    this.advice = advice;
  }
}

/** The file is intact, but this program cannot read its format version. Log repair never touches such a file. */
export class UnsupportedLogFormatError extends LogCorruptionError {
  constructor(file: string, version: number, supported: number) {
    const advice =
      version > supported
        ? "Start the newer version of the program that wrote it"
        : "It was written by a development build and cannot be upgraded; start with an empty data directory";
    super(file, 8, `it has format version ${version}`, advice);
    this.name = "UnsupportedLogFormatError";
  }
}

/** A write, fsync, rename or removal failed. The log rejects all further calls, and the process must restart. */
export class LogIoError extends Error {
  readonly operation: string;

  constructor(operation: string, cause: unknown) {
    super(`log ${operation} failed: ${errorMessage(cause)}`, { cause });
    this.name = "LogIoError";
    this.operation = operation;
  }
}

/** Advice for corruption that has destroyed the member's vote. */
export const replaceAdvice =
  "This member's vote is lost, so it must not rejoin under the same name. Remove it from the cluster " +
  "and add a new member with a different name and an empty data directory";

const restoreAdvice =
  "Nothing was changed. A member with peers truncates its log before the corruption and repairs it from the leader. A " +
  "cluster's only voter cannot: restore its data directory from a backup, or accept the data loss with tepui recover";
