// `npm run sim -- --world backups --runs 500` runs more seeds.
import { expect, test } from "vitest";
import { BACKUPS_TICKS, backupsSwarm } from "./options.ts";
import { BackupsWorld } from "./world.ts";

const run = (seed: number) => new BackupsWorld(backupsSwarm(`${seed}`, BACKUPS_TICKS)).run();

test.each([1, 2, 3, 4, 5, 6])("backups survive faults: seed %i", async (seed) => {
  const { failure, counts } = await run(seed);
  expect(failure).toBeNull();
  expect(counts.snapshots).toBeGreaterThan(0);
});

test("the same seed gives the same run", async () => {
  expect((await run(1)).hash).toBe((await run(1)).hash);
});
