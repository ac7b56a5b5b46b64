// Encodes and decodes the file names and headers of WAL segments (docs/internals/log-format.md). All numbers are little-endian.
// recovery/tail.ts distinguishes torn writes from corruption.
import { assert } from "../../kernel/assert.ts";
import type { LogIndex, Term } from "../../kernel/ids.ts";
import { asId, asIndex, asTerm } from "../../kernel/ids.ts";
import { crc32c } from "../crc32c.ts";
import { MEMBER_ID_UNITS_MAX } from "../limits.ts";
import type { HardState } from "../types.ts";

/** The only supported version. Version 1 was never released. */
export const SEGMENT_FORMAT_VERSION = 2;
/** The unit in which a disk may persist or lose an unsynced write. Batches are aligned to it. */
export const SECTOR_BYTES = 512;
export const BATCH_HEADER_BYTES = 32;
export const RECORD_HEADER_BYTES = 12;
/** Index and term before an entry's payload. */
export const ENTRY_PREFIX_BYTES = 16;
export const RECORD_KINDS = { entry: 1, hardState: 2, reset: 3, commit: 4 } as const;
export const HARD_STATE_BYTES_MAX = 12 + 2 * MEMBER_ID_UNITS_MAX + 4 + 16;

const SEGMENT_MAGIC_LOW = 0x55504554;
const SEGMENT_MAGIC_HIGH = 0x474f4c49;
const BATCH_MAGIC = 0x31427054;
const NO_VOTE = 0xffff_ffff;
const REPAIR_FLAG = 1;
const HEADER_FLAGS_AT = SECTOR_BYTES - 8;
const HEADER_COMMIT_AT = 456;
const HEADER_LOST_END_AT = 464;
const TWO_32 = 0x1_0000_0000;

export interface SegmentHeader {
  /** The format version. */
  readonly version: number;
  /** Counts segments, starting at 1. */
  readonly sequence: number;
  /** The log's last index plus one, at the time the segment was created. */
  readonly firstIndex: LogIndex;
  /** The term of the entry before firstIndex; 0 if there is none. */
  readonly previousTerm: Term;
  /** Checksum of the last record before this segment; 0 for the first segment ever. */
  readonly chain: number;
  /** The hard state when the segment was created. */
  readonly hardState: HardState;
  /** The last commit index written before this segment, or 0. */
  readonly commit: LogIndex;
}

export interface BatchHeader {
  /** Header and records, without the padding to the next sector. */
  readonly bytes: number;
  readonly sequence: number;
  /** The batch's offset in its file. */
  readonly offset: number;
  /** Checksum of the last record before this batch. */
  readonly chain: number;
  /** How many sectors of the batch, as written, hold only zeros. */
  readonly zeroSectors: number;
}

/** `<sequence, 16 hex digits>-<first index, 16 hex digits>.log`, so that names sort in write order. */
export function segmentName(sequence: number, firstIndex: number): string {
  return `${hex16(sequence)}-${hex16(firstIndex)}.log`;
}

/** Returns undefined if the name is not a segment's file name. */
export function parseSegmentName(name: string): { sequence: number; firstIndex: number } | undefined {
  const parts = /^([0-9a-f]{16})-([0-9a-f]{16})\.log$/.exec(name);
  if (parts === null) return undefined;
  return {
    sequence: Number.parseInt(parts[1] as string, 16),
    firstIndex: Number.parseInt(parts[2] as string, 16),
  };
}

export function hex16(value: number): string {
  return value.toString(16).padStart(16, "0");
}

/** Rounds the offset up to a multiple of the sector size. */
export function alignToSector(offset: number): number {
  return Math.ceil(offset / SECTOR_BYTES) * SECTOR_BYTES;
}

export function viewOf(bytes: Uint8Array): DataView {
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}

/** Writes an integer in [0, 2^53) as 64 bits. */
export function setUint53(view: DataView, offset: number, value: number): void {
  view.setUint32(offset, value % TWO_32, true);
  view.setUint32(offset + 4, Math.floor(value / TWO_32), true);
}

export function getUint53(view: DataView, offset: number): number {
  return view.getUint32(offset, true) + view.getUint32(offset + 4, true) * TWO_32;
}

/** Writes the header into the first sector of `view`. */
export function encodeSegmentHeader(view: DataView, header: Omit<SegmentHeader, "version">): void {
  const bytes = new Uint8Array(view.buffer, view.byteOffset, SECTOR_BYTES).fill(0);
  view.setUint32(0, SEGMENT_MAGIC_LOW, true);
  view.setUint32(4, SEGMENT_MAGIC_HIGH, true);
  view.setUint32(8, SEGMENT_FORMAT_VERSION, true);
  view.setUint32(12, SECTOR_BYTES, true);
  setUint53(view, 16, header.sequence);
  setUint53(view, 24, header.firstIndex);
  setUint53(view, 32, header.previousTerm);
  view.setUint32(40, header.chain, true);
  encodeHardState(view, 44, header.hardState);
  setUint53(view, HEADER_COMMIT_AT, header.commit);
  encodeLostEnd(view, HEADER_LOST_END_AT, header.hardState);
  view.setUint32(HEADER_FLAGS_AT, hardStateFlags(header.hardState), true);
  view.setUint32(SECTOR_BYTES - 4, crc32c(bytes, 0, SECTOR_BYTES - 4), true);
}

export type DecodedSegmentHeader =
  | { readonly kind: "header"; readonly header: SegmentHeader }
  | { readonly kind: "unsupported"; readonly version: number }
  | { readonly kind: "bad"; readonly why: string };

/** @param bytes a segment of at least one sector */
export function decodeSegmentHeader(bytes: Uint8Array): DecodedSegmentHeader {
  const view = viewOf(bytes);
  if (view.getUint32(0, true) !== SEGMENT_MAGIC_LOW || view.getUint32(4, true) !== SEGMENT_MAGIC_HIGH)
    return { kind: "bad", why: "the file is not a log segment" };
  if (crc32c(bytes, 0, SECTOR_BYTES - 4) !== view.getUint32(SECTOR_BYTES - 4, true))
    return { kind: "bad", why: "the segment header's checksum does not match" };
  const version = view.getUint32(8, true);
  if (version === 0) return { kind: "bad", why: "there is no format version 0" };
  if (version !== SEGMENT_FORMAT_VERSION) return { kind: "unsupported", version };
  const header: SegmentHeader = {
    version,
    sequence: getUint53(view, 16),
    firstIndex: asIndex(getUint53(view, 24)),
    previousTerm: asTerm(getUint53(view, 32)),
    chain: view.getUint32(40, true),
    hardState: decodeHardState(view, 44, view.getUint32(HEADER_FLAGS_AT, true), HEADER_LOST_END_AT),
    commit: asIndex(getUint53(view, HEADER_COMMIT_AT)),
  };
  return { kind: "header", header };
}

export function encodeBatchHeader(
  bytes: Uint8Array,
  view: DataView,
  offset: number,
  header: BatchHeader,
): void {
  view.setUint32(offset, BATCH_MAGIC, true);
  view.setUint32(offset + 4, header.bytes, true);
  setUint53(view, offset + 8, header.sequence);
  view.setUint32(offset + 16, header.offset, true);
  view.setUint32(offset + 20, header.chain, true);
  view.setUint32(offset + 24, header.zeroSectors, true);
  view.setUint32(offset + 28, crc32c(bytes, offset, offset + 28), true);
}

/** Returns undefined if there is no valid batch header at the offset. */
export function decodeBatchHeader(
  bytes: Uint8Array,
  view: DataView,
  offset: number,
): BatchHeader | undefined {
  if (offset + BATCH_HEADER_BYTES > bytes.length || view.getUint32(offset, true) !== BATCH_MAGIC)
    return undefined;
  if (view.getUint32(offset + 28, true) !== crc32c(bytes, offset, offset + 28)) return undefined;
  return {
    bytes: view.getUint32(offset + 4, true),
    sequence: getUint53(view, offset + 8),
    offset: view.getUint32(offset + 16, true),
    chain: view.getUint32(offset + 20, true),
    zeroSectors: view.getUint32(offset + 24, true),
  };
}

/**
 * Writes the term, the vote's length in UTF-16 code units (0xffffffff for no vote) and the vote. Returns the number of
 * bytes written.
 */
export function encodeHardState(view: DataView, offset: number, state: HardState): number {
  const vote = state.votedFor ?? "";
  assert(vote.length <= MEMBER_ID_UNITS_MAX, "a member's id is too long", { units: vote.length });
  setUint53(view, offset, state.term);
  view.setUint32(offset + 8, state.votedFor === null ? NO_VOTE : vote.length, true);
  for (let unit = 0; unit < vote.length; unit++) {
    view.setUint16(offset + 12 + 2 * unit, vote.charCodeAt(unit), true);
  }
  return 12 + 2 * vote.length;
}

/** Returns the hard state's boolean fields as a bit mask. */
export function hardStateFlags(state: HardState): number {
  return state.healing ? REPAIR_FLAG : 0;
}

/** Writes the index and term at which the log ended before it was corrupted, or zeros if unknown. */
export function encodeLostEnd(view: DataView, offset: number, { lostEnd }: HardState): void {
  setUint53(view, offset, lostEnd?.index ?? 0);
  setUint53(view, offset + 8, lostEnd?.term ?? 0);
}

/** Writes the hard state, its flags and `lostEnd`. Returns the number of bytes written. */
export function encodeHardStateRecord(view: DataView, offset: number, state: HardState): number {
  const bytes = encodeHardState(view, offset, state);
  view.setUint32(offset + bytes, hardStateFlags(state), true);
  encodeLostEnd(view, offset + bytes + 4, state);
  return bytes + 20;
}

/** The checksum must already be verified. Records written by early builds end before `lostEnd`. */
export function decodeHardStateRecord(view: DataView, offset: number, bytes: number): HardState {
  const units = view.getUint32(offset + 8, true);
  const end = 12 + (units === NO_VOTE ? 0 : 2 * units);
  const flags = view.getUint32(offset + end, true);
  return decodeHardState(view, offset, flags, bytes >= end + 20 ? offset + end + 4 : undefined);
}

/**
 * The checksum must already be verified.
 * @param lostEndAt undefined if the record has no such field
 */
export function decodeHardState(
  view: DataView,
  offset: number,
  flags: number,
  lostEndAt: number | undefined,
): HardState {
  const term = asTerm(getUint53(view, offset));
  const healing = (flags & REPAIR_FLAG) !== 0;
  const lost = healing && lostEndAt !== undefined ? getUint53(view, lostEndAt) : 0;
  const end =
    lost === 0 || lostEndAt === undefined
      ? {}
      : { lostEnd: { index: asIndex(lost), term: asTerm(getUint53(view, lostEndAt + 8)) } };
  const units = view.getUint32(offset + 8, true);
  if (units === NO_VOTE) return { term, votedFor: null, healing, ...end };
  assert(units <= MEMBER_ID_UNITS_MAX, "malformed hard state with a valid checksum", { units });
  let vote = "";
  for (let unit = 0; unit < units; unit++) {
    vote += String.fromCharCode(view.getUint16(offset + 12 + 2 * unit, true));
  }
  return { term, votedFor: asId(vote), healing, ...end };
}

/** True if bytes[start, end) are all zero. */
export function isZero(bytes: Uint8Array, start: number, end: number): boolean {
  for (let offset = start; offset < end; offset++) if (bytes[offset] !== 0) return false;
  return true;
}

/** Counts the all-zero sectors that start in [start, end). `end` may cut the last one short. */
export function countZeroSectors(bytes: Uint8Array, start: number, end: number): number {
  let count = 0;
  for (let offset = start; offset < end; offset += SECTOR_BYTES) {
    if (isZero(bytes, offset, Math.min(offset + SECTOR_BYTES, end))) count++;
  }
  return count;
}
