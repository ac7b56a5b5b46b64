import { expect, it } from "vitest";
import { heapPop, heapPush } from "../../../src/kernel/heap.ts";
import { fc } from "../../support/seeded.ts";

const isLess = (a: number, b: number): boolean => a < b;

it("pops items in order under interleaved pushes and pops", async () => {
  const actions = fc.array(fc.option(fc.integer({ min: 0, max: 50 }), { nil: null }), { maxLength: 200 });
  await fc.assert(
    fc.property(actions, (list) => {
      const heap: number[] = [];
      const sorted: number[] = [];
      for (const value of list) {
        if (value === null) expect(heapPop(heap, isLess)).toBe(sorted.shift());
        else {
          heapPush(heap, value, isLess);
          sorted.push(value);
          sorted.sort((a, b) => a - b);
        }
        expect(heap[0]).toBe(sorted[0]);
      }
    }),
  );
});
