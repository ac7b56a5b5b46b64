// Scans a segment batch by batch, passes verified records to a visitor, and reports where and why it stopped. A batch
// is accepted only as a whole.
import { asIndex, asTerm, type LogIndex } from "../../kernel/ids.ts";
import { crc32c } from "../crc32c.ts";
import type { HardState, LogEntry, LogPoint } from "../types.ts";
import type { BatchHeader } from "./format.ts";
import {
  alignToSector,
  BATCH_HEADER_BYTES,
  decodeBatchHeader,
  decodeHardStateRecord,
  ENTRY_PREFIX_BYTES,
  getUint53,
  isZero,
  RECORD_HEADER_BYTES,
  RECORD_KINDS,
  SECTOR_BYTES,
  viewOf,
} from "./format.ts";

export interface RecordVisitor {
  /** The payload is a view of the segment's bytes. */
  entry(entry: LogEntry): void;
  hardState(state: HardState): void;
  reset(point: LogPoint): void;
  commit(index: LogIndex): void;
}

export interface ScanEnd {
  /** The offset of the last valid batch. 0 if there is none, or if it was written together with the header. */
  readonly lastBatch: number;
  /** The offset after the last valid batch and its padding. */
  readonly offset: number;
  readonly chain: number;
  /** Why the scan stopped, or undefined if it reached the end of the file. */
  readonly stop: ScanStop | undefined;
}

export interface ScanStop {
  readonly why: string;
  /** The header of the invalid batch, if the header itself is valid. */
  readonly header: BatchHeader | undefined;
}

/**
 * @param chain the checksum of the record before `from`; for a whole segment, the one in its header
 * @param from the offset to start at
 */
export function scanSegment(
  bytes: Uint8Array,
  sequence: number,
  chain: number,
  visitor: RecordVisitor,
  from: number = SECTOR_BYTES,
): ScanEnd {
  const view = viewOf(bytes);
  let offset = from;
  let lastBatch = 0;
  while (offset < bytes.length) {
    const batch = checkBatch(bytes, view, { sequence, offset, chain });
    if (batch.kind === "stop") return { lastBatch, offset, chain, stop: batch };
    visitRecords(bytes, view, offset, offset + batch.header.bytes, visitor);
    chain = batch.chain;
    lastBatch = offset === SECTOR_BYTES ? 0 : offset;
    offset = alignToSector(offset + batch.header.bytes);
  }
  return { lastBatch, offset, chain, stop: undefined };
}

type CheckedBatch =
  | { readonly kind: "batch"; readonly header: BatchHeader; readonly chain: number }
  | { readonly kind: "stop"; readonly why: string; readonly header: BatchHeader | undefined };

interface BatchPosition {
  readonly sequence: number;
  readonly offset: number;
  readonly chain: number;
}

function checkBatch(bytes: Uint8Array, view: DataView, expected: BatchPosition): CheckedBatch {
  const header = decodeBatchHeader(bytes, view, expected.offset);
  if (header === undefined) return { kind: "stop", why: "no batch header", header };
  if (
    header.sequence !== expected.sequence ||
    header.offset !== expected.offset ||
    header.chain !== expected.chain
  )
    return { kind: "stop", why: "the batch does not continue the previous one", header };
  const end = expected.offset + header.bytes;
  if (header.bytes < BATCH_HEADER_BYTES || end > bytes.length)
    return { kind: "stop", why: "the file ends within a batch", header };
  const chain = checkRecords(bytes, view, expected.offset + BATCH_HEADER_BYTES, end, expected.chain);
  if (chain === undefined) return { kind: "stop", why: "the checksum of a record does not match", header };
  if (!isZero(bytes, end, Math.min(alignToSector(end), bytes.length)))
    return { kind: "stop", why: "the padding after a batch is not zero", header };
  return { kind: "batch", header, chain };
}

/** Returns the checksum of the last record, or undefined if any record is invalid. */
function checkRecords(
  bytes: Uint8Array,
  view: DataView,
  start: number,
  end: number,
  chain: number,
): number | undefined {
  let offset = start;
  while (offset < end) {
    if (offset + RECORD_HEADER_BYTES > end) return undefined;
    const next = offset + RECORD_HEADER_BYTES + view.getUint32(offset + 4, true);
    if (next > end) return undefined;
    chain = crc32c(bytes, offset + 4, next, chain);
    if (chain !== view.getUint32(offset, true)) return undefined;
    offset = next;
  }
  return chain;
}

function visitRecords(
  bytes: Uint8Array,
  view: DataView,
  offset: number,
  end: number,
  visitor: RecordVisitor,
): void {
  let recordOffset = offset + BATCH_HEADER_BYTES;
  while (recordOffset < end) {
    const bodyBytes = view.getUint32(recordOffset + 4, true);
    visitRecord(bytes, view, recordOffset, bodyBytes, visitor);
    recordOffset += RECORD_HEADER_BYTES + bodyBytes;
  }
}

function visitRecord(
  bytes: Uint8Array,
  view: DataView,
  offset: number,
  bodyBytes: number,
  visitor: RecordVisitor,
): void {
  const body = offset + RECORD_HEADER_BYTES;
  const kind = view.getUint32(offset + 8, true);
  if (kind === RECORD_KINDS.hardState) {
    visitor.hardState(decodeHardStateRecord(view, body, bodyBytes));
    return;
  }
  const index = asIndex(getUint53(view, body));
  const term = asTerm(getUint53(view, body + 8));
  if (kind === RECORD_KINDS.commit) visitor.commit(index);
  if (kind === RECORD_KINDS.reset) visitor.reset({ index, term });
  if (kind === RECORD_KINDS.entry) {
    const payload = bytes.subarray(body + ENTRY_PREFIX_BYTES, body + bodyBytes);
    visitor.entry({ index, term, payload });
  }
}
