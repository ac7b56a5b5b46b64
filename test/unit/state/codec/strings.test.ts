// Converting bytes to a string and copying a string are both lossless.

import { expect, it } from "vitest";
import { detachString } from "../../../../src/kernel/detach-string.ts";
import { encodedMessageBytes, toEncodedMessage } from "../../../../src/kernel/encoded-message.ts";
import { fc } from "../../../support/seeded.ts";

it("bytes round-trip through an encoded string", async () => {
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 600 }), fc.nat(50), (piece, times) => {
      const bytes = new Uint8Array(piece.length * times).map((_, at) => piece[at % piece.length] ?? 0);
      const text = toEncodedMessage(bytes);
      expect(text).toBe(Buffer.from(bytes).toString("latin1"));
      expect(encodedMessageBytes(text)).toEqual(bytes);
    }),
  );
});

it("a copied string equals the original for any characters and length", async () => {
  const texts = fc.oneof(fc.string({ maxLength: 100 }), fc.string({ unit: "binary", maxLength: 40 }));
  await fc.assert(
    fc.property(texts, fc.constantFrom(1, 1, 1, 300), (text, times) => {
      const long = text.repeat(times);
      expect(detachString(long)).toBe(long);
    }),
  );
});
