// Streaming compression in independent chunks, so that neither side buffers more than one chunk. Each compressed frame
// is preceded by a zstd skippable frame (RFC 8878, section 3.1.2) with the lengths and a chained checksum. With zstd,
// the result is also readable by `zstd -d`.
import { crc32c } from "./crc32c.ts";
import { LogDamage } from "./errors.ts";
import { viewOf } from "./format.ts";
import { PACKED_PIECE_BYTES, PACKED_PIECE_BYTES_MAX } from "./limits.ts";

/** Implemented by the platform. Both methods run off the calling thread. */
export interface Compressor {
  /** The file suffix, including the dot. Selects the compressor when reading. */
  readonly suffix: string;
  compress(piece: Uint8Array): Promise<Uint8Array>;
  /** Rejects if the input is invalid or decompresses to more than `bytesMax`. */
  decompress(packed: Uint8Array, bytesMax: number): Promise<Uint8Array>;
}

const SKIPPABLE_MAGIC = 0x184d2a5e;
const HEAD_BYTES = 24;
const PAYLOAD_BYTES = HEAD_BYTES - 8;

/** Buffers bytes into chunks and writes each chunk compressed. */
export class Packer {
  readonly #compressor: Compressor;
  readonly #out: (bytes: Uint8Array) => Promise<void>;
  readonly #piece = new Uint8Array(PACKED_PIECE_BYTES);
  #filled = 0;
  #chain = 0;
  /** Bytes written so far. */
  bytes = 0;

  constructor(compressor: Compressor, out: (bytes: Uint8Array) => Promise<void>) {
    this.#compressor = compressor;
    this.#out = out;
  }

  async write(chunk: Uint8Array): Promise<void> {
    for (let at = 0; at < chunk.length; ) {
      const taken = Math.min(chunk.length - at, PACKED_PIECE_BYTES - this.#filled);
      this.#piece.set(chunk.subarray(at, at + taken), this.#filled);
      this.#filled += taken;
      at += taken;
      if (this.#filled === PACKED_PIECE_BYTES) await this.#flush();
    }
  }

  /** Writes the last chunk and the end marker. A stream without the marker counts as truncated. */
  async finish(): Promise<void> {
    if (this.#filled > 0) await this.#flush();
    await this.#put(new Uint8Array(0), 0);
  }

  async #flush(): Promise<void> {
    const raw = this.#piece.slice(0, this.#filled);
    this.#filled = 0;
    await this.#put(await this.#compressor.compress(raw), raw.length);
  }

  async #put(packed: Uint8Array, rawBytes: number): Promise<void> {
    const whole = new Uint8Array(HEAD_BYTES + packed.length);
    const view = viewOf(whole);
    view.setUint32(0, SKIPPABLE_MAGIC, true);
    view.setUint32(4, PAYLOAD_BYTES, true);
    view.setUint32(8, packed.length, true);
    view.setUint32(12, rawBytes, true);
    whole.set(packed, HEAD_BYTES);
    this.#chain = checksum(whole, view, this.#chain);
    view.setUint32(20, this.#chain, true);
    this.bytes += whole.length;
    await this.#out(whole);
  }
}

/** Reads at an offset. Returns fewer bytes at the end of the file. */
export type ReadAt = (offset: number, length: number) => Promise<Uint8Array>;

/** Yields the decompressed chunks from offset `start`. Rejects with LogCorruptionError if any byte has changed. */
export async function* unpack(
  file: string,
  readAt: ReadAt,
  compressor: Compressor,
  start = 0,
): AsyncGenerator<Uint8Array> {
  let chain = 0;
  for (let at = start; ; ) {
    const head = await readAt(at, HEAD_BYTES);
    const packedBytes = checkedLength(file, at, head);
    const whole = await readAt(at, HEAD_BYTES + packedBytes);
    const view = viewOf(whole);
    if (whole.length < HEAD_BYTES + packedBytes)
      throw new LogDamage(file, at, "the file ends in the middle of a chunk");
    chain = checksum(whole, view, chain);
    if (chain !== view.getUint32(20, true)) throw new LogDamage(file, at, "a checksum does not match");
    const rawBytes = view.getUint32(12, true);
    if (packedBytes === 0 && rawBytes === 0) return;
    yield await unpackOne(file, at, compressor, whole.subarray(HEAD_BYTES), rawBytes);
    at += whole.length;
  }
}

function checkedLength(file: string, at: number, head: Uint8Array): number {
  if (head.length < HEAD_BYTES) throw new LogDamage(file, at, "the end marker is missing");
  const view = viewOf(head);
  if (view.getUint32(0, true) !== SKIPPABLE_MAGIC || view.getUint32(4, true) !== PAYLOAD_BYTES)
    throw new LogDamage(file, at, "invalid chunk header");
  const packedBytes = view.getUint32(8, true);
  if (packedBytes > PACKED_PIECE_BYTES_MAX) throw new LogDamage(file, at, "a chunk exceeds the size limit");
  return packedBytes;
}

async function unpackOne(
  file: string,
  at: number,
  compressor: Compressor,
  packed: Uint8Array,
  rawBytes: number,
): Promise<Uint8Array> {
  const raw = await compressor.decompress(packed, PACKED_PIECE_BYTES).catch(() => undefined);
  if (raw?.length !== rawBytes) throw new LogDamage(file, at, "a chunk cannot be decompressed");
  return raw;
}

/** Covers the lengths and the content, and is seeded with the previous chunk's checksum. */
function checksum(whole: Uint8Array, view: DataView, chain: number): number {
  view.setUint32(16, 0, true);
  return crc32c(whole, HEAD_BYTES, whole.length, crc32c(whole, 8, 20, chain));
}
