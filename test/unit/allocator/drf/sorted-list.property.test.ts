// Compares SortedList with a sorted array.

import { expect, it } from "vitest";
import { SortedList } from "../../../../src/allocator/drf/sorted-list.ts";
import { fc } from "../../../support/seeded.ts";

interface Member {
  readonly id: number;
  key: number;
}

const compare = (a: Member, b: Member): number => a.key - b.key || a.id - b.id;

const members = fc
  .array(fc.nat({ max: 20 }), { maxLength: 400 })
  .map((keys) => keys.map((key, id) => ({ id, key })).sort(compare));
const moves = fc.array(fc.record({ passed: fc.nat({ max: 5 }), by: fc.nat({ max: 30 }) }), {
  maxLength: 300,
});

it("moves the first taken element to its new sorted position", async () => {
  await fc.assert(
    fc.property(members, moves, (list, all) => {
      const sorted = list.map((each) => ({ ...each }));
      const sortedList = new SortedList(list, compare);
      for (const { passed, by } of all) {
        let visited = 0;
        const taken = sortedList.takeFirst((each) => {
          if (visited++ < passed) return null;
          each.key += by;
          return each.id;
        });
        const expected = sorted[passed];
        if (expected !== undefined) expected.key += by;
        expect(taken).toBe(expected?.id ?? null);
        sorted.sort(compare);
        expect([...sortedList]).toEqual(sorted);
      }
    }),
    { numRuns: 60 },
  );
});
