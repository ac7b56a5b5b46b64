// A log index records when a task's output was written. It is a file of rows of three doubles: a time and the sizes of
// `stdout` and `stderr` at that time. The first row instead has the offsets at which the retained output starts.
// Calls are synchronous: they do not wait for the disk, and the order of the rows must be that of the calls.

import { closeSync, fstatSync, mkdirSync, openSync, readSync, writeSync } from "node:fs";
import { dirname } from "node:path";
import type { LogOffsets } from "../../contract/task-logs.ts";
import { replaceFileSync } from "../../files/replace.ts";

export interface IndexRecord extends Readonly<LogOffsets> {
  /** Milliseconds since the epoch. Never decreases within an index. */
  readonly time: number;
}

export const EMPTY_RECORD: IndexRecord = { time: 0, stdout: 0, stderr: 0 };
const ROW_BYTES = 24;

/** The contents of an index. Rows are decoded on demand, because most reads need only the last few. */
export class IndexSnapshot {
  readonly #bytes: Buffer;

  constructor(bytes: Buffer) {
    this.#bytes = bytes;
  }

  get start(): LogOffsets {
    const { stdout, stderr } = this.#row(0);
    return { stdout, stderr };
  }

  get length(): number {
    return Math.max(0, Math.floor(this.#bytes.length / ROW_BYTES) - 1);
  }

  /** Returns EMPTY_RECORD before the first record. */
  at(position: number): IndexRecord {
    return position < 0 ? EMPTY_RECORD : this.#row(position + 1);
  }

  /** Binary search for the first record that matches. Returns `length` if none does. */
  search(matches: (record: IndexRecord) => boolean): number {
    let [low, high] = [0, this.length];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (matches(this.at(middle))) high = middle;
      else low = middle + 1;
    }
    return low;
  }

  records(from = 0): IndexRecord[] {
    return Array.from({ length: this.length - from }, (_, i) => this.at(from + i));
  }

  #row(row: number): IndexRecord {
    const at = row * ROW_BYTES;
    if (at + ROW_BYTES > this.#bytes.length) return EMPTY_RECORD;
    const field = (i: number) => this.#bytes.readDoubleLE(at + i * 8);
    return { time: field(0), stdout: field(1), stderr: field(2) };
  }
}

export const EMPTY_INDEX = new IndexSnapshot(Buffer.alloc(0));

/** Returns null if there is no index. @param recordsMax omits the older records */
export function readIndex(path: string, recordsMax = Number.POSITIVE_INFINITY): IndexSnapshot | null {
  let fd: number | undefined;
  try {
    fd = openSync(path, "r");
    const end = Math.max(1, Math.floor(fstatSync(fd).size / ROW_BYTES)) * ROW_BYTES;
    const length = Math.min(end - ROW_BYTES, recordsMax * ROW_BYTES);
    const bytes = Buffer.alloc(ROW_BYTES + length);
    readSync(fd, bytes, 0, ROW_BYTES, 0);
    readSync(fd, bytes, ROW_BYTES, length, end - length);
    return new IndexSnapshot(bytes);
  } catch {
    return null;
  } finally {
    if (fd !== undefined) closeSync(fd);
  }
}

/** Writes fail when the disk is full. That only makes timestamps less precise, so the writers return false. */
function attempt(write: () => void): boolean {
  try {
    write();
    return true;
  } catch {
    return false;
  }
}

/** Returns false if the index exists or cannot be created. */
export function createIndex(path: string): boolean {
  const create = () => closeSync(openSync(path, "wx", 0o600));
  const createWithParents = () => {
    mkdirSync(dirname(path), { recursive: true, mode: 0o700 });
    create();
  };
  return attempt(create) || attempt(createWithParents);
}

export function writeStart(path: string, start: LogOffsets): boolean {
  return writeRow(path, 0, { time: 0, ...start });
}

/** Writes at a position instead of appending, so that the next record replaces a torn one. */
export function writeRecord(path: string, position: number, record: IndexRecord): boolean {
  return writeRow(path, position + 1, record);
}

export function replaceIndex(path: string, start: LogOffsets, records: readonly IndexRecord[]): boolean {
  return attempt(() => {
    replaceFileSync(path, encode([{ time: 0, ...start }, ...records]), { mode: 0o600, isDurable: false });
  });
}

function writeRow(path: string, row: number, record: IndexRecord): boolean {
  return attempt(() => {
    const fd = openSync(path, "r+");
    try {
      writeSync(fd, encode([record]), 0, ROW_BYTES, row * ROW_BYTES);
    } finally {
      closeSync(fd);
    }
  });
}

function encode(rows: readonly IndexRecord[]): Buffer {
  const bytes = Buffer.alloc(rows.length * ROW_BYTES);
  rows.forEach(({ time, stdout, stderr }, row) => {
    for (const [i, value] of [time, stdout, stderr].entries())
      bytes.writeDoubleLE(value, row * ROW_BYTES + i * 8);
  });
  return bytes;
}

/**
 * Drops the records that describe no retained output. If more than `recordsMax` remain, also drops every second record
 * of the older half; their output gets the time of the next record.
 */
export function compactRecords(
  records: readonly IndexRecord[],
  start: LogOffsets,
  recordsMax: number,
): readonly IndexRecord[] {
  const useful = records.filter(({ stdout, stderr }, i) => {
    const previous = records[i - 1] ?? EMPTY_RECORD;
    return (
      stdout > Math.max(previous.stdout, start.stdout) || stderr > Math.max(previous.stderr, start.stderr)
    );
  });
  return useful.length <= recordsMax ? useful : useful.filter((_, i) => i % 2 === 1 || i > useful.length / 2);
}

/** The size and modification time of a stream's file. */
export interface StreamStat {
  readonly size: number;
  readonly mtimeMs: number;
}

/** Returns one record for each file that has grown since `last`, in the order of their modification times. */
export function recordsOfGrowth(
  last: IndexRecord,
  stats: { readonly stdout: StreamStat | undefined; readonly stderr: StreamStat | undefined },
  nowMs: number,
): readonly IndexRecord[] {
  const grown = (["stdout", "stderr"] as const)
    .map((stream) => ({ stream, size: stats[stream]?.size ?? 0, mtimeMs: stats[stream]?.mtimeMs ?? 0 }))
    .filter(({ stream, size }) => size > last[stream])
    .sort((a, b) => a.mtimeMs - b.mtimeMs);
  let previous = last;
  return grown.map(({ stream, size, mtimeMs }) => {
    // The task can set the modification time, and the clock can be set back.
    previous = { ...previous, [stream]: size, time: Math.max(previous.time, Math.min(mtimeMs, nowMs)) };
    return previous;
  });
}
