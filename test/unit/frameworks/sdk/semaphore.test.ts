import { setImmediate as tick } from "node:timers/promises";
import { expect, test } from "vitest";
import { Semaphore } from "../../../../src/kernel/concurrency/semaphore.ts";

test("limits concurrency, serves waiters in order, and releases the permit after a failure", async () => {
  const semaphore = new Semaphore(2);
  const started: number[] = [];
  const finishers: (() => void)[] = [];
  const all = [0, 1, 2, 3, 4].map((number) =>
    semaphore.run(async () => {
      started.push(number);
      await new Promise<void>((resolve) => finishers.push(resolve));
      if (number === 0) throw new Error("zero");
      return number;
    }),
  );
  const settled = Promise.allSettled(all);
  await tick();
  expect(started).toEqual([0, 1]);
  finishers[0]?.();
  await tick();
  expect(started).toEqual([0, 1, 2]);
  for (let index = 1; index < 5; index++) {
    finishers[index]?.();
    await tick();
  }
  expect(started).toEqual([0, 1, 2, 3, 4]);
  expect((await settled).map((result) => (result.status === "fulfilled" ? result.value : "failed"))).toEqual([
    "failed",
    1,
    2,
    3,
    4,
  ]);
  expect(await semaphore.run(() => Promise.resolve("free again"))).toBe("free again");
});
