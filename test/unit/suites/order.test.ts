import { expect, test } from "vitest";
import { staggered } from "../../suites/durations.ts";

test("a long file starts when the other workers have had as much work as the previous long one", () => {
  const files = [600, 500, 400, 300, 300, 300, 300, 300, 300, 300, 100, 10, 5];
  expect(staggered(files, (seconds) => seconds, 3)).toEqual([
    ...[600, 300, 300, 300, 300],
    ...[500, 300, 300, 300, 100],
    ...[400, 10, 5],
  ]);
});
