// Writes segments with group commit: all appends that arrive during a write and its fsync share the next batch. Batches
// are written in append order. After the first failure, nothing more is written.
import { assert } from "../../kernel/assert.ts";
import { asIndex, type LogIndex } from "../../kernel/ids.ts";
import type { Disk, DiskFile, Logger } from "../../kernel/ports.ts";
import { LogIoError } from "../errors.ts";
import type { DurableEnd, HardStateFile } from "../hard-state-file.ts";
import { NO_END } from "../hard-state-file.ts";
import type { LogLimits } from "../limits.ts";
import type { Segment } from "../recovery/replay-segments.ts";
import type { TermIndex } from "../term-index.ts";
import type { HardState, LogEntry, LogPoint } from "../types.ts";
import { Batch, entryRecordBytes, SMALL_RECORD_BYTES_MAX } from "./batch.ts";
import { alignToSector, segmentName } from "./format.ts";

/** The recovered state from which the writer continues. */
export interface WriterStart {
  /** Oldest first. The writer appends to the last segment, and compaction removes from the front of the same array. */
  readonly segments: Segment[];
  /** The open newest segment. `end` is the offset after its last batch. */
  readonly file: DiskFile | undefined;
  readonly end: number;
  readonly chain: number;
  readonly hardState: HardState;
  /** The last commit index written, or 0. */
  readonly commit: LogIndex;
  readonly position: TermIndex;
  /** The next segment gets this sequence number plus one. */
  readonly lastSequence: number;
  readonly hardStateFile: HardStateFile;
}

export interface WriterContext {
  readonly disk: Disk;
  readonly directory: string;
  readonly limits: LogLimits;
  readonly logger: Logger;
}

const BATCH_POOL_SIZE = 2;

/** Totals since the log was opened. */
export interface LogWriteStats {
  /** Each batch is one write and one fsync. */
  readonly batches: number;
  readonly bytes: number;
}

export class SegmentWriter {
  readonly #context: WriterContext;
  readonly #segments: Segment[];
  readonly #position: TermIndex;
  #file: DiskFile | undefined;
  #end: number;
  #allocated: number;
  #chain: number;
  #hardState: HardState;
  #committed: LogIndex;
  #lastSequence: number;
  readonly #hardStateFile: HardStateFile;
  #queue: Batch[] = [];
  #pool: Batch[] = [];
  #openBatch: Batch | undefined;
  #pendingBytes = 0;
  #written: LogWriteStats = { batches: 0, bytes: 0 };
  #running: Promise<void> | undefined;
  #failure: LogIoError | undefined;

  constructor(context: WriterContext, start: WriterStart) {
    this.#context = context;
    this.#segments = start.segments;
    this.#position = start.position;
    this.#file = start.file;
    this.#end = start.end;
    this.#allocated = start.end;
    this.#chain = start.chain;
    this.#hardState = start.hardState;
    this.#committed = start.commit;
    this.#lastSequence = start.lastSequence;
    this.#hardStateFile = start.hardStateFile;
  }

  /** Bytes appended but not yet durable. */
  get pendingBytes(): number {
    return this.#pendingBytes;
  }

  /** Totals of durable writes. */
  get written(): LogWriteStats {
    return this.#written;
  }

  get hardState(): HardState {
    return this.#hardState;
  }

  get failure(): LogIoError | undefined {
    return this.#failure;
  }

  /** Makes all further appends fail. */
  fail(failure: LogIoError): LogIoError {
    this.#failure ??= failure;
    return this.#failure;
  }

  /** Writes the hard state first, so that an entry is never durable before its term. */
  append(
    entries: readonly LogEntry[],
    hardState: HardState | undefined,
    commit: LogIndex = this.#committed,
  ): Promise<void> {
    if (this.#failure !== undefined) return Promise.reject(this.#failure);
    let batch = this.#batchWithSpace(0);
    if (hardState !== undefined) {
      batch = this.#batchWithSpace(SMALL_RECORD_BYTES_MAX);
      this.#record(batch, () => batch.addHardState(hardState));
      this.#hardState = hardState;
    }
    for (const entry of entries) batch = this.#appendEntry(entry);
    if (commit > this.#committed) {
      batch = this.#batchWithSpace(SMALL_RECORD_BYTES_MAX);
      this.#record(batch, () => batch.addCommit(commit));
      this.#committed = commit;
    }
    return this.#flush(batch);
  }

  reset(point: LogPoint): Promise<void> {
    if (this.#failure !== undefined) return Promise.reject(this.#failure);
    const batch = this.#batchWithSpace(SMALL_RECORD_BYTES_MAX);
    this.#record(batch, () => batch.addReset(point));
    this.#position.reset(point);
    return this.#flush(batch);
  }

  /** Waits for pending appends, closes the files and rejects further appends. */
  async close(): Promise<void> {
    while (this.#running !== undefined) await this.#running;
    const isClean = this.#failure === undefined;
    this.fail(new LogIoError("use", "the log is closed"));
    const file = this.#file;
    this.#file = undefined;
    try {
      if (isClean) await this.#hardStateFile.advance(this.#durableEnd());
      await this.#hardStateFile.close();
      await file?.close();
    } catch (error) {
      throw new LogIoError("close", error);
    }
  }

  #appendEntry(entry: LogEntry): Batch {
    const bytes = entryRecordBytes(entry);
    const batch = this.#batchWithSpace(bytes);
    this.#position.append(entry.index, entry.term);
    batch.addEntry(entry);
    this.#chain = batch.chain;
    this.#pendingBytes += bytes;
    return batch;
  }

  #record(batch: Batch, add: () => void): void {
    const before = batch.bytes;
    add();
    this.#chain = batch.chain;
    this.#pendingBytes += batch.bytes - before;
  }

  /** Returns the open batch, or starts a new one if the record does not fit. */
  #batchWithSpace(bytes: number): Batch {
    const { batchBytesMax, pendingBytesMax } = this.#context.limits;
    assert(this.#pendingBytes + bytes <= pendingBytesMax, "too many appended bytes are not yet durable", {
      pendingBytes: this.#pendingBytes,
    });
    if (this.#openBatch !== undefined && this.#openBatch.bytes + bytes <= batchBytesMax)
      return this.#openBatch;
    const batch = this.#pool.pop() ?? new Batch();
    batch.reset({
      firstIndex: asIndex(this.#position.last + 1),
      previousTerm: this.#position.lastTerm,
      chain: this.#chain,
      hardState: this.#hardState,
      commit: this.#committed,
    });
    this.#queue.push(batch);
    this.#openBatch = batch;
    return batch;
  }

  /** Defers the write by one microtask, so that appends from the same tick share a batch. */
  #flush(batch: Batch): Promise<void> {
    const completion = batch.completion.promise;
    this.#running ??= Promise.resolve().then(() => this.#run());
    return completion;
  }

  async #run(): Promise<void> {
    try {
      for (let batch = this.#queue.shift(); batch !== undefined; batch = this.#queue.shift()) {
        if (batch === this.#openBatch) this.#openBatch = undefined;
        await this.#commit(batch);
      }
    } catch (error) {
      this.#failAll(error);
    }
    this.#running = undefined;
  }

  async #commit(batch: Batch): Promise<void> {
    const { completion, recordBytes } = batch;
    try {
      await this.#write(batch);
      if (this.#failure !== undefined) throw this.#failure;
    } catch (error) {
      completion.reject(this.fail(error instanceof LogIoError ? error : new LogIoError("write", error)));
      throw error;
    }
    this.#pendingBytes -= recordBytes;
    this.#written = { batches: this.#written.batches + 1, bytes: this.#written.bytes + recordBytes };
    assert(this.#pendingBytes >= 0, "more bytes are durable than were appended");
    if (this.#pool.length < BATCH_POOL_SIZE) this.#pool.push(batch);
    completion.resolve();
  }

  #failAll(error: unknown): void {
    const failure = this.fail(error instanceof LogIoError ? error : new LogIoError("write", error));
    this.#context.logger.error("log.failed", { operation: failure.operation, why: failure.message });
    for (const batch of this.#queue) batch.completion.reject(failure);
    this.#queue = [];
    this.#openBatch = undefined;
  }

  async #write(batch: Batch): Promise<void> {
    const { segmentBytesMax } = this.#context.limits;
    if (batch.hardState !== undefined) await this.#hardStateFile.write(batch.hardState, this.#durableEnd());
    if (this.#file === undefined || this.#end + alignToSector(batch.bytes) > segmentBytesMax)
      await this.#startSegment(batch);
    else await this.#writeTo(this.#file, batch);
    const segment = this.#segments.at(-1);
    assert(segment !== undefined, "there is no segment after writing a batch");
    if (batch.hasReset) for (const older of this.#segments) older.maxIndex = 0;
    segment.maxIndex = Math.max(segment.maxIndex, batch.maxIndex);
  }

  async #writeTo(file: DiskFile, batch: Batch): Promise<void> {
    const sequence = this.#segments.at(-1)?.sequence ?? 0;
    const bytes = batch.seal(sequence, this.#end);
    if (file.writeDurably !== undefined && this.#end + bytes.length <= this.#allocated) {
      await file.writeDurably(this.#end, bytes);
      this.#end += bytes.length;
      return;
    }
    await file.write(this.#end, bytes);
    this.#end += bytes.length;
    await this.#preallocate(file);
    await file.sync();
  }

  async #startSegment(batch: Batch): Promise<void> {
    const sequence = this.#lastSequence + 1;
    const path = `${this.#context.directory}/${segmentName(sequence, batch.start.firstIndex)}`;
    await this.#file?.close();
    const file = await this.#context.disk.open(path);
    this.#file = file;
    const bytes = batch.sealAsSegment(sequence);
    await file.write(0, bytes);
    this.#end = bytes.length;
    this.#allocated = bytes.length;
    await this.#preallocate(file);
    await file.sync();
    await this.#context.disk.syncDirectory(this.#context.directory);
    this.#segments.push({ path, sequence, firstIndex: batch.start.firstIndex, maxIndex: 0 });
    this.#lastSequence = sequence;
    await this.#hardStateFile.advance(this.#durableEnd());
    this.#context.logger.debug("log.segmentStarted", { path });
  }

  #durableEnd(): DurableEnd {
    const newest = this.#segments.at(-1);
    return newest === undefined ? NO_END : { sequence: newest.sequence, offset: this.#end };
  }

  /** Preallocates zeros, so that subsequent fsyncs need not update the file size. */
  async #preallocate(file: DiskFile): Promise<void> {
    const { preallocateBytes, segmentBytesMax } = this.#context.limits;
    if (this.#end <= this.#allocated || preallocateBytes === 0) return;
    const until = Math.min(this.#end + preallocateBytes, segmentBytesMax);
    if (until > this.#end) await file.write(this.#end, new Uint8Array(until - this.#end));
    this.#allocated = until;
  }
}
