// `npm run sim -- --world years` runs other seeds.
// Guards: nothing beyond simulations/worlds/years/years-world.test.ts.
import { expect, test } from "vitest";
import { YEAR_DAYS } from "./calendar.ts";
import { YEARS_TICKS, YearsWorld } from "./world.ts";

test("a cluster runs for three years without cleanup", { timeout: 900_000 }, async () => {
  const { failure, counts } = await new YearsWorld({ seed: "1", ticks: YEARS_TICKS }).run();
  expect(failure).toBeNull();
  expect(counts.day).toBeGreaterThan(3 * YEAR_DAYS);
});
