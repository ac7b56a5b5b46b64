// The binary format of a history segment: a range of log entries and the state before them, which together give the
// state after each entry.

export interface LoggedEntry {
  readonly index: number;
  readonly payload: Uint8Array;
}

export interface Segment {
  /** The encoded state before the first entry. Empty, like the entries, if only the marks were collected. */
  readonly anchor: Uint8Array;
  readonly entries: readonly LoggedEntry[];
}

/** The log indexes that a segment covers. It omits Raft's internal entries. */
export interface SegmentRange {
  readonly first: number;
  readonly last: number;
}

export interface LocatedSegment extends SegmentRange {
  readonly segment: Segment;
}

export function hasEntries({ anchor }: Segment): boolean {
  return anchor.length > 0;
}

const MAGIC = 0x54504831;
const HEADER_BYTES = 8;
const ENTRY_HEADER_BYTES = 12;

export function encodeSegment({ anchor, entries }: Segment): Uint8Array {
  const size = entries.reduce((sum, { payload }) => sum + ENTRY_HEADER_BYTES + payload.length, anchor.length);
  const bytes = new Uint8Array(HEADER_BYTES + size);
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  view.setUint32(0, MAGIC);
  view.setUint32(4, anchor.length);
  bytes.set(anchor, HEADER_BYTES);
  let offset = HEADER_BYTES + anchor.length;
  for (const { index, payload } of entries) {
    view.setFloat64(offset, index);
    view.setUint32(offset + 8, payload.length);
    bytes.set(payload, offset + ENTRY_HEADER_BYTES);
    offset += ENTRY_HEADER_BYTES + payload.length;
  }
  return bytes;
}

/** Returns null for invalid input. The result shares memory with `bytes`. */
export function decodeSegment(bytes: Uint8Array): Segment | null {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  if (bytes.length < HEADER_BYTES || view.getUint32(0) !== MAGIC) return null;
  let offset = HEADER_BYTES + view.getUint32(4);
  const anchor = bytes.subarray(HEADER_BYTES, offset);
  const entries: LoggedEntry[] = [];
  while (offset + ENTRY_HEADER_BYTES <= bytes.length) {
    const payloadAt = offset + ENTRY_HEADER_BYTES;
    const end = payloadAt + view.getUint32(offset + 8);
    entries.push({ index: view.getFloat64(offset), payload: bytes.subarray(payloadAt, end) });
    offset = end;
  }
  return offset === bytes.length ? { anchor, entries } : null;
}
