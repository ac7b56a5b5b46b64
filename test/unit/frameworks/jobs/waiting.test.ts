// Waiting for resources fails a run only if its owner has set a deadline.

import { expect, test } from "vitest";
import { renderDefinition } from "../../../../src/frameworks/jobs/api/render.ts";
import { WAITING_RUNS_MAX } from "../../../../src/frameworks/jobs/core/limits.ts";
import { parseChronosJob } from "../../../../src/frameworks/jobs/definitions/chronos.ts";
import { NO_DEADLINE_SECONDS } from "../../../../src/frameworks/jobs/definitions/deadlines.ts";
import { parseJob } from "../../../../src/frameworks/jobs/definitions/parse.ts";
import type { JobDefinition } from "../../../../src/frameworks/jobs/definitions/types.ts";
import type { Result } from "../../../../src/kernel/result.ts";
import { JobsWorld, job, START_MS, schedule } from "./world.ts";

const HOUR = 3_600;
const DAILY = { id: "default", cron: "1 0 * * *" };
const INTERVAL = "R/2026-03-01T00:01:00Z/P1D";

function unwrap(result: Result<JobDefinition, unknown>): JobDefinition {
  if (!result.ok) throw new Error(JSON.stringify(result.error));
  return result.value;
}

/** As a client reads it and writes it back. */
function metronome(run: object, schedules: readonly object[] = []): JobDefinition {
  const definition = unwrap(parseJob({ id: "a", run: { cmd: "true", ...run }, schedules }));
  return unwrap(parseJob(renderDefinition(definition)));
}

const chronos = (fields: object) =>
  unwrap(parseChronosJob({ name: "a", command: "true", schedule: INTERVAL, ...fields }));

function restart(world: JobsWorld): void {
  world.crash();
  world.start();
}

async function resultsAfterWaiting(world: JobsWorld) {
  await world.advance(3 * HOUR);
  world.cluster.addAgent("late", { cpus: 4 });
  await world.advance(120);
  return [...world.runs.values()].map(({ end }) => end?.message ?? end?.outcome);
}

const failedAfter = (seconds: number) => `no task could be launched within ${seconds} s`;

test.each([
  ["no deadline", metronome({}), "succeeded"],
  ["a schedule", metronome({}, [DAILY]), "succeeded"],
  ["a Chronos schedule", chronos({}), "succeeded"],
  ["its own deadline of an hour", metronome({ maxLaunchDelay: HOUR }), failedAfter(HOUR)],
  [
    "its own starting deadline",
    metronome({}, [{ ...DAILY, startingDeadlineSeconds: 900 }]),
    failedAfter(900),
  ],
  ["its own epsilon", chronos({ epsilon: "PT5M" }), failedAfter(300)],
])("a job with %s waits, also after a restart", async (_, definition, result) => {
  const world = new JobsWorld({ agents: 0 });
  void world.jobs?.define(definition, "create");
  await world.advance(1);
  restart(world);
  if (definition.schedules.length === 0) void world.jobs?.start("a");
  await world.advance(100);
  restart(world);
  expect(await resultsAfterWaiting(world)).toEqual([result]);
});

test.each([
  [HOUR, schedule("1 0 * * *"), "succeeded"],
  [HOUR, { ...schedule(""), cron: undefined, interval: INTERVAL, startingDeadlineSeconds: 300 }, "succeeded"],
  [HOUR, schedule("1 0 * * *", { startingDeadlineSeconds: 300 }), failedAfter(300)],
  [2 * HOUR, schedule("1 0 * * *"), failedAfter(2 * HOUR)],
])(
  "a waiting run of an earlier release loses only its default deadlines: %d, %j",
  async (maxLaunchDelay, times, result) => {
    const world = new JobsWorld({ agents: 0 });
    const stored = { ...job("a", { run: { maxLaunchDelay } }), schedules: [times] };
    const [id, launchBy] = ["20260301000000aaaaa", START_MS + (times.startingDeadlineSeconds ?? 0) * 1_000];
    const cause = { kind: "schedule", scheduleId: "default", at: START_MS };
    world.store.set("job/a", JSON.stringify(stored));
    world.store.set(
      `run/${id}`,
      JSON.stringify({ id, jobId: "a", work: stored.run, createdAt: START_MS, launchBy, cause }),
    );
    restart(world);
    expect(await resultsAfterWaiting(world)).toEqual([result]);
  },
);

test("the store has the numbers that an earlier release needs", async () => {
  const world = new JobsWorld({ agents: 0 });
  void world.jobs?.define(metronome({}, [DAILY]), "create");
  await world.advance(100);
  const [stored, run] = ["job/a", `run/${[...world.runs.keys()][0]}`].map((key) =>
    JSON.parse(world.store.get(key) ?? ""),
  );
  expect(stored).toMatchObject({
    run: { maxLaunchDelay: HOUR },
    schedules: [{ startingDeadlineSeconds: 900 }],
  });
  expect(run.launchBy).toBeGreaterThan(2 * START_MS);
});

test("a schedule adds no runs beyond WAITING_RUNS_MAX", async () => {
  const world = new JobsWorld({ agents: 0 });
  void world.jobs?.define(metronome({}, [{ id: "s", cron: "* * * * *" }]), "create");
  await world.advance((WAITING_RUNS_MAX + 10) * 60);
  expect([world.runs.size, world.jobs?.state().waiting.size]).toEqual([WAITING_RUNS_MAX, WAITING_RUNS_MAX]);
});

test("a response has a number for each missing deadline, and sending it back sets none", () => {
  const definition = metronome({}, [DAILY]);
  const response = renderDefinition(definition);
  expect(response).toMatchObject({
    run: { maxLaunchDelay: NO_DEADLINE_SECONDS },
    schedules: [{ startingDeadlineSeconds: NO_DEADLINE_SECONDS }],
  });
  expect(parseJob(JSON.parse(JSON.stringify(response)))).toEqual({ ok: true, value: definition });
});
