// Builds a batch of records in one buffer, in their on-disk layout, so that a batch takes a single write. The buffer
// reserves space for a segment header in case the batch starts a new segment.

import { assert } from "../../kernel/assert.ts";
import { type Deferred, deferred } from "../../kernel/deferred.ts";
import type { LogIndex, Term } from "../../kernel/ids.ts";
import { crc32c } from "../crc32c.ts";
import type { HardState, LogEntry, LogPoint } from "../types.ts";
import {
  alignToSector,
  BATCH_HEADER_BYTES,
  countZeroSectors,
  ENTRY_PREFIX_BYTES,
  encodeBatchHeader,
  encodeHardStateRecord,
  encodeSegmentHeader,
  HARD_STATE_BYTES_MAX,
  RECORD_HEADER_BYTES,
  RECORD_KINDS,
  SECTOR_BYTES,
  setUint53,
  viewOf,
} from "./format.ts";

/** The log's state before the batch. It becomes the segment header if the batch starts a segment. */
export interface BatchStart {
  readonly firstIndex: LogIndex;
  readonly previousTerm: Term;
  readonly chain: number;
  readonly hardState: HardState;
  readonly commit: LogIndex;
}

const INITIAL_BUFFER_BYTES = 64 * 1024;

/** Bytes that a record takes in a batch. */
export function entryRecordBytes(entry: LogEntry): number {
  return RECORD_HEADER_BYTES + ENTRY_PREFIX_BYTES + entry.payload.length;
}

export const SMALL_RECORD_BYTES_MAX = RECORD_HEADER_BYTES + HARD_STATE_BYTES_MAX;

/** A batch owns its buffer and is reused. */
export class Batch {
  #bytes = new Uint8Array(INITIAL_BUFFER_BYTES);
  #view = viewOf(this.#bytes);
  #end = 0;
  #chain = 0;
  #start: BatchStart | undefined;
  #completion: Deferred<void> = deferred();
  /** The highest entry index since the batch's last reset record, or 0 if there are no entries. */
  maxIndex = 0;
  /** True if the batch contains a reset record, which makes all earlier segments obsolete. */
  hasReset = false;
  /** The last hard state in the batch, if any. */
  hardState: HardState | undefined;

  /** Clears the batch for reuse. */
  reset(start: BatchStart): void {
    this.#start = start;
    this.#chain = start.chain;
    this.#end = SECTOR_BYTES + BATCH_HEADER_BYTES;
    this.#completion = deferred();
    this.maxIndex = 0;
    this.hasReset = false;
    this.hardState = undefined;
  }

  /** The size of the header and records, without padding. */
  get bytes(): number {
    return this.#end - SECTOR_BYTES;
  }

  /** The size of the records only. */
  get recordBytes(): number {
    return this.bytes - BATCH_HEADER_BYTES;
  }

  /** Checksum of the last record. */
  get chain(): number {
    return this.#chain;
  }

  /** Settles when the batch is durable or the write has failed. Shared by all appends in the batch. */
  get completion(): Deferred<void> {
    return this.#completion;
  }

  get start(): BatchStart {
    assert(this.#start !== undefined, "the batch has not been started");
    return this.#start;
  }

  addEntry(entry: LogEntry): void {
    const body = ENTRY_PREFIX_BYTES + entry.payload.length;
    const offset = this.#beginRecord(RECORD_KINDS.entry, body);
    setUint53(this.#view, offset, entry.index);
    setUint53(this.#view, offset + 8, entry.term);
    this.#bytes.set(entry.payload, offset + ENTRY_PREFIX_BYTES);
    this.#endRecord(body);
    this.maxIndex = Math.max(this.maxIndex, entry.index);
  }

  addHardState(state: HardState): void {
    this.#reserve(SMALL_RECORD_BYTES_MAX);
    const offset = this.#end + RECORD_HEADER_BYTES;
    const body = encodeHardStateRecord(this.#view, offset, state);
    this.#beginRecord(RECORD_KINDS.hardState, body);
    this.#endRecord(body);
    this.hardState = state;
  }

  /** The record is padded with a zero for older readers, which parse unknown record kinds as entries. */
  addCommit(index: LogIndex): void {
    const offset = this.#beginRecord(RECORD_KINDS.commit, 16);
    setUint53(this.#view, offset, index);
    setUint53(this.#view, offset + 8, 0);
    this.#endRecord(16);
  }

  addReset(point: LogPoint): void {
    const offset = this.#beginRecord(RECORD_KINDS.reset, 16);
    setUint53(this.#view, offset, point.index);
    setUint53(this.#view, offset + 8, point.term);
    this.#endRecord(16);
    this.maxIndex = 0;
    this.hasReset = true;
  }

  /** Returns the bytes to write at the given offset of an existing segment. */
  seal(sequence: number, offset: number): Uint8Array {
    const padded = this.#pad();
    const zeroSectors = countZeroSectors(this.#bytes, SECTOR_BYTES + SECTOR_BYTES, padded);
    const header = { bytes: this.bytes, sequence, offset, chain: this.start.chain, zeroSectors };
    encodeBatchHeader(this.#bytes, this.#view, SECTOR_BYTES, header);
    return this.#bytes.subarray(SECTOR_BYTES, padded);
  }

  /** Returns the bytes to write as the start of a new segment: the segment header, then the batch. */
  sealAsSegment(sequence: number): Uint8Array {
    const padded = this.seal(sequence, SECTOR_BYTES).length + SECTOR_BYTES;
    encodeSegmentHeader(this.#view, { sequence, ...this.start });
    return this.#bytes.subarray(0, padded);
  }

  /** Pads with zeros to the next sector boundary and returns that buffer offset. */
  #pad(): number {
    const padded = alignToSector(this.#end);
    this.#reserve(padded - this.#end);
    this.#bytes.fill(0, this.#end, padded);
    return padded;
  }

  /** Writes the length and kind, and returns the offset of the body. */
  #beginRecord(kind: number, bodyBytes: number): number {
    this.#reserve(RECORD_HEADER_BYTES + bodyBytes);
    this.#view.setUint32(this.#end + 4, bodyBytes, true);
    this.#view.setUint32(this.#end + 8, kind, true);
    return this.#end + RECORD_HEADER_BYTES;
  }

  /** Writes the checksum, which covers the rest of the record and is seeded with the previous record's checksum. */
  #endRecord(bodyBytes: number): void {
    const end = this.#end + RECORD_HEADER_BYTES + bodyBytes;
    this.#chain = crc32c(this.#bytes, this.#end + 4, end, this.#chain);
    this.#view.setUint32(this.#end, this.#chain, true);
    this.#end = end;
  }

  #reserve(bytes: number): void {
    const required = this.#end + bytes;
    if (required <= this.#bytes.length) return;
    const grown = new Uint8Array(Math.max(this.#bytes.length * 2, alignToSector(required)));
    grown.set(this.#bytes.subarray(0, this.#end));
    this.#bytes = grown;
    this.#view = viewOf(grown);
  }
}
