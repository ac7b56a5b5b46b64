// Streaming compression in independent chunks, so that neither side buffers more than one chunk. Each compressed frame
// is preceded by a zstd skippable frame (RFC 8878, section 3.1.2) with the lengths and a chained checksum. With zstd,
// the result is also readable by `zstd -d`.
import { crc32c } from "./crc32c.ts";
import { LogCorruptionError } from "./errors.ts";
import { COMPRESSED_CHUNK_BYTES_MAX, COMPRESSION_CHUNK_BYTES } from "./limits.ts";
import { viewOf } from "./wal/format.ts";

/** Implemented by the platform. Both methods run off the calling thread. */
export interface Compressor {
  /** The file suffix, including the dot. Selects the compressor when reading. */
  readonly suffix: string;
  compress(chunk: Uint8Array): Promise<Uint8Array>;
  /** Rejects if the input is invalid or decompresses to more than `bytesMax`. */
  decompress(compressed: Uint8Array, bytesMax: number): Promise<Uint8Array>;
}

const SKIPPABLE_MAGIC = 0x184d2a5e;
const HEADER_BYTES = 24;
const PAYLOAD_BYTES = HEADER_BYTES - 8;

/** Buffers bytes into chunks and writes each chunk compressed. */
export class ChunkCompressor {
  readonly #compressor: Compressor;
  readonly #out: (bytes: Uint8Array) => Promise<void>;
  readonly #buffer = new Uint8Array(COMPRESSION_CHUNK_BYTES);
  #filled = 0;
  #chain = 0;
  /** Bytes written so far. */
  bytes = 0;

  constructor(compressor: Compressor, out: (bytes: Uint8Array) => Promise<void>) {
    this.#compressor = compressor;
    this.#out = out;
  }

  async write(chunk: Uint8Array): Promise<void> {
    for (let offset = 0; offset < chunk.length;) {
      const count = Math.min(chunk.length - offset, COMPRESSION_CHUNK_BYTES - this.#filled);
      this.#buffer.set(chunk.subarray(offset, offset + count), this.#filled);
      this.#filled += count;
      offset += count;
      if (this.#filled === COMPRESSION_CHUNK_BYTES) await this.#flush();
    }
  }

  /** Writes the last chunk and the end marker. A stream without the marker counts as truncated. */
  async finish(): Promise<void> {
    if (this.#filled > 0) await this.#flush();
    await this.#writeFrame(new Uint8Array(0), 0);
  }

  async #flush(): Promise<void> {
    const raw = this.#buffer.slice(0, this.#filled);
    this.#filled = 0;
    await this.#writeFrame(await this.#compressor.compress(raw), raw.length);
  }

  async #writeFrame(compressed: Uint8Array, rawBytes: number): Promise<void> {
    const frame = new Uint8Array(HEADER_BYTES + compressed.length);
    const view = viewOf(frame);
    view.setUint32(0, SKIPPABLE_MAGIC, true);
    view.setUint32(4, PAYLOAD_BYTES, true);
    view.setUint32(8, compressed.length, true);
    view.setUint32(12, rawBytes, true);
    frame.set(compressed, HEADER_BYTES);
    this.#chain = checksum(frame, view, this.#chain);
    view.setUint32(20, this.#chain, true);
    this.bytes += frame.length;
    await this.#out(frame);
  }
}

/** Reads at an offset. Returns fewer bytes at the end of the file. */
export type ReadAt = (offset: number, length: number) => Promise<Uint8Array>;

/** Yields the decompressed chunks from offset `start`. Rejects with LogCorruptionError if any byte has changed. */
export async function* decompressChunks(
  file: string,
  readAt: ReadAt,
  compressor: Compressor,
  start = 0,
): AsyncGenerator<Uint8Array> {
  let chain = 0;
  for (let offset = start; ;) {
    const header = await readAt(offset, HEADER_BYTES);
    const compressedBytes = parseChunkLength(file, offset, header);
    const frame = await readAt(offset, HEADER_BYTES + compressedBytes);
    const view = viewOf(frame);
    if (frame.length < HEADER_BYTES + compressedBytes)
      throw new LogCorruptionError(file, offset, "the file ends in the middle of a chunk");
    chain = checksum(frame, view, chain);
    if (chain !== view.getUint32(20, true))
      throw new LogCorruptionError(file, offset, "a checksum does not match");
    const rawBytes = view.getUint32(12, true);
    if (compressedBytes === 0 && rawBytes === 0) return;
    yield await decompressChunk(file, offset, compressor, frame.subarray(HEADER_BYTES), rawBytes);
    offset += frame.length;
  }
}

function parseChunkLength(file: string, offset: number, header: Uint8Array): number {
  if (header.length < HEADER_BYTES) throw new LogCorruptionError(file, offset, "the end marker is missing");
  const view = viewOf(header);
  if (view.getUint32(0, true) !== SKIPPABLE_MAGIC || view.getUint32(4, true) !== PAYLOAD_BYTES)
    throw new LogCorruptionError(file, offset, "invalid chunk header");
  const compressedBytes = view.getUint32(8, true);
  if (compressedBytes > COMPRESSED_CHUNK_BYTES_MAX)
    throw new LogCorruptionError(file, offset, "a chunk exceeds the size limit");
  return compressedBytes;
}

async function decompressChunk(
  file: string,
  offset: number,
  compressor: Compressor,
  compressed: Uint8Array,
  rawBytes: number,
): Promise<Uint8Array> {
  const raw = await compressor.decompress(compressed, COMPRESSION_CHUNK_BYTES).catch(() => undefined);
  if (raw?.length !== rawBytes) throw new LogCorruptionError(file, offset, "a chunk cannot be decompressed");
  return raw;
}

/** Covers the lengths and the content, and is seeded with the previous chunk's checksum. */
function checksum(frame: Uint8Array, view: DataView, chain: number): number {
  view.setUint32(16, 0, true);
  return crc32c(frame, HEADER_BYTES, frame.length, crc32c(frame, 8, 20, chain));
}
