// The network's feed shares the event loop with the leader's other work.
import { expect, it, onTestFinished, vi } from "vitest";
import { runInSlices } from "../../../../src/host/network/slices.ts";

it.each([
  [0, 4],
  [50, 50],
  [5_000, 200],
])("after %i ms of other work, a slice takes %i ms", async (otherMs, sliceMs) => {
  let [now, steps] = [0, 0];
  const slices: number[] = [];
  const spy = vi.spyOn(performance, "now").mockImplementation(() => now);
  onTestFinished(() => spy.mockRestore());
  function otherWork(): void {
    slices.push(steps);
    [now, steps] = [now + otherMs, 0];
  }
  function* work(): Generator<number> {
    while (slices.length < 3) {
      if (steps++ === 0) setImmediate(otherWork);
      yield now++;
    }
  }
  await runInSlices(work(), () => false);
  expect(slices).toEqual([4, sliceMs, sliceMs]);
});
