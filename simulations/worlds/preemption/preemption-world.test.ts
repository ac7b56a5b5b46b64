// Runs the preemption world with fixed seeds. `npm run sim:mutants` shows that its checkers detect bugs.
import { expect, test } from "vitest";
import { preemptionSwarm } from "./options.ts";
import { PreemptionWorld } from "./world.ts";

const TICKS = 2_000;

test.each(["3"])("seed %s preempts tasks across leader changes and passes", async (seed) => {
  const { failure, counts } = await new PreemptionWorld(preemptionSwarm(seed, TICKS)).run();
  expect(failure, `npm run sim -- --world preemption --seed ${seed} --ticks ${TICKS}`).toBeNull();
  expect(counts.instances).toBeGreaterThan(0);
  expect(counts.notified).toBeGreaterThan(0);
  expect(counts.terms).toBeGreaterThan(1);
});
