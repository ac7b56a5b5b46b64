// Two kinds of snapshot units with one tag would be restored as the same kind.
import { expect, test } from "vitest";
import { TAGS } from "../../../../src/state/checkpoint/unit.ts";

test("every kind of snapshot unit has its own tag", () => {
  const tags = Object.values(TAGS);
  expect(tags).toEqual([...new Set(tags)]);
});
