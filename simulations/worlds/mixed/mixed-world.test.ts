// Runs the mixed world with a fixed seed. `npm run sim:mutants` shows that its checkers detect bugs.
import { expect, test } from "vitest";
import { mixedSwarm } from "./options.ts";
import { MixedWorld } from "./world.ts";

const [SEED, TICKS] = ["3", 1_000];

test("the frameworks' tasks survive a restore on masters whose clocks are behind", async () => {
  const options = {
    ...mixedSwarm(SEED, TICKS),
    restore: { backupAt: 300, at: 900 },
    restoredClockMs: -3_600_000,
  };
  const { failure, counts } = await new MixedWorld(options).run();
  expect(failure).toBeNull();
  expect(counts.restores).toBe(1);
  expect(counts.survivors).toBeGreaterThan(0);
});
