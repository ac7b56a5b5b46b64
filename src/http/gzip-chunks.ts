// Builds a gzip stream from independently compressed chunks, so that a chunk shared by several responses is compressed
// only once (RFC 1951, RFC 1952).
import { constants, crc32, deflateRaw, deflateRawSync } from "node:zlib";
import type { Chunks } from "../contract/codec/composer.ts";

/** A deflated chunk that can be concatenated with any others. */
export interface DeflatedChunk {
  readonly bytes: Uint8Array;
  /** CRC-32 and length of the uncompressed data. */
  readonly crc: number;
  readonly length: number;
}

/** A full flush ends each chunk on a byte boundary, without back-references to earlier chunks. */
const OPTIONS = { level: constants.Z_BEST_SPEED, finishFlush: constants.Z_FULL_FLUSH } as const;
/** The gzip header: deflate, with no file name, time or OS. */
const GZIP_HEADER = Buffer.from([0x1f, 0x8b, 8, 0, 0, 0, 0, 0, 0, 0xff]);
/** An empty final block. */
const LAST_BLOCK = [3, 0] as const;
const TAIL_BYTES = 10;

export function deflateChunk(chunk: Uint8Array): DeflatedChunk {
  // Copy the result, because deflate's output buffer is much larger than its content.
  const bytes = new Uint8Array(deflateRawSync(chunk, OPTIONS));
  return { bytes, crc: crc32(chunk), length: chunk.length };
}

/** Like `deflateChunk`, in Node's thread pool. */
export function deflateChunkAsync(chunk: Uint8Array): Promise<DeflatedChunk> {
  return new Promise((resolve, reject) => {
    deflateRaw(chunk, OPTIONS, (error, bytes) => {
      if (error === null) resolve({ bytes: new Uint8Array(bytes), crc: crc32(chunk), length: chunk.length });
      else reject(error);
    });
  });
}

export function assembleGzip(parts: readonly DeflatedChunk[]): Chunks {
  let crc = 0;
  let length = 0;
  for (const part of parts) {
    crc = combineCrc(crc, part);
    length += part.length;
  }
  const tail = Buffer.from([...LAST_BLOCK, ...new Uint8Array(TAIL_BYTES - LAST_BLOCK.length)]);
  tail.writeUInt32LE(crc, LAST_BLOCK.length);
  tail.writeUInt32LE(length % 2 ** 32, LAST_BLOCK.length + 4);
  return [GZIP_HEADER, ...parts.map(({ bytes }) => bytes), tail];
}

/** The CRC polynomial and the polynomial x, with the highest power in the lowest bit. */
const POLYNOMIAL = 0xedb88320;
const X = 0x40000000;
const HIGHEST_BIT = 0x80000000;
const BITS_PER_BYTE_LOG2 = 3;

/** Returns the CRC of the concatenation: extends `first` by `length` zero bytes, then adds the chunk's CRC. */
function combineCrc(first: number, { crc, length }: DeflatedChunk): number {
  let shifted = first;
  let power = BITS_PER_BYTE_LOG2;
  for (let rest = length; rest > 0; rest = Math.floor(rest / 2)) {
    if (rest % 2 === 1) shifted = product(SQUARES[power % SQUARES.length] ?? 0, shifted);
    power += 1;
  }
  return (shifted ^ crc) >>> 0;
}

/** Multiplies modulo the CRC polynomial. */
function product(a: number, b: number): number {
  let sum = 0;
  let shifted = b;
  for (let bit = HIGHEST_BIT; bit !== 0; bit >>>= 1) {
    if ((a & bit) !== 0) sum ^= shifted;
    shifted = (shifted & 1) === 0 ? shifted >>> 1 : (shifted >>> 1) ^ POLYNOMIAL;
  }
  return sum >>> 0;
}

/** x to the powers 1, 2, 4 and so on. The sequence repeats after 32 entries. */
const SQUARES: readonly number[] = (() => {
  const squares = [X];
  while (squares.length < 32) {
    const last = squares.at(-1) ?? X;
    squares.push(product(last, last));
  }
  return squares;
})();
