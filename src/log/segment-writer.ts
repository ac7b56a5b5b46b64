// Writes segments with group commit: all appends that arrive during a write and its fsync share the next batch. Batches
// are written in append order. After the first failure, nothing more is written.
import { assert } from "../kernel/assert.ts";
import { asIndex, type LogIndex } from "../kernel/ids.ts";
import type { Disk, DiskFile, Tracer } from "../kernel/ports.ts";
import { Batch, entryRecordBytes, SMALL_RECORD_BYTES_MAX } from "./batch.ts";
import { LogFailure } from "./errors.ts";
import { sectorEnd, segmentName } from "./format.ts";
import type { DurableEnd, HardStateFile } from "./hard-state-file.ts";
import { NO_END } from "./hard-state-file.ts";
import type { LogLimits } from "./limits.ts";
import type { Position } from "./position.ts";
import type { Segment } from "./recovery.ts";
import type { HardState, LogEntry, LogPoint } from "./types.ts";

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
  readonly position: Position;
  /** The next segment gets this sequence number plus one. */
  readonly lastSequence: number;
  readonly hardStateFile: HardStateFile;
}

export interface WriterPlace {
  readonly disk: Disk;
  readonly directory: string;
  readonly limits: LogLimits;
  readonly tracer: Tracer;
}

const IDLE_BATCHES_KEPT = 2;

/** Totals since the log was opened. */
export interface LogWritten {
  /** Each batch is one write and one fsync. */
  readonly batches: number;
  readonly bytes: number;
}

export class SegmentWriter {
  readonly #place: WriterPlace;
  readonly #segments: Segment[];
  readonly #position: Position;
  #file: DiskFile | undefined;
  #end: number;
  #allocated: number;
  #chain: number;
  #hardState: HardState;
  #committed: LogIndex;
  #lastSequence: number;
  readonly #hardStateFile: HardStateFile;
  #queue: Batch[] = [];
  #idle: Batch[] = [];
  #open: Batch | undefined;
  #pendingBytes = 0;
  #written: LogWritten = { batches: 0, bytes: 0 };
  #running: Promise<void> | undefined;
  #failure: LogFailure | undefined;

  constructor(place: WriterPlace, start: WriterStart) {
    this.#place = place;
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
  get written(): LogWritten {
    return this.#written;
  }

  get hardState(): HardState {
    return this.#hardState;
  }

  get failure(): LogFailure | undefined {
    return this.#failure;
  }

  /** Makes all further appends fail. */
  fail(failure: LogFailure): LogFailure {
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
    let batch = this.#batchWithRoom(0);
    if (hardState !== undefined) {
      batch = this.#batchWithRoom(SMALL_RECORD_BYTES_MAX);
      this.#record(batch, () => batch.addHardState(hardState));
      this.#hardState = hardState;
    }
    for (const entry of entries) batch = this.#appendEntry(entry);
    if (commit > this.#committed) {
      batch = this.#batchWithRoom(SMALL_RECORD_BYTES_MAX);
      this.#record(batch, () => batch.addCommit(commit));
      this.#committed = commit;
    }
    return this.#flush(batch);
  }

  reset(point: LogPoint): Promise<void> {
    if (this.#failure !== undefined) return Promise.reject(this.#failure);
    const batch = this.#batchWithRoom(SMALL_RECORD_BYTES_MAX);
    this.#record(batch, () => batch.addReset(point));
    this.#position.reset(point);
    return this.#flush(batch);
  }

  /** Waits for pending appends, closes the files and rejects further appends. */
  async close(): Promise<void> {
    while (this.#running !== undefined) await this.#running;
    const isClean = this.#failure === undefined;
    this.fail(new LogFailure("use", "the log is closed"));
    const file = this.#file;
    this.#file = undefined;
    try {
      if (isClean) await this.#hardStateFile.advance(this.#durableEnd());
      await this.#hardStateFile.close();
      await file?.close();
    } catch (error) {
      throw new LogFailure("close", error);
    }
  }

  #appendEntry(entry: LogEntry): Batch {
    const bytes = entryRecordBytes(entry);
    const batch = this.#batchWithRoom(bytes);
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
  #batchWithRoom(bytes: number): Batch {
    const { batchBytesMax, pendingBytesMax } = this.#place.limits;
    assert(this.#pendingBytes + bytes <= pendingBytesMax, "too many appended bytes are not yet durable", {
      pendingBytes: this.#pendingBytes,
    });
    if (this.#open !== undefined && this.#open.bytes + bytes <= batchBytesMax) return this.#open;
    const batch = this.#idle.pop() ?? new Batch();
    batch.begin({
      firstIndex: asIndex(this.#position.last + 1),
      previousTerm: this.#position.lastTerm,
      chain: this.#chain,
      hardState: this.#hardState,
      commit: this.#committed,
    });
    this.#queue.push(batch);
    this.#open = batch;
    return batch;
  }

  /** Defers the write by one microtask, so that appends from the same tick share a batch. */
  #flush(batch: Batch): Promise<void> {
    const settled = batch.settled.promise;
    this.#running ??= Promise.resolve().then(() => this.#run());
    return settled;
  }

  async #run(): Promise<void> {
    try {
      for (let batch = this.#queue.shift(); batch !== undefined; batch = this.#queue.shift()) {
        if (batch === this.#open) this.#open = undefined;
        await this.#commit(batch);
      }
    } catch (error) {
      this.#failAll(error);
    }
    this.#running = undefined;
  }

  async #commit(batch: Batch): Promise<void> {
    const { settled, recordBytes } = batch;
    try {
      await this.#write(batch);
      if (this.#failure !== undefined) throw this.#failure;
    } catch (error) {
      settled.reject(this.fail(error instanceof LogFailure ? error : new LogFailure("write", error)));
      throw error;
    }
    this.#pendingBytes -= recordBytes;
    this.#written = { batches: this.#written.batches + 1, bytes: this.#written.bytes + recordBytes };
    assert(this.#pendingBytes >= 0, "more bytes are durable than were appended");
    if (this.#idle.length < IDLE_BATCHES_KEPT) this.#idle.push(batch);
    settled.resolve();
  }

  #failAll(error: unknown): void {
    const failure = this.fail(error instanceof LogFailure ? error : new LogFailure("write", error));
    this.#place.tracer.error("log.failed", { operation: failure.operation, why: failure.message });
    for (const batch of this.#queue) batch.settled.reject(failure);
    this.#queue = [];
    this.#open = undefined;
  }

  async #write(batch: Batch): Promise<void> {
    const { segmentBytesMax } = this.#place.limits;
    if (batch.hardState !== undefined) await this.#hardStateFile.write(batch.hardState, this.#durableEnd());
    if (this.#file === undefined || this.#end + sectorEnd(batch.bytes) > segmentBytesMax)
      await this.#beginSegment(batch);
    else await this.#writeTo(this.#file, batch);
    const segment = this.#segments.at(-1);
    assert(segment !== undefined, "there is no segment after writing a batch");
    if (batch.hasReset) for (const each of this.#segments) each.maxIndex = 0;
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
    await this.#allocate(file);
    await file.sync();
  }

  async #beginSegment(batch: Batch): Promise<void> {
    const sequence = this.#lastSequence + 1;
    const path = `${this.#place.directory}/${segmentName(sequence, batch.start.firstIndex)}`;
    await this.#file?.close();
    const file = await this.#place.disk.open(path);
    this.#file = file;
    const bytes = batch.sealAsSegment(sequence);
    await file.write(0, bytes);
    this.#end = bytes.length;
    this.#allocated = bytes.length;
    await this.#allocate(file);
    await file.sync();
    await this.#place.disk.syncDirectory(this.#place.directory);
    this.#segments.push({ path, sequence, firstIndex: batch.start.firstIndex, maxIndex: 0 });
    this.#lastSequence = sequence;
    await this.#hardStateFile.advance(this.#durableEnd());
    this.#place.tracer.debug("log.segmentStarted", { path });
  }

  #durableEnd(): DurableEnd {
    const newest = this.#segments.at(-1);
    return newest === undefined ? NO_END : { sequence: newest.sequence, offset: this.#end };
  }

  /** Preallocates zeros, so that subsequent fsyncs need not update the file size. */
  async #allocate(file: DiskFile): Promise<void> {
    const { preallocateBytes, segmentBytesMax } = this.#place.limits;
    if (this.#end <= this.#allocated || preallocateBytes === 0) return;
    const until = Math.min(this.#end + preallocateBytes, segmentBytesMax);
    if (until > this.#end) await file.write(this.#end, new Uint8Array(until - this.#end));
    this.#allocated = until;
  }
}
