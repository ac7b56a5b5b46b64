// Runs a few seeds of the budgets world.
import { expect, test } from "vitest";
import { BUDGETS_TICKS, BudgetsWorld } from "./world.ts";

test.each(["2", "4"])("seed %s passes", async (seed) => {
  const { failure, counts } = await new BudgetsWorld({ seed, ticks: BUDGETS_TICKS }).run();
  expect(failure, `npm run sim -- --world budgets --seed ${seed}`).toBeNull();
  expect(counts.stops).toBeGreaterThan(2);
  expect(counts.waits).toBeGreaterThan(0);
});
