// An identity compressor for archives in virtual time.
import type { Compressor } from "../../log/index.ts";

export const IDENTITY_COMPRESSOR: Compressor = {
  suffix: ".echo",
  compress: async (bytes) => bytes.slice(),
  decompress: async (packed, bytesMax) => {
    if (packed.length > bytesMax) throw new Error("the decompressed size exceeds the limit");
    return packed.slice();
  },
};
