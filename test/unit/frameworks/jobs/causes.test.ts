// Jobs record the runs and retries that they do not start, and why they kill a task.
import { expect, test } from "vitest";
import { MISSED_RUNS_COUNTED_MAX } from "../../../../src/frameworks/jobs/core/limits.ts";
import type { JobDefinition } from "../../../../src/frameworks/jobs/definitions/types.ts";
import { describeSkips, SKIP_RETENTION_MS } from "../../../../src/kernel/declarations/skips.ts";
import { JobsWorld, job, RESTART_ON_FAILURE, START_MS, schedule, type TaskBehavior } from "./world.ts";

async function worldWith(behave: TaskBehavior, ...jobs: readonly JobDefinition[]): Promise<JobsWorld> {
  const world = new JobsWorld({ behave });
  for (const each of jobs) void world.jobs?.define(each, "create");
  await world.advance(1);
  return world;
}

const skipsOf = (world: JobsWorld, id = "a") => world.jobs?.state().jobs.get(id)?.progress.skips;
const everyMinute = (fields: Parameters<typeof schedule>[1]) =>
  job("a", { schedules: [schedule("* * * * *", fields)] });
const slow = () => ({ seconds: 90 });

test("with FORBID, each of 11 times is either run or recorded, across failovers", async () => {
  const world = await worldWith(slow, everyMinute({ concurrencyPolicy: "FORBID" }));
  for (let minute = 0; minute < 11; minute++) {
    await world.advance(60);
    world.crash();
    world.start();
  }
  const textsAt = (ms: number) => describeSkips(skipsOf(world), ms, "It").map(({ text }) => text);
  expect(world.runs.size).toBe(6);
  expect(textsAt(world.nowMs())).toEqual([
    "It skipped a run because another was still active (concurrencyPolicy FORBID): 5 times since " +
      `2026-03-01T00:02:00Z, last at 2026-03-01T00:10:00Z (active run ${[...world.runs.keys()][4]})`,
  ]);
  expect(textsAt(world.nowMs() + SKIP_RETENTION_MS)).toEqual([]);
});

test.each([
  [20, { count: 5 }],
  [1_000, { count: MISSED_RUNS_COUNTED_MAX, hasMore: true }],
])("the runs that an outage of %i minutes has missed are counted", async (minutes, expired) => {
  const world = await worldWith(slow, everyMinute({}));
  world.crash();
  await world.advance(minutes * 60);
  world.start();
  await world.advance(5);
  expect(world.runs.size).toBe(1);
  expect(skipsOf(world)).toMatchObject([
    { reason: "later-run-due", count: 14 },
    {
      reason: "deadline-missed",
      ...expired,
      firstAt: START_MS + 60_000,
      lastAt: START_MS + (minutes - 15) * 60_000,
    },
  ]);
});

test("a run that a full store keeps from overlapping is recorded", async () => {
  const world = await worldWith(slow, everyMinute({}));
  world.isStoreFull = true;
  await world.advance(125);
  expect(skipsOf(world)).toMatchObject([{ reason: "store-full", count: 1 }]);
});

test.each([
  [{ retries: 1 }, "retries-exhausted"],
  [{ activeDeadlineSeconds: 5 }, "retry-deadline"],
])("a job that gives up with %j records it, and so does its dependent", async (limit, reason) => {
  const parent = job("a", { run: { restart: { ...RESTART_ON_FAILURE, ...limit } } });
  const world = await worldWith(
    () => ({ seconds: 1, fails: true }),
    parent,
    job("b", { dependencies: [{ id: "a" }] }),
  );
  void world.jobs?.start("a");
  await world.advance(30);
  expect(skipsOf(world)).toMatchObject([{ reason, count: 1 }]);
  expect(skipsOf(world, "b")).toMatchObject([{ reason: "dependency-failed", about: "a" }]);
});

test("a kill names the newer run, or the deletion of the job", async () => {
  const world = await worldWith(slow, everyMinute({ concurrencyPolicy: "REPLACE" }));
  await world.advance(130);
  void world.jobs?.remove("a", { stopRuns: true });
  await world.advance(5);
  expect(world.cluster.killCauses()).toEqual(["newer-run", "deleted"]);
});
