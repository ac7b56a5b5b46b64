// The binary format of a history segment: a range of log entries and the state before them, which together give the
// state after each entry.

export interface LoggedEntry {
  readonly index: number;
  readonly payload: Uint8Array;
}

export interface Stretch {
  /** The encoded state before the first entry. */
  readonly anchor: Uint8Array;
  readonly entries: readonly LoggedEntry[];
}

const MAGIC = 0x54504831;
const HEAD_BYTES = 8;
const ENTRY_HEAD_BYTES = 12;

export function packStretch({ anchor, entries }: Stretch): Uint8Array {
  const size = entries.reduce((sum, { payload }) => sum + ENTRY_HEAD_BYTES + payload.length, anchor.length);
  const bytes = new Uint8Array(HEAD_BYTES + size);
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  view.setUint32(0, MAGIC);
  view.setUint32(4, anchor.length);
  bytes.set(anchor, HEAD_BYTES);
  let at = HEAD_BYTES + anchor.length;
  for (const { index, payload } of entries) {
    view.setFloat64(at, index);
    view.setUint32(at + 8, payload.length);
    bytes.set(payload, at + ENTRY_HEAD_BYTES);
    at += ENTRY_HEAD_BYTES + payload.length;
  }
  return bytes;
}

/** Returns null for invalid input. The result shares memory with `bytes`. */
export function unpackStretch(bytes: Uint8Array): Stretch | null {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  if (bytes.length < HEAD_BYTES || view.getUint32(0) !== MAGIC) return null;
  let at = HEAD_BYTES + view.getUint32(4);
  const anchor = bytes.subarray(HEAD_BYTES, at);
  const entries: LoggedEntry[] = [];
  while (at + ENTRY_HEAD_BYTES <= bytes.length) {
    const payloadAt = at + ENTRY_HEAD_BYTES;
    const end = payloadAt + view.getUint32(at + 8);
    entries.push({ index: view.getFloat64(at), payload: bytes.subarray(payloadAt, end) });
    at = end;
  }
  return at === bytes.length ? { anchor, entries } : null;
}
