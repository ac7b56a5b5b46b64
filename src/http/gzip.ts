// Compresses responses of at least GZIP_BYTES_MIN for clients that accept gzip, as Mesos does. Compression runs chunk
// by chunk in Node's thread pool.
import { pipeline } from "node:stream/promises";
import { constants, createGzip } from "node:zlib";
import type { Chunks } from "../contract/codec/composer.ts";
import { GZIP_BYTES_MIN } from "../contract/limits.ts";

const OUTPUT_BYTES = 64 * 1024;

/**
 * @param length the body length in bytes
 * @param accepted the Accept-Encoding header
 */
export function shouldGzip(length: number, accepted: string | readonly string[] | undefined): boolean {
  if (accepted === undefined || length < GZIP_BYTES_MIN) return false;
  const codings = String(accepted)
    .toLowerCase()
    .split(",")
    .map((coding) => coding.split(";").map((part) => part.trim()));
  const gzip =
    codings.find(([name]) => name === "gzip" || name === "x-gzip") ?? codings.find(([name]) => name === "*");
  return gzip !== undefined && !gzip.some((part) => /^q=0(\.0*)?$/.test(part));
}

export async function gzipChunks(chunks: Chunks): Promise<Chunks> {
  const compressed: Uint8Array[] = [];
  const gzip = createGzip({ level: constants.Z_BEST_SPEED, chunkSize: OUTPUT_BYTES });
  await pipeline(chunks, gzip, async (chunks: AsyncIterable<Uint8Array>) => {
    for await (const chunk of chunks) compressed.push(chunk);
  });
  return compressed;
}
