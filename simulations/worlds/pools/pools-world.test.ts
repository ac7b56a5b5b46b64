// Runs a seed of the pools world.
import { expect, test } from "vitest";
import { POOLS_TICKS, PoolsWorld } from "./world.ts";

test.each(["1"])("seed %s passes", async (seed) => {
  const { failure, counts } = await new PoolsWorld({ seed, ticks: POOLS_TICKS }).run();
  expect(failure, `npm run sim -- --world pools --seed ${seed}`).toBeNull();
  expect(counts.deletions).toBeGreaterThan(2);
  expect(counts.lostMachines).toBeGreaterThan(0);
  expect(counts.cloudFailures).toBeGreaterThan(2);
});
