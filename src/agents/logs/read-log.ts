// Reads a task's two output files as one sequence, in the order of the log index.
import type { FileHandle } from "node:fs/promises";
import { LOG_STREAMS, type LogOffsets, type LogStream } from "../../contract/task-logs.ts";
import { LOG_CHUNK_BYTES } from "./limits.ts";
import { recordsOfGrowth, type StreamStat } from "./log-index.ts";
import { lineStart } from "./output-file.ts";
import type { LogView } from "./task-logs.ts";

const NEWLINE = 0x0a;

export interface LogFile extends StreamStat {
  readonly handle: FileHandle;
}

export interface OpenLog {
  /** Undefined for a stream that is missing or was not requested. */
  readonly files: Readonly<Record<LogStream, LogFile | undefined>>;
  readonly view: LogView;
  readonly nowMs: number;
}

/** Each condition moves the start of the output forward. */
export interface LogQuery {
  readonly offsets: Readonly<Partial<LogOffsets>>;
  /** Milliseconds since the epoch. */
  readonly since?: number | undefined;
  /** Lines per stream. */
  readonly tail?: number | undefined;
}

export interface OutputChunk {
  readonly stream: LogStream;
  readonly offset: number;
  readonly time: number;
  readonly bytes: Buffer;
}

/** Returns the log without the lines that were completed after a time, in milliseconds since the epoch. */
export function logUntil(log: OpenLog, untilMs: number): OpenLog {
  const shorten = (stream: LogStream): LogFile | undefined => {
    const file = log.files[stream];
    if (file === undefined) return undefined;
    // The part that rotation has discarded must stay before the end, or the file would count as truncated.
    const end = Math.max(offsetAt(log, stream, file, untilMs + 1), log.view.start[stream]);
    return { ...file, size: Math.min(file.size, end) };
  };
  return { ...log, files: { stdout: shorten("stdout"), stderr: shorten("stderr") } };
}

export async function findStart(log: OpenLog, query: LogQuery): Promise<LogOffsets> {
  const start = { stdout: 0, stderr: 0 };
  for (const stream of LOG_STREAMS) {
    const file = log.files[stream];
    if (file === undefined) continue;
    // An offset beyond the end means that the task has truncated the file.
    const inFile = (offset = 0) => (offset > file.size ? 0 : offset);
    const since = query.since === undefined ? 0 : offsetAt(log, stream, file, query.since);
    const first = Math.max(inFile(log.view.start[stream]), inFile(query.offsets[stream]), since);
    start[stream] = query.tail === undefined ? first : await startOfTail(file, first, query.tail);
  }
  return start;
}

/** Returns the start of the first line that was written, or completed, at or after a time. */
function offsetAt({ view }: OpenLog, stream: LogStream, file: LogFile, sinceMs: number): number {
  const { index, start } = view;
  const position = index.search(({ time }) => time >= sinceMs);
  const offset = index.at(position - 1)[stream];
  const isAllOlder = position === index.length && file.mtimeMs < sinceMs;
  return isAllOlder || offset >= file.size ? file.size : lineStart(file.handle.fd, offset, start[stream]);
}

async function startOfTail({ handle, size }: LogFile, first: number, lines: number): Promise<number> {
  if (lines === 0) return size;
  let remaining = lines;
  // A trailing newline belongs to the last line.
  for (let end = size - 1; end > first; end -= LOG_CHUNK_BYTES) {
    const from = Math.max(first, end - LOG_CHUNK_BYTES);
    const bytes = await readBytes(handle, from, end);
    for (let at = bytes.length - 1; at >= 0; at--) {
      if (bytes[at] === NEWLINE && --remaining === 0) return from + at + 1;
    }
  }
  return first;
}

/** Yields the output up to the sizes at which the files were opened. @param cursor is advanced */
export async function* readLog(log: OpenLog, cursor: LogOffsets): AsyncGenerator<OutputChunk> {
  const { files, view, nowMs } = log;
  const { index } = view;
  const first = index.search((record) =>
    LOG_STREAMS.some((stream) => files[stream] !== undefined && record[stream] > cursor[stream]),
  );
  // Output that is not in the index gets the modification time of its file.
  const records = [...index.records(first), ...recordsOfGrowth(index.at(index.length - 1), files, nowMs)];
  const readers = LOG_STREAMS.map((stream) => new StreamReader(log, stream, cursor));
  for (const record of records) {
    for (const reader of readers) yield* reader.readTo(record[reader.stream], record.time);
  }
}

/** Reads ahead, because most index records cover a single line. */
class StreamReader {
  readonly stream: LogStream;
  readonly #log: OpenLog;
  readonly #cursor: LogOffsets;
  /** The bytes at the cursor. */
  #buffer: Buffer = Buffer.alloc(0);

  constructor(log: OpenLog, stream: LogStream, cursor: LogOffsets) {
    this.stream = stream;
    this.#log = log;
    this.#cursor = cursor;
  }

  async *readTo(end: number, time: number): AsyncGenerator<OutputChunk> {
    const { stream } = this;
    while (this.#cursor[stream] < end && (this.#buffer.length > 0 || (await this.#fill()))) {
      const offset = this.#cursor[stream];
      if (offset >= end) return;
      const bytes = this.#buffer.subarray(0, end - offset);
      this.#buffer = this.#buffer.subarray(bytes.length);
      this.#cursor[stream] += bytes.length;
      yield { stream, offset, time, bytes };
    }
  }

  /** @returns false at the end of the file */
  async #fill(): Promise<boolean> {
    const file = this.#log.files[this.stream];
    if (file === undefined) return false;
    for (;;) {
      const offset = this.#cursor[this.stream];
      this.#buffer = await readBytes(file.handle, offset, Math.min(file.size, offset + LOG_CHUNK_BYTES));
      // Checked after the read, because rotation may overtake a reader that is far behind.
      const start = this.#log.view.start[this.stream];
      if (start <= offset || start > (await file.handle.stat()).size) return this.#buffer.length > 0;
      this.#cursor[this.stream] = start;
    }
  }
}

async function readBytes(handle: FileHandle, from: number, end: number): Promise<Buffer> {
  const buffer = Buffer.allocUnsafe(Math.max(0, end - from));
  return buffer.subarray(0, (await handle.read(buffer, 0, buffer.length, from)).bytesRead);
}
