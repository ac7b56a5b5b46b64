// The jobs core, in virtual time.
import { describe, expect, it } from "vitest";
import type { Run } from "../../../../src/frameworks/jobs/core/model.ts";
import type { JobDefinition } from "../../../../src/frameworks/jobs/definitions/types.ts";
import {
  JobsWorld,
  job,
  NO_RESTART,
  RESTART_ON_FAILURE,
  START_MS,
  schedule,
  type WorldOptions,
} from "./world.ts";

async function worldWith(
  definitions: readonly JobDefinition[],
  options: WorldOptions = {},
): Promise<JobsWorld> {
  const world = new JobsWorld(options);
  for (const definition of definitions) void world.jobs?.define(definition, "create");
  await world.advance(1);
  return world;
}

function runsOf(world: JobsWorld, jobId: string): readonly Run[] {
  return [...world.runs.values()].filter((run) => run.jobId === jobId);
}

function outcomes(world: JobsWorld, jobId: string) {
  return runsOf(world, jobId).map(({ end }) => end?.outcome);
}

function attempts({ launches }: JobsWorld, jobId: string): number {
  return launches.filter((id) => id === jobId).length;
}

/** In minutes since the start. */
function scheduledAt(world: JobsWorld, jobId: string) {
  return runsOf(world, jobId).map(({ cause }) => cause.kind === "schedule" && (cause.at - START_MS) / 60_000);
}

describe("a run", () => {
  it("runs each task once, within its parallelism limit, and finishes with the last task", async () => {
    const behave = () => ({ seconds: 5 });
    const world = await worldWith([job("a", { run: { instances: 20, parallel: 2 } })], { behave });
    void world.jobs?.start("a");
    await world.advance(4);
    expect(world.started.size).toBe(2);
    await world.advance(100);
    expect([...world.started.values()]).toEqual(Array(20).fill(1));
    expect(outcomes(world, "a")).toEqual(["succeeded"]);
  });

  it("uses offers for its role, which the framework subscribes to, also after a crash", async () => {
    const instances = 6;
    const world = await worldWith([
      job("a", { run: { instances, role: "eng" } }),
      job("b", { run: { instances } }),
    ]);
    void world.jobs?.start("a");
    void world.jobs?.start("b");
    await world.advance(0.5);
    world.crash();
    world.start();
    await world.advance(60);
    const used = [...world.tasks.values()].map(({ request, role }) => `${request.jobId} ${role}`);
    expect(new Set(used)).toEqual(new Set(["a eng", "b *"]));
    expect([...outcomes(world, "a"), ...outcomes(world, "b")]).toEqual(["succeeded", "succeeded"]);
  });

  it("retries a failed task with backoff, up to the retry limit", async () => {
    const restart = { ...RESTART_ON_FAILURE, retries: 2, backoffSeconds: 10 };
    const behave = () => ({ seconds: 0, fails: true });
    const world = await worldWith([job("a", { run: { restart } }), job("b")], { behave });
    void world.jobs?.start("a");
    void world.jobs?.start("b");
    await world.advance(25);
    expect([attempts(world, "a"), attempts(world, "b")]).toEqual([2, 1]);
    await world.advance(25);
    expect([attempts(world, "a"), attempts(world, "b")]).toEqual([3, 1]);
    expect(outcomes(world, "a")).toEqual(["failed"]);
    expect(outcomes(world, "b")).toEqual(["failed"]);
  });

  it("fails if no task is launched before the deadline", async () => {
    const world = await worldWith([job("a", { run: { cpus: 64, maxLaunchDelay: 60 } })]);
    void world.jobs?.start("a");
    await world.advance(59);
    expect(outcomes(world, "a")).toEqual([undefined]);
    await world.advance(2);
    expect(runsOf(world, "a")[0]?.end?.message).toBe("no task could be launched within 60 s");
  });

  it("is launched before runs with a lower priority", async () => {
    const definitions = [
      job("low"),
      job("high", { run: { priority: 5 } }),
      job("long", { run: { instances: 4 } }),
    ];
    const behave = () => ({ seconds: 5 });
    const world = await worldWith(definitions, { agents: 1, behave });
    void world.jobs?.start("long");
    await world.advance(3);
    for (const id of ["low", "low", "low", "low", "high"]) void world.jobs?.start(id);
    await world.advance(20);
    expect(world.launches.slice(4)).toEqual(["high", "low", "low", "low", "low"]);
  });

  it("kills its tasks when stopped", async () => {
    const world = await worldWith([job("a")], { behave: () => ({ seconds: 1_000 }) });
    const started = world.jobs?.start("a");
    await world.advance(3);
    const run = await started;
    if (run?.ok) void world.jobs?.stopRun("a", run.value.id);
    await world.advance(3);
    expect([...world.tasks.values()].map(({ state }) => state)).toEqual(["TASK_KILLED"]);
    expect(outcomes(world, "a")).toEqual(["stopped"]);
  });

  it("is relaunched elsewhere when its agent is lost, unless the restart policy is NEVER", async () => {
    const jobs = [
      job("again", { run: { restart: RESTART_ON_FAILURE } }),
      job("once", { run: { restart: NO_RESTART } }),
    ];
    const world = await worldWith(jobs, { agents: 2, behave: () => ({ seconds: 30 }) });
    void world.jobs?.start("again");
    void world.jobs?.start("once");
    await world.advance(5);
    world.destroyAgent("a0");
    world.destroyAgent("a1");
    await world.advance(60);
    expect(outcomes(world, "again")).toEqual(["succeeded"]);
    expect(outcomes(world, "once")).toEqual(["failed"]);
    expect([attempts(world, "again"), attempts(world, "once")]).toEqual([2, 1]);
  });
});

describe("dependencies", () => {
  it("trigger a job whenever all of them have succeeded since its last run", async () => {
    const c = job("c", { dependencies: [{ id: "a" }, { id: "b" }] });
    const world = await worldWith([job("a"), job("b"), c]);
    const startAndWait = async (id: string) => {
      void world.jobs?.start(id);
      await world.advance(5);
      return runsOf(world, "c").length;
    };
    expect([await startAndWait("a"), await startAndWait("a"), await startAndWait("b")]).toEqual([0, 0, 1]);
    expect([await startAndWait("b"), await startAndWait("a")]).toEqual([1, 2]);
  });

  it("must exist and must not form a cycle", async () => {
    const world = await worldWith([job("a"), job("b", { dependencies: [{ id: "a" }] })]);
    const define = (definition: JobDefinition) => world.jobs?.define(definition, "upsert");
    const results = Promise.all([
      define(job("a", { dependencies: [{ id: "b" }] })),
      define(job("c", { dependencies: [{ id: "x" }] })),
      world.jobs?.remove("a"),
    ]);
    await world.advance(1);
    expect((await results).map((result) => result?.ok === false && result.error.kind)).toEqual([
      "cycle",
      "unknown-dependencies",
      "has-dependents",
    ]);
  });
});

describe("a schedule", () => {
  it("creates one run per occurrence", async () => {
    const world = await worldWith([job("a", { schedules: [schedule("*/10 * * * *")] })]);
    await world.advance(3_600);
    expect(scheduledAt(world, "a")).toEqual([10, 20, 30, 40, 50, 60]);
  });

  it.each([
    ["LATEST", 900, [10, 50, 60]],
    ["LATEST", 60, [10, 60]],
    ["ALL", 3_600, [10, 20, 30, 40, 50, 60]],
  ] as const)(
    "catches up on missed runs: %s within %i s",
    async (missedRuns, startingDeadlineSeconds, expected) => {
      const missed = schedule("*/10 * * * *", { missedRuns, startingDeadlineSeconds });
      const world = await worldWith([job("a", { schedules: [missed] })]);
      await world.advance(11 * 60);
      world.crash();
      await world.advance(42 * 60);
      world.start();
      await world.advance(9 * 60);
      expect(scheduledAt(world, "a")).toEqual(expected);
    },
  );

  it.each([
    ["ALLOW", 6, [undefined, undefined, undefined, undefined, undefined, undefined]],
    ["FORBID", 1, [undefined]],
    ["REPLACE", 6, ["stopped", "stopped", "stopped", "stopped", "stopped", undefined]],
  ] as const)(
    "applies the concurrency policy %s to overlapping runs",
    async (concurrencyPolicy, count, expected) => {
      const world = await worldWith(
        [job("a", { schedules: [schedule("* * * * *", { concurrencyPolicy })] })],
        {
          behave: () => ({ seconds: 10_000 }),
        },
      );
      await world.advance(6 * 60 + 5);
      expect(runsOf(world, "a")).toHaveLength(count);
      expect(outcomes(world, "a")).toEqual(expected);
    },
  );

  it("repeats no occurrence when the clock is set back, and resumes after a clock that was far ahead", async () => {
    const world = await worldWith([job("a", { schedules: [schedule("*/10 * * * *")] })]);
    await world.advance(21 * 60);
    world.wallOffsetMs -= 15 * 60_000;
    await world.advance(30 * 60);
    expect(scheduledAt(world, "a")).toEqual([10, 20, 30]);
    world.wallOffsetMs += 1_000 * 86_400_000;
    await world.advance(60);
    world.wallOffsetMs -= 1_000 * 86_400_000;
    await world.advance(10 * 60);
    expect(scheduledAt(world, "a").slice(-1)).toEqual([40]);
  });
});
