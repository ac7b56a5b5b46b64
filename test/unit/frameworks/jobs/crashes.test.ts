// With random process and agent crashes and lost calls, no run is lost or duplicated.
import { expect, it } from "vitest";
import { between, chance, seededRandom } from "../../../../src/kernel/random.ts";
import { someOf } from "../../../support/thorough.ts";
import { JobsWorld, job, RESTART_ON_FAILURE, START_MS, schedule } from "./world.ts";

const MINUTES = 30;
const SEEDS = someOf(8);

it.each(Array.from({ length: SEEDS }, (_, seed) => seed))("seed %i", async (seed) => {
  const random = seededRandom(`deaths ${seed}`);
  const behave = () => ({ seconds: between(random, 0, 20), fails: chance(random, 0.1) });
  const world = new JobsWorld({ seed, behave, agents: 4, lossRate: 0.05 });
  const everyMinute = schedule("* * * * *", { missedRuns: "ALL", startingDeadlineSeconds: 86_400 });
  void world.jobs?.define(
    job("a", { schedules: [everyMinute], run: { restart: RESTART_ON_FAILURE, instances: 3 } }),
    "create",
  );
  void world.jobs?.define(
    job("b", { dependencies: [{ id: "a" }], run: { restart: RESTART_ON_FAILURE } }),
    "create",
  );
  void world.jobs?.define(job("once", { schedules: [schedule("*/5 * * * *")] }), "create");
  await world.advance(5);
  while (world.nowMs() < START_MS + MINUTES * 60_000) {
    await world.advance(between(random, 1, 40) + random.uint32() / 2 ** 32);
    if (chance(random, 0.2)) world.partitionAgent(`a${between(random, 0, 3)}`, between(random, 1, 200));
    if (chance(random, 0.1)) world.destroyAgent(`a${between(random, 0, 3)}`);
    if (chance(random, 0.3)) continue;
    world.crash();
    await world.advance(between(random, 0, 90));
    world.start();
  }
  void world.jobs?.remove("once", { stopRuns: true });
  void world.jobs?.define(job("a", { run: { restart: RESTART_ON_FAILURE, instances: 3 } }), "replace");
  await world.advance(900);

  const runs = [...world.runs.values()];
  expect(runs.filter(({ end }) => end === undefined)).toEqual([]);
  const times = runs.flatMap(({ jobId, cause }) =>
    jobId === "a" && cause.kind === "schedule" ? cause.at : [],
  );
  const minutes = times.map((at) => (at - START_MS) / 60_000);
  expect(minutes).toEqual(Array.from(minutes, (_, at) => at + 1));
  expect(minutes.length).toBeGreaterThanOrEqual(MINUTES - 2);
  const succeeded = runs.filter(({ jobId, end }) => jobId === "a" && end?.outcome === "succeeded");
  expect(succeeded).toHaveLength(times.length);
  expect(runs.filter(({ jobId }) => jobId === "b")).toHaveLength(succeeded.length);
  expect(world.duplicates).toEqual([]);
  const once = runs
    .filter(({ jobId }) => jobId === "once")
    .map(({ id }) => world.started.get(`${id}/0`) ?? 0);
  expect(Math.max(...once)).toBeLessThanOrEqual(1);
});
