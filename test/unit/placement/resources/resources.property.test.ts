// Compares resource arithmetic with a naive implementation that uses bigints for scalars and plain sets for ranges and
// sets.

import { describe, expect, it } from "vitest";
import {
  add,
  contains,
  equal,
  makeResources,
  type Resources,
  scalarOf,
  subtract,
  sum,
  without,
} from "../../../../src/allocator/index.ts";
import { overlap } from "../../../../src/placement/resources/resources.ts";
import { fc } from "../../../support/seeded.ts";
import { arbitraryResources } from "./arbitrary.ts";

interface Naive {
  readonly scalars: Map<string, bigint>;
  readonly items: Set<string>;
}

function naive(resources: Resources): Naive {
  const scalars = new Map<string, bigint>();
  const items = new Set<string>();
  for (const { name, meta, value } of resources) {
    const key = `${name}/${meta}`;
    if (value.kind === "scalar") scalars.set(key, BigInt(value.millis));
    if (value.kind === "set") for (const item of value.items) items.add(`${key}/${item}`);
    if (value.kind !== "ranges") continue;
    for (const { begin, end } of value.ranges) for (let n = begin; n <= end; n++) items.add(`${key}/${n}`);
  }
  return { scalars, items };
}

function naiveAdd(a: Naive, b: Naive): Naive {
  const scalars = new Map(a.scalars);
  for (const [key, value] of b.scalars) scalars.set(key, (scalars.get(key) ?? 0n) + value);
  return { scalars, items: new Set([...a.items, ...b.items]) };
}

function naiveWithout(a: Naive, b: Naive): Naive {
  const scalars = new Map<string, bigint>();
  for (const [key, value] of a.scalars) {
    const rest = value - (b.scalars.get(key) ?? 0n);
    if (rest > 0n) scalars.set(key, rest);
  }
  return { scalars, items: new Set([...a.items].filter((item) => !b.items.has(item))) };
}

function naiveContains(a: Naive, b: Naive): boolean {
  const scalars = [...b.scalars].every(([key, value]) => (a.scalars.get(key) ?? 0n) >= value);
  return scalars && [...b.items].every((item) => a.items.has(item));
}

/** Checks the canonical form, in which equal resources are deeply equal. */
function expectCanonical(resources: Resources): void {
  expect(makeResources(resources)).toEqual({ ok: true, value: resources });
}

const anyResources = arbitraryResources(["", "", "reserved"]);

describe("resource arithmetic matches the naive implementation", () => {
  it("add", async () => {
    await fc.assert(
      fc.property(anyResources, anyResources, (a, b) => {
        expect(naive(add(a, b))).toEqual(naiveAdd(naive(a), naive(b)));
        expectCanonical(add(a, b));
        expect(add(a, b)).toEqual(add(b, a));
        expect(makeResources([...a, ...b])).toEqual({ ok: true, value: add(a, b) });
      }),
    );
  });

  it("without and subtract", async () => {
    await fc.assert(
      fc.property(anyResources, anyResources, (a, b) => {
        expect(naive(without(a, b))).toEqual(naiveWithout(naive(a), naive(b)));
        expectCanonical(without(a, b));
        if (contains(a, b)) expect(subtract(a, b)).toEqual(without(a, b));
        else expect(() => subtract(a, b)).toThrow("not contained");
      }),
    );
  });

  it("contains and equal", async () => {
    await fc.assert(
      fc.property(anyResources, anyResources, (a, b) => {
        expect(contains(a, b)).toBe(naiveContains(naive(a), naive(b)));
        expect(contains(add(a, b), b)).toBe(true);
        expect(equal(a, b)).toBe(contains(a, b) && contains(b, a));
        expect(equal(a, structuredClone(a))).toBe(true);
      }),
    );
  });

  it("overlap", async () => {
    await fc.assert(
      fc.property(anyResources, anyResources, (a, b) => {
        const shared = [...naive(b).items].some((item) => naive(a).items.has(item));
        expect(overlap(a, b)).toBe(shared);
      }),
    );
  });

  it("sum and scalarOf", async () => {
    await fc.assert(
      fc.property(fc.array(anyResources, { maxLength: 4 }), (all) => {
        const cpus = all.map((resources) => scalarOf(resources, "cpus"));
        expect(scalarOf(sum(all), "cpus")).toBe(cpus.reduce((a, b) => a + b, 0));
        expectCanonical(sum(all));
      }),
    );
  });

  it("does not modify its arguments", async () => {
    await fc.assert(
      fc.property(anyResources, anyResources, (a, b) => {
        const before = structuredClone([a, b]);
        add(a, b);
        without(a, b);
        contains(a, b);
        expect([a, b]).toEqual(before);
      }),
    );
  });
});
