// Independently deflated chunks form a valid gzip stream.
import { gunzipSync } from "node:zlib";
import { expect, it } from "vitest";
import { assembleGzip, deflateChunk, deflateChunkAsync } from "../../../src/http/gzip-chunks.ts";

it.each([[[]], [[0]], [[1, 0, 7]], [[70_000, 3, 65_536, 1, 100_001]]])(
  "chunks of %j bytes form one gzip stream",
  async (lengths) => {
    const pieces = lengths.map((length, turn) => Buffer.alloc(length, `${turn} abc`));
    for (const parts of [pieces.map(deflateChunk), await Promise.all(pieces.map(deflateChunkAsync))])
      expect(gunzipSync(Buffer.concat(assembleGzip(parts)))).toEqual(Buffer.concat(pieces));
  },
);
