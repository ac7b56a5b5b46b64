// The first weeks of the years world. three-years.test.ts has the whole run.
import { expect, test } from "vitest";
import { DAY_TICKS } from "./calendar.ts";
import { YearsWorld } from "./world.ts";

const run = (days: number) => new YearsWorld({ seed: "1", ticks: days * DAY_TICKS }).run();

test("a cluster needs no cleanup after a crowded store and long absences", async () => {
  const { failure, situations } = await run(45);
  expect(failure).toBeNull();
  expect(situations).toMatchObject({
    "a machine with volumes returns": 1,
    "the services process returns": 1,
    "a namespace is deleted": expect.any(Number),
  });
});

test("the same seed gives the same run", async () => {
  expect((await run(1)).hash).toBe((await run(1)).hash);
});
