// Shrinking reduces a list of faults to a minimal one with which the run still fails.
import { expect, test } from "vitest";
import { shrink } from "../../../src/testkit/search/shrink.ts";

const ALL = [1, 2, 3, 4, 5, 6, 7];

test.each([[[]], [[4]], [[2, 7]], [[1, 3, 6]], [ALL]])("finds the faults %j among seven", async (needed) => {
  const fails = async (some: readonly number[]) => needed.every((item) => some.includes(item));
  expect(await shrink(ALL, fails)).toEqual(needed);
});

test("returns the best result so far on timeout", async () => {
  let left = 12;
  const fails = async (some: readonly number[]) =>
    left-- > 0 ? [2, 7].every((item) => some.includes(item)) : undefined;
  const found = await shrink(ALL, fails);
  expect(found).toEqual(expect.arrayContaining([2, 7]));
  expect(found.length).toBeLessThan(ALL.length);
});
