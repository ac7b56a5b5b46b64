import { expect, test } from "vitest";
import { staggered } from "../../suites/durations.ts";

test("a large file starts when the other workers have had as much work as the previous large one", () => {
  const files = [600, 500, 400, 300, 300, 300, 300, 300, 300, 300, 300, 300, 300, 10, 5];
  const isLarge = (seconds: number) => seconds >= 400;
  expect(staggered(files, (seconds) => seconds, isLarge, 3)).toEqual([
    ...[600, 300, 300, 300, 300],
    ...[500, 300, 300, 300, 300],
    ...[400, 300, 300, 10, 5],
  ]);
});

test("too few small files are shared among all large ones", () => {
  const order = staggered([400, 400, 400, 200, 200, 200], Number, (seconds) => seconds >= 400, 3);
  expect(order).toEqual([400, 200, 400, 200, 400, 200]);
});
