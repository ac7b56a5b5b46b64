import { describe, expect, it } from "vitest";
import { compareFractions } from "../../../../src/allocator/drf/shares.ts";
import { compareIds } from "../../../../src/allocator/id-order.ts";
import { fc } from "../../../support/seeded.ts";

const positiveInteger = fc.oneof(
  fc.integer({ min: 1, max: 50 }),
  fc.maxSafeInteger().map((n) => Math.abs(n) + 1),
);
const weight = fc.oneof(fc.constant(1), fc.integer({ min: 1, max: 1_000_000_000 }));
const fraction = fc.record({
  amount: fc.oneof(fc.constant(0), positiveInteger),
  total: positiveInteger,
  weight,
});
type Fraction = Parameters<typeof compareFractions>[0];

function compareExactly(a: Fraction, b: Fraction): number {
  const left = BigInt(a.amount) * BigInt(b.total) * BigInt(b.weight);
  const right = BigInt(b.amount) * BigInt(a.total) * BigInt(a.weight);
  return left < right ? -1 : left > right ? 1 : 0;
}

describe("compareFractions", () => {
  it("is exact for arbitrary fractions", async () => {
    await fc.assert(
      fc.property(fraction, fraction, (a, b) => {
        expect(Math.sign(compareFractions(a, b))).toBe(compareExactly(a, b));
      }),
      { numRuns: 2_000 },
    );
  });

  it("is exact for nearly equal fractions", async () => {
    await fc.assert(
      fc.property(fc.integer({ min: 2, max: 2 ** 50 }), fc.integer({ min: -2, max: 2 }), (n, off) => {
        const a = { amount: n, total: n + 1, weight: 1 };
        const b = { amount: n + 1 + off, total: n + 2, weight: 1 };
        expect(Math.sign(compareFractions(a, b))).toBe(compareExactly(a, b));
        expect(Math.sign(compareFractions(b, a))).toBe(compareExactly(b, a));
      }),
      { numRuns: 2_000 },
    );
  });
});

describe("compareIds", () => {
  it("orders by numeric suffix, then by text", () => {
    const ids = ["b-S2", "a-S2", "S10", "S9", "x", "S09", "S123456789012345678901"];
    expect(ids.sort(compareIds)).toEqual(["x", "a-S2", "b-S2", "S09", "S9", "S10", "S123456789012345678901"]);
  });
});
