import { expect, test } from "vitest";
import { maxOf, minOf, pushAll, replaceAll } from "../../../src/kernel/lists.ts";

const LONG = Array.from({ length: 500_000 }, (_, at) => at);

test("appends and replaces lists that are too long to spread into a call", () => {
  const list = [-1];
  pushAll(list, LONG);
  expect([list.length, list[0], list.at(-1)]).toEqual([500_001, -1, 499_999]);
  replaceAll(list, LONG.toReversed());
  expect([list.length, list[0], list.at(-1)]).toEqual([500_000, 499_999, 0]);
});

test("maxOf and minOf agree with Math, including for an empty list", () => {
  expect([maxOf(LONG), minOf(LONG)]).toEqual([499_999, 0]);
  expect([maxOf([]), minOf([])]).toEqual([Math.max(), Math.min()]);
  expect([maxOf([1, 2], 5), minOf([1, 2], -5)]).toEqual([5, -5]);
});
