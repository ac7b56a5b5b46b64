// Compressors based on node:zlib, which runs in the thread pool: zstd if available (Node 22.15), otherwise gzip.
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

/** Undefined before Node 22.15. */
function zstd(): Compressor | undefined {
  const { zstdCompress, zstdDecompress }: Partial<typeof zlib> = zlib;
  if (zstdCompress === undefined || zstdDecompress === undefined) return undefined;
  return {
    suffix: ".zst",
    compress: async (chunk) => plainBytes(await promisify(zstdCompress)(chunk)),
    decompress: async (compressed, bytesMax) =>
      plainBytes(await promisify(zstdDecompress)(compressed, { maxOutputLength: bytesMax })),
  };
}

/** The compressors that this Node supports, best first. */
export function compressors(): readonly [Compressor, ...Compressor[]] {
  const best = zstd();
  return best === undefined ? [gzip] : [best, gzip];
}
