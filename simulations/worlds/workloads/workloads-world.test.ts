// Runs the workloads world with fixed seeds. `npm run sim:mutants` shows that its checkers detect bugs.
import { expect, test } from "vitest";
import type { Situation } from "../../checkers/workloads/situations.ts";
import { WORLDS } from "../index.ts";
import { PRESETS, type Preset } from "./features.ts";
import { workloadsSwarm } from "./options.ts";
import { WorkloadsWorld } from "./world.ts";

const RUNS: readonly (readonly [Preset, seed: string, Situation])[] = [
  ["queue", "1", "resources are held"],
  ["preemption", "1", "a task of an SDK framework starts"],
  ["rollouts", "14", "a canary starts"],
  ["failover", "1", "clients leave a silent leader"],
  ["failover", "2", "a busy leader keeps its clients"],
  ["mixed", "1", "a task survives a restore"],
];

/** Any change of the product changes what a seed does, so a run that misses its situation is followed by the next seed. */
const SEEDS_MAX = 10;

test.each(RUNS)(
  "%s passes from seed %s on, until %s",
  async (name, first, situation) => {
    let count = 0;
    for (let seed = Number(first); count === 0 && seed < Number(first) + SEEDS_MAX; seed++) {
      const { failure, situations } = await (await WORLDS[name](String(seed), null, null)).run();
      expect(failure, `npm run sim -- --world ${name} --seed ${seed}`).toBeNull();
      count = situations?.[situation] ?? 0;
    }
    expect(count).toBeGreaterThan(0);
  },
  180_000,
);

test("two runs of a seed are identical", async () => {
  const run = () => new WorkloadsWorld(workloadsSwarm("7", 2_000, PRESETS.services)).run();
  const first = await run();
  expect(first.failure).toBeNull();
  expect(await run()).toEqual(first);
});

test("detects an instance that runs twice", async () => {
  const world = new WorkloadsWorld(workloadsSwarm("twice", 2_000, { ...PRESETS.services, faults: false }));
  for (const { runtime } of world.agents) runtime.bugs.startsTwice = () => true;
  const { failure } = await world.run();
  expect(failure?.message).toBe("an instance runs twice");
});
