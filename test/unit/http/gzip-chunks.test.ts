// Independently deflated chunks form a valid gzip stream.
import { gunzipSync } from "node:zlib";
import { expect, it } from "vitest";
import { assembleGzip, deflateChunk, deflateChunkAsync } from "../../../src/http/gzip-chunks.ts";

it.each([[[]], [[0]], [[1, 0, 7]], [[70_000, 3, 65_536, 1, 100_001]]])(
  "chunks of %j bytes form one gzip stream",
  async (lengths) => {
    const chunks = lengths.map((length, index) => Buffer.alloc(length, `${index} abc`));
    for (const parts of [chunks.map(deflateChunk), await Promise.all(chunks.map(deflateChunkAsync))])
      expect(gunzipSync(Buffer.concat(assembleGzip(parts)))).toEqual(Buffer.concat(chunks));
  },
);
