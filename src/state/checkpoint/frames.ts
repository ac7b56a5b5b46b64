// Snapshot framing: a marker byte, the format version, then frames. Each frame is a four-byte little-endian length
// followed by that many bytes. A length of 0 ends the snapshot.

import { packValueAfter } from "../codec/packing.ts";
import { concatChunks } from "./concat.ts";

/** The only byte that msgpack never uses, so a snapshot cannot be mistaken for a packed value. */
export const FRAMES_MARK = 0xc1;
const LENGTH_BYTES = 4;
export const PREAMBLE_BYTES = 1 + LENGTH_BYTES;
/** Larger than any chunk that is written, so a greater length means corruption. */
const FRAME_BYTES_MAX = 2 ** 30;

export const END_OF_FRAMES: Uint8Array = new Uint8Array(LENGTH_BYTES);

/** Packs a value as one frame without copying it. */
export function packFrame(value: unknown): Uint8Array {
  const frame = packValueAfter(LENGTH_BYTES, value);
  new DataView(frame.buffer, frame.byteOffset).setUint32(0, frame.length - LENGTH_BYTES, true);
  return frame;
}

export function createPreamble(version: number): Uint8Array {
  const bytes = new Uint8Array(PREAMBLE_BYTES);
  bytes[0] = FRAMES_MARK;
  new DataView(bytes.buffer).setUint32(1, version, true);
  return bytes;
}

/** Splits a byte stream into frames. */
export class FrameSplitter {
  #pieces: Uint8Array[] = [];
  #length = 0;

  push(piece: Uint8Array): void {
    if (piece.length === 0) return;
    this.#pieces.push(piece);
    this.#length += piece.length;
  }

  /** Returns the number of buffered bytes. */
  length(): number {
    return this.#length;
  }

  /** Returns the first bytes without consuming them, or null if too few are buffered. */
  peek(length: number): Uint8Array | null {
    if (this.#length < length) return null;
    const first = this.#joined(length);
    return first.subarray(0, length);
  }

  take(length: number): Uint8Array | null {
    const bytes = this.peek(length);
    if (bytes === null) return null;
    const first = this.#pieces[0] ?? bytes;
    if (first.length === length) this.#pieces.shift();
    else this.#pieces[0] = first.subarray(length);
    this.#length -= length;
    return bytes;
  }

  /** Returns the next frame's body: empty for the end marker, null if incomplete, undefined if corrupt. */
  frame(): Uint8Array | null | undefined {
    const head = this.peek(LENGTH_BYTES);
    if (head === null) return null;
    const length = new DataView(head.buffer, head.byteOffset, LENGTH_BYTES).getUint32(0, true);
    if (length > FRAME_BYTES_MAX) return undefined;
    return this.take(LENGTH_BYTES + length)?.subarray(LENGTH_BYTES) ?? null;
  }

  /** Returns the first piece, after merging all pieces if it is shorter than `length`. */
  #joined(length: number): Uint8Array {
    let first = this.#pieces[0];
    if (first !== undefined && first.length >= length) return first;
    first = concatChunks(this.#pieces);
    this.#pieces = [first];
    return first;
  }
}
