// Runs the services world: fixed seeds converge, runs are deterministic, and the checker detects a duplicate instance.
import { expect, test } from "vitest";
import { seededRandom } from "../../../src/kernel/random.ts";
import { Trace } from "../../../src/testkit/virtual/trace.ts";
import type { RunResult } from "../cluster/world.ts";
import { servicesSwarm } from "./options.ts";
import { User } from "./user.ts";
import { ServicesWorld } from "./world.ts";

/**
 * Seeds in which masters, agents and services processes fail during upgrades. In seed 10, the leader's disk fails during
 * a membership change.
 */
const FIXED_SEEDS = ["10", "202", "247", "251"];
const TICKS = 2_000;

function explain(seed: string, { failure, tick }: RunResult): string {
  const rerun = `npm run sim -- --world services --seed ${seed} --ticks ${TICKS}`;
  return `${failure?.message} ${JSON.stringify(failure?.details)}, tick ${tick}\n${rerun}`;
}

test.each(FIXED_SEEDS)("seed %s passes", async (seed) => {
  const result = await new ServicesWorld(servicesSwarm(seed, TICKS)).run();
  expect(result.failure, explain(seed, result)).toBeNull();
  expect(result.counts.launched).toBeGreaterThan(0);
});

test("two runs of a seed are identical", async () => {
  const run = (): Promise<RunResult> => new ServicesWorld(servicesSwarm("7", 1_000)).run();
  expect(await run()).toEqual(await run());
});

test("detects an instance that runs twice", async () => {
  const world = new ServicesWorld({ ...servicesSwarm("twice", TICKS), faultEveryMs: {} });
  for (const { runtime } of world.agents) runtime.bugs.startsTwice = () => true;
  const { failure } = await world.run();
  expect(failure?.message).toBe("an instance runs twice");
});

test("fails if a definition is refused", async () => {
  const world = new ServicesWorld({ ...servicesSwarm("refused", TICKS), faultEveryMs: {} });
  const { loop, machines } = world;
  const overrides = { role: "other" };
  new User({ loop, machines, overrides, trace: new Trace(null), random: seededRandom("refused") }).start();
  const { failure } = await world.run();
  expect(failure?.message).toBe("a definition was refused");
});
