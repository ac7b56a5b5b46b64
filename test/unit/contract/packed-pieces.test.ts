// Independently deflated chunks form a valid gzip stream.
import { gunzipSync } from "node:zlib";
import { expect, it } from "vitest";
import { gzipOf, packedElsewhere, packedPiece } from "../../../src/contract/packed-pieces.ts";

it.each([[[]], [[0]], [[1, 0, 7]], [[70_000, 3, 65_536, 1, 100_001]]])(
  "chunks of %j bytes form one gzip stream",
  async (lengths) => {
    const pieces = lengths.map((length, turn) => Buffer.alloc(length, `${turn} abc`));
    for (const parts of [pieces.map(packedPiece), await Promise.all(pieces.map(packedElsewhere))])
      expect(gunzipSync(Buffer.concat(gzipOf(parts)))).toEqual(Buffer.concat(pieces));
  },
);
