// A rolling update stays within its bounds at all times, even if the process crashes during it.
import { expect, test } from "vitest";
import { below, chance, seededRandom } from "../../../../../src/kernel/random.ts";
import { app } from "../placement/samples.ts";
import { World } from "./world.ts";

interface Case {
  readonly instances: number;
  readonly minimumHealthCapacity: number;
  readonly maximumOverCapacity: number;
  /** Minimum and maximum number of running instances. */
  readonly min: number;
  readonly max: number;
}

const CASES: readonly Case[] = [
  { instances: 4, minimumHealthCapacity: 1, maximumOverCapacity: 1, min: 4, max: 8 },
  { instances: 4, minimumHealthCapacity: 0.5, maximumOverCapacity: 0, min: 2, max: 4 },
  { instances: 4, minimumHealthCapacity: 0.75, maximumOverCapacity: 0.25, min: 3, max: 5 },
  // These bounds allow no progress, so one extra instance may run.
  { instances: 3, minimumHealthCapacity: 1, maximumOverCapacity: 0, min: 3, max: 4 },
  { instances: 2, minimumHealthCapacity: 0, maximumOverCapacity: 0, min: 0, max: 2 },
];

test.each(CASES)(
  "$instances instances, minimumHealthCapacity $minimumHealthCapacity, maximumOverCapacity $maximumOverCapacity",
  async (bounds) => {
    for (const seed of [1, 2, 3, 4, 5]) await upgrade(bounds, seed);
  },
);

// Marathon rounds the minimum up and the maximum down. New instances never become healthy here, so the update stops
// exactly at both bounds.
test.each([
  // instances, minimumHealthCapacity, maximumOverCapacity, old instances left, all instances
  [3, 0.5, 0, 2, 3],
  [5, 0.25, 0, 2, 5],
  [1, 0.01, 1, 1, 2],
  [3, 1, 0.5, 3, 4],
  [4, 0.5, 0.2, 2, 4],
  [5, 0.7, 0.35, 4, 6],
  // 25 × 0.28 is slightly above 7 in floating point, and 25 × 1.16 slightly below 29.
  [25, 0.28, 0.16, 7, 29],
  // Rounding makes the bounds equal, so one extra instance may run.
  [3, 0.9, 0.1, 3, 4],
  [2, 0, 0, 0, 2],
])(
  "%i instances with minimumHealthCapacity %f and maximumOverCapacity %f: %i stay, %i run in all",
  async (instances, minimumHealthCapacity, maximumOverCapacity, old, all) => {
    const world = new World();
    const base = { id: "/web", instances, upgradeStrategy: { minimumHealthCapacity, maximumOverCapacity } };
    await world.change({ "/web": app({ ...base, cmd: "old" }) });
    await world.settle();
    await world.change({ "/web": app({ ...base, cmd: "new", healthChecks: [{ protocol: "HTTP" }] }) });
    await world.clock.advance(5_000);
    const commands = world.tasksOf("/web").map(({ info }) => info.command?.value);
    expect([commands.filter((each) => each === "old").length, commands.length]).toEqual([old, all]);
  },
);

async function upgrade({ min, max, instances, ...upgradeStrategy }: Case, seed: number): Promise<void> {
  const random = seededRandom(seed);
  const world = new World({ seed });
  world.writeMs = () => 1 + below(random, 20);
  world.cluster.delayMs = () => 1 + below(random, 100);
  await world.change({ "/web": app({ id: "/web", instances, upgradeStrategy }) });
  await world.settle();
  await world.change({ "/web": app({ id: "/web", instances, upgradeStrategy, cmd: "new" }) });
  do {
    if (!world.isUp) world.start();
    else if (chance(random, 0.02)) world.kill();
    await world.clock.advance(1 + below(random, 30));
    const tasks = world.tasksOf("/web");
    expect(tasks.length).toBeLessThanOrEqual(max);
    expect(tasks.filter(({ state }) => state === "TASK_RUNNING").length).toBeGreaterThanOrEqual(min);
  } while (!world.isUp || world.services.state().deployments.size > 0);
  expect(world.tasksOf("/web").map(({ info }) => info.command?.value)).toEqual(Array(instances).fill("new"));
}

const PLACEMENTS = [{ instances: 2 }, { labels: { TEPUI_EVERY_AGENT: "true" } }];

test.each(PLACEMENTS)(
  "a version that crashes immediately replaces no running instance: %o",
  async (placement) => {
    const world = new World({ agents: 2 });
    await world.change({ "/web": app({ id: "/web", ...placement, cmd: "old" }) });
    await world.settle();
    await world.clock.advance(10_000);
    world.behave = () => ["TASK_STARTING", "TASK_RUNNING", "TASK_FAILED"];
    await world.change({ "/web": app({ id: "/web", ...placement, cmd: "new" }) });
    const launched = world.cluster.tasks.size;
    await world.clock.advance(60_000);
    expect(world.cluster.tasks.size).toBeGreaterThan(launched + 2);
    const running = world.tasksOf("/web").filter(({ state }) => state === "TASK_RUNNING");
    expect(running.map(({ info }) => info.command?.value)).toEqual(["old", "old"]);
  },
);
