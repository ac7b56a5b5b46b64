// Compressors based on node:zlib, which runs in the thread pool: zstd, and gzip for the files that older releases wrote.
import { promisify } from "node:util";
import zlib from "node:zlib";
import type { Compressor } from "../../log/index.ts";
import { plainBytes } from "./plain-bytes.ts";

const gzip: Compressor = {
  suffix: ".gz",
  compress: async (chunk) => plainBytes(await promisify(zlib.gzip)(chunk)),
  decompress: async (compressed, bytesMax) =>
    plainBytes(await promisify(zlib.gunzip)(compressed, { maxOutputLength: bytesMax })),
};

const zstd: Compressor = {
  suffix: ".zst",
  compress: async (chunk) => plainBytes(await promisify(zlib.zstdCompress)(chunk)),
  decompress: async (compressed, bytesMax) =>
    plainBytes(await promisify(zlib.zstdDecompress)(compressed, { maxOutputLength: bytesMax })),
};

/** The first one compresses new files. */
export function compressors(): readonly [Compressor, ...Compressor[]] {
  return [zstd, gzip];
}
