// Integers in frames are big-endian float64, in every protocol version.

import { describe, expect, it } from "vitest";
import { FrameReader, FrameWriter } from "../../../../src/raft/peers/wire-buffer.ts";
import { fc } from "../../../support/seeded.ts";

const integer = fc.oneof(
  fc.maxSafeNat(),
  fc.nat(),
  fc.nat({ max: 52 }).map((power) => 2 ** power),
);

function isValidInteger(value: number): boolean {
  return Number.isSafeInteger(value) && value >= 0;
}

describe("an integer in a frame", () => {
  it("is a float64 in network order", async () => {
    await fc.assert(
      fc.property(integer, (value) => {
        const writer = new FrameWriter(8);
        writer.integer(value);
        expect(new DataView(writer.frame.buffer).getFloat64(0)).toBe(value);
        expect(new FrameReader(writer.frame).integer()).toBe(value);
      }),
      { numRuns: 2_000 },
    );
  });

  it("is rejected unless it is a non-negative safe integer", async () => {
    const any = fc.oneof(
      fc.double(),
      fc.maxSafeInteger(),
      integer,
      fc.constantFrom(2 ** 53, 2 ** 60, 0.5, -1),
    );
    await fc.assert(
      fc.property(any, (value) => {
        fc.pre(!Object.is(value, -0));
        const frame = new Uint8Array(8);
        new DataView(frame.buffer).setFloat64(0, value);
        const reader = new FrameReader(frame);
        expect(reader.integer()).toBe(isValidInteger(value) ? value : 0);
        expect(reader.isDone()).toBe(isValidInteger(value));
      }),
      { numRuns: 2_000 },
    );
  });

  it("is rejected if the frame is truncated", () => {
    const reader = new FrameReader(new Uint8Array(7));
    expect(reader.integer()).toBe(0);
    expect(reader.ok).toBe(false);
  });
});
