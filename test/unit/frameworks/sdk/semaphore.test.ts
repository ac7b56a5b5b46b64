import { setImmediate as tick } from "node:timers/promises";
import { expect, test } from "vitest";
import { Semaphore } from "../../../../src/frameworks/sdk/semaphore.ts";

test("limits concurrency, serves waiters in order, and releases the permit after a failure", async () => {
  const semaphore = new Semaphore(2);
  const begun: number[] = [];
  const ends: (() => void)[] = [];
  const all = [0, 1, 2, 3, 4].map((number) =>
    semaphore.run(async () => {
      begun.push(number);
      await new Promise<void>((resolve) => ends.push(resolve));
      if (number === 0) throw new Error("zero");
      return number;
    }),
  );
  const settled = Promise.allSettled(all);
  await tick();
  expect(begun).toEqual([0, 1]);
  ends[0]?.();
  await tick();
  expect(begun).toEqual([0, 1, 2]);
  for (let index = 1; index < 5; index++) {
    ends[index]?.();
    await tick();
  }
  expect(begun).toEqual([0, 1, 2, 3, 4]);
  expect((await settled).map((one) => (one.status === "fulfilled" ? one.value : "failed"))).toEqual([
    "failed",
    1,
    2,
    3,
    4,
  ]);
  expect(await semaphore.run(() => Promise.resolve("free again"))).toBe("free again");
});
