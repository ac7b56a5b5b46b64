// An overlay map behaves like a modified copy of its base.

import { expect, test } from "vitest";
import {
  changedKeys,
  OverlayMap,
} from "../../../../../src/frameworks/services/definitions/edits/overlay-map.ts";
import { fc } from "../../../../support/seeded.ts";

const key = fc.integer({ min: 0, max: 40 });
const operation = fc.record({ key, value: fc.option(fc.integer(), { nil: undefined }), isNew: fc.boolean() });

test("matches a Map under any sequence of writes, including nested overlays", async () => {
  await fc.assert(
    fc.property(fc.array(operation), (operations) => {
      const plain = new Map([
        [1, 1],
        [2, 2],
        [30, 3],
      ]);
      let overlay = new OverlayMap(new Map(plain));
      for (const { isNew, key, value } of operations) {
        if (isNew) overlay = new OverlayMap(overlay);
        if (value === undefined) plain.delete(key);
        else plain.set(key, value);
        if (value === undefined) overlay.delete(key);
        else overlay.set(key, value);
        expect([overlay.get(key), overlay.has(key), overlay.size]).toEqual([
          value,
          value !== undefined,
          plain.size,
        ]);
      }
      expect(new Map(overlay)).toEqual(plain);
    }),
  );
});

test("lists only the changed keys relative to its base", () => {
  const old = new Map([
    ["a", 1],
    ["b", 2],
  ]);
  const next = new OverlayMap(old);
  next.set("a", 3);
  next.delete("b");
  next.set("c", 4);
  expect([...changedKeys(old, next)]).toEqual(["a", "b", "c"]);
  expect(
    [
      ...changedKeys(
        old,
        new Map([
          ["b", 2],
          ["d", 5],
        ]),
      ),
    ].sort(),
  ).toEqual(["a", "d"]);
  expect([...changedKeys(old, old)]).toEqual([]);
});
