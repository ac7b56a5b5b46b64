// Indexes and rotates the output of one container. The container appends to its files without the agent, so rotation
// cannot rename them. It instead punches a hole over the oldest output, which loses no concurrent write and changes
// no reader's offset.
import { closeSync, constants, type FSWatcher, fstatSync } from "node:fs";
import type { LogRotation } from "../../contract/container-options/log-options.ts";
import { LOG_STREAMS, type LogOffsets, type LogStream } from "../../contract/task-logs.ts";
import { errorMessage } from "../../kernel/errors.ts";
import type { Clock, Logger, Timer } from "../../kernel/ports.ts";
import {
  LOG_EVENTS_PER_SECOND_MAX,
  LOG_HOLD_BYTES_MAX,
  LOG_HOLD_MS,
  LOG_INDEX_RECORDS_MAX,
  LOG_POLL_MS,
  LOG_ROTATION_MS,
} from "./limits.ts";
import {
  compactRecords,
  createIndex,
  EMPTY_INDEX,
  type IndexRecord,
  type IndexSnapshot,
  readIndex,
  recordsOfGrowth,
  replaceIndex,
  writeRecord,
  writeStart,
} from "./log-index.ts";
import { lineStart, openOutput, punchHole, statOutput, watchOutput } from "./output-file.ts";

export interface TaskLogOptions {
  /** Absolute, without symlinks. */
  readonly sandbox: string;
  readonly indexPath: string;
  readonly rotation: LogRotation;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** Keeps rotation from discarding the output after a reader's offsets, which the reader advances. */
interface Hold {
  readonly offsets: Readonly<Partial<LogOffsets>>;
  /** Monotonic clock. */
  untilMs: number;
}

export class TaskLog {
  /** The offsets of the oldest retained bytes. */
  readonly start: LogOffsets;
  readonly exited = new AbortController();
  readonly #options: TaskLogOptions;
  #last: IndexRecord;
  #records: number;
  #holds: Hold[];
  #watchers: readonly (FSWatcher | null)[] = [];
  #events = 0;
  #eventsSinceMs = 0;
  #pollTimer: Timer | null = null;
  #rotationTimer: Timer | null = null;
  /** The streams whose rotation failed, with the size at which it is tried again. */
  #retryAt: Partial<LogOffsets> = {};
  #isClosed = false;
  #capBytes = Number.POSITIVE_INFINITY;

  constructor(options: TaskLogOptions, index: IndexSnapshot) {
    this.#options = options;
    this.start = index.start;
    this.#records = index.length;
    this.#last = index.at(index.length - 1);
    this.#holds = [{ offsets: index.start, untilMs: options.clock.monotonicMs() + LOG_HOLD_MS }];
    this.#watch();
  }

  /** Whether a rotation is pending or in progress. */
  get isRotating(): boolean {
    return this.#rotationTimer !== null;
  }

  get retainedBytes(): readonly number[] {
    return LOG_STREAMS.map((stream) => this.#last[stream] - this.start[stream]);
  }

  /** Limits each stream, unless the container's own limit is lower. */
  cap(bytes: number): void {
    this.#capBytes = bytes;
    this.#scheduleRotation();
  }

  get #rotation(): LogRotation {
    const { rotation } = this.#options;
    const ownBytes = rotation.maxBytes * rotation.maxFiles || Number.POSITIVE_INFINITY;
    return ownBytes <= this.#capBytes ? rotation : { maxBytes: this.#capBytes, maxFiles: 1 };
  }

  /** @returns a function that ends the hold after LOG_HOLD_MS, within which a polling client sends its next request */
  hold(offsets: Hold["offsets"]): () => void {
    const hold = { offsets, untilMs: Number.POSITIVE_INFINITY };
    this.#holds = [...this.#activeHolds(), hold];
    return () => {
      hold.untilMs = this.#options.clock.monotonicMs() + LOG_HOLD_MS;
    };
  }

  /** Indexes the output written since the last call, and returns whether there was any. */
  sample(): boolean {
    if (this.#isClosed) return false;
    const stats = { stdout: statOutput(this.#path("stdout")), stderr: statOutput(this.#path("stderr")) };
    for (const stream of LOG_STREAMS) {
      if ((stats[stream]?.size ?? this.#last[stream]) < this.#last[stream]) this.#onTruncated(stream);
    }
    const records = recordsOfGrowth(this.#last, stats, this.#options.clock.wallMs());
    for (const record of records) this.#append(record);
    this.#scheduleRotation();
    return records.length > 0;
  }

  close(): void {
    this.#isClosed = true;
    this.#unwatch();
    this.#pollTimer?.cancel();
    this.#rotationTimer?.cancel();
  }

  #path(stream: LogStream): string {
    return `${this.#options.sandbox}/${stream}`;
  }

  #watch(): void {
    const onChange = () => this.#onChange();
    this.#watchers = LOG_STREAMS.map((stream) => watchOutput(this.#path(stream), onChange));
    this.sample();
    if (this.#watchers.includes(null)) this.#poll();
  }

  #unwatch(): void {
    for (const watcher of this.#watchers) watcher?.close();
    this.#watchers = [];
  }

  #onChange(): void {
    const nowMs = this.#options.clock.monotonicMs();
    if (nowMs - this.#eventsSinceMs >= 1_000) [this.#eventsSinceMs, this.#events] = [nowMs, 0];
    this.sample();
    if (++this.#events >= LOG_EVENTS_PER_SECOND_MAX) this.#poll();
  }

  /** Polls until the task pauses. */
  #poll(): void {
    this.#unwatch();
    this.#pollTimer ??= this.#options.clock.after(LOG_POLL_MS, () => {
      this.#pollTimer = null;
      if (this.sample()) this.#poll();
      else this.#watch();
    });
  }

  #append(record: IndexRecord): void {
    this.#last = record;
    if (this.#records >= LOG_INDEX_RECORDS_MAX) this.#rewriteIndex((each) => each);
    const { indexPath } = this.#options;
    const write = () => writeRecord(indexPath, this.#records, record);
    // The index is missing if the disk was full at the launch.
    if (write() || (createIndex(indexPath) && write())) this.#records += 1;
  }

  /** A task can truncate the file in its sandbox. */
  #onTruncated(stream: LogStream): void {
    this.start[stream] = 0;
    this.#last = { ...this.#last, [stream]: 0 };
    this.#rewriteIndex((record) => ({ ...record, [stream]: 0 }));
  }

  #rewriteIndex(change: (record: IndexRecord) => IndexRecord): void {
    const { indexPath } = this.#options;
    const all = (readIndex(indexPath) ?? EMPTY_INDEX).records().map(change);
    const records = compactRecords(all, this.start, LOG_INDEX_RECORDS_MAX / 2);
    if (replaceIndex(indexPath, this.start, records)) this.#records = records.length;
  }

  #activeHolds(): Hold[] {
    const nowMs = this.#options.clock.monotonicMs();
    return this.#holds.filter(({ untilMs }) => untilMs > nowMs);
  }

  #exceedsLimit(stream: LogStream): boolean {
    const { maxBytes, maxFiles } = this.#rotation;
    const size = this.#last[stream];
    return (
      maxBytes > 0 && size - this.start[stream] > maxBytes * maxFiles && size >= (this.#retryAt[stream] ?? 0)
    );
  }

  #scheduleRotation(): void {
    if (this.#isClosed || !LOG_STREAMS.some((stream) => this.#exceedsLimit(stream))) return;
    this.#rotationTimer ??= this.#options.clock.after(LOG_ROTATION_MS, () => void this.#rotateAll());
  }

  async #rotateAll(): Promise<void> {
    for (const stream of LOG_STREAMS) {
      // Punching a hole changes the modification time, so pending output is indexed first.
      this.sample();
      if (this.#isClosed || !this.#exceedsLimit(stream)) continue;
      await this.#rotate(stream).catch((error: unknown) => {
        this.#retryAt[stream] = this.#last[stream] * 2;
        this.#options.logger.warn("log rotation failed", {
          path: this.#path(stream),
          error: errorMessage(error),
        });
      });
    }
    this.#rotationTimer = null;
    this.#scheduleRotation();
  }

  async #rotate(stream: LogStream): Promise<void> {
    const fd = openOutput(this.#path(stream), constants.O_RDWR);
    try {
      const start = this.#newStart(stream, fd);
      if (start > this.start[stream]) await this.#discardBefore(stream, fd, start);
    } finally {
      closeSync(fd);
    }
  }

  /** Retains all files but one, as rotation by renaming does; or half of a single file. */
  #newStart(stream: LogStream, fd: number): number {
    const { maxBytes, maxFiles } = this.#rotation;
    const size = Math.min(fstatSync(fd).size, this.#last[stream]);
    const wanted = size - Math.floor(maxBytes * Math.max(maxFiles - 1, 0.5));
    const held = this.#activeHolds().reduce(
      (min, { offsets }) => Math.min(min, offsets[stream] ?? min),
      wanted,
    );
    const offset = Math.max(0, held, wanted - LOG_HOLD_BYTES_MAX);
    const aligned = lineStart(fd, offset, this.start[stream]);
    // A line that is longer than the limit is cut.
    return offset - aligned < maxBytes / 2 ? aligned : offset;
  }

  /** Records the new start first, so that a reader never takes the hole for output, even after a crash. */
  async #discardBefore(stream: LogStream, fd: number, start: number): Promise<void> {
    const previous = this.start[stream];
    this.start[stream] = start;
    writeStart(this.#options.indexPath, this.start);
    try {
      await punchHole(fd, start);
    } catch (error) {
      this.start[stream] = Math.min(previous, this.start[stream]);
      throw error;
    } finally {
      // On a full disk, only this second write may succeed.
      writeStart(this.#options.indexPath, this.start);
    }
  }
}
