// One-off submissions, dependencies on runs, and changes to active runs.
import { beforeEach, expect, test, vi } from "vitest";
import {
  FINISHED_SUBMISSION_MS_MAX,
  FINISHED_SUBMISSIONS_MAX,
  RESULT_MS_MIN,
} from "../../../../src/frameworks/jobs/core/limits.ts";
import type { Run } from "../../../../src/frameworks/jobs/core/model.ts";
import type { JobRejection } from "../../../../src/frameworks/jobs/core/ports.ts";
import { parseStoreEntry } from "../../../../src/frameworks/jobs/core/store-entries.ts";
import type { RunUpdate, Submission } from "../../../../src/frameworks/jobs/definitions/run-requests.ts";
import type { RunSpec } from "../../../../src/frameworks/jobs/definitions/types.ts";
import { assertDefined } from "../../../../src/kernel/assert.ts";
import type { Result } from "../../../../src/kernel/result.ts";
import { JobRequestReader } from "../../../../src/whatif/recording/job-requests.ts";
import { JobsWorld, job, schedule } from "./world.ts";

let world: JobsWorld;
beforeEach(() => {
  world = new JobsWorld({
    agents: 1,
    behave: ({ jobId, attempt }) => ({ seconds: 10, fails: jobId === "flaky" && attempt === 1 }),
  });
});

const jobs = () => assertDefined(world.jobs, "the jobs");
const current = ({ id }: Run) => jobs().state().runs.get(id)?.run;

/** @throws Error with the reason of a rejection */
async function as<Value>(principal: string, act: () => Promise<Result<Value, JobRejection>>): Promise<Value> {
  const pending = jobs().onBehalfOf({ principal, action: "changed", about: [] }, act);
  await world.advance(1);
  const result = await pending;
  if (!result.ok) throw new Error(JSON.stringify(result.error));
  return result.value;
}

function submission(name: string, fields: Partial<Submission> = {}, run: Partial<RunSpec> = {}): Submission {
  return { definition: job(name, { run }), after: [], held: false, ...fields };
}

const submit = (...args: Parameters<typeof submission>) =>
  as("kim", () => jobs().submit(submission(...args)));
const update = (run: Run, changes: RunUpdate) => as("lee", () => jobs().update(run, changes));

function restart(): void {
  world.crash();
  world.start();
}

test("a submission leaves no definition, and does not affect a job of the same name", async () => {
  const first = await submit("a5");
  expect([...world.store.keys()].filter((key) => /^(job|progress)/.test(key))).toEqual([]);
  await as("lee", () => jobs().define(job("a5"), "create"));
  await as("lee", () => jobs().define(job("next", { dependencies: [{ id: "a5" }] }), "create"));
  restart();
  await world.advance(30);
  expect(current(first)).toMatchObject({ createdBy: "kim", end: { outcome: "succeeded" } });
  expect([world.launches, jobs().state().jobs.get("a5")?.progress.successCount]).toEqual([["a5"], 0]);

  const second = await submit("a5");
  for (const id of ["next", "a5"]) await as("lee", () => jobs().remove(id, { stopRuns: true }));
  await world.advance(30);
  expect(current(second)?.end?.outcome).toBe("succeeded");
  await as("lee", () => jobs().remove("a5"));
  expect([...world.store.keys()]).toEqual(["framework"]);
});

test("the demand of scheduled, dependent and submitted runs names their owners", async () => {
  const run = { cpus: 99 };
  await as("lee", () => jobs().define(job("cron", { run, schedules: [schedule("* * * * *")] }), "create"));
  await as("sam", () => jobs().define(job("next", { run, dependencies: [{ id: "cron" }] }), "create"));
  await as("kim", () => jobs().markSucceeded("cron"));
  await submit("once", {}, run);
  await world.advance(60);
  expect(
    jobs()
      .demand()
      .map(({ name, owner }) => `${name} ${owner}`),
  ).toEqual(["next sam", "once kim", "cron lee"]);
});

test("a submission starts after runs that have finished or have not, also across a restart", async () => {
  const done = await submit("done");
  await world.advance(20);
  const [early, late] = [await submit("early"), await submit("late", { held: true })];
  await submit("last", { after: [done.id, early.id, late.id] });
  await submit("now", { after: [done.id] });
  restart();
  await world.advance(60);
  expect([world.launches, jobs().demand()]).toEqual([["done", "early", "now"], []]);
  await update(late, { held: false });
  await world.advance(5);
  expect(world.launches.at(-1)).toBe("late");
  await world.advance(10);
  expect(world.launches.at(-1)).toBe("last");
});

test("a failure ends the submissions that wait for it, and their retries keep the order", async () => {
  const flaky = await submit("flaky");
  const second = await submit("second", { after: [flaky.id] });
  const third = await submit("third", { after: [second.id] });
  await world.advance(20);
  expect(current(third)?.end).toMatchObject({
    outcome: "failed",
    message: `it waited for run ${second.id}, which failed`,
  });
  await expect(submit("late", { after: [flaky.id] })).rejects.toThrow("which failed");
  await expect(submit("late", { after: ["none"] })).rejects.toThrow("which does not exist");
  const retry = (run: Run) => as("kim", () => jobs().retry(run, { work: run.work, all: false }));
  await expect(retry(second)).rejects.toThrow("which failed");
  for (const run of [flaky, second, third]) await retry(run);
  expect(world.launches).toEqual(["flaky", "flaky"]);
  await world.advance(40);
  expect(world.launches).toEqual(["flaky", "flaky", "second", "third"]);
});

test("a new priority, a new size and a hold change the order of waiting runs", async () => {
  const whole = (name: string, cpus = 4) => submit(name, {}, { cpus });
  const [running, held] = [await whole("running"), await whole("held")];
  await whole("plain");
  const [urgent, huge] = [await whole("urgent"), await whole("huge", 99)];
  expect((await update(held, { held: true })).hold).toEqual({ by: "lee" });
  await update(urgent, { priority: 5, timeLimitSeconds: 60 });
  await expect(update(running, { held: true })).rejects.toThrow("no waiting tasks, so it cannot be held");
  await update(held, { held: false });
  await world.advance(60);
  await update(huge, { cpus: 1 });
  expect(world.launches).toEqual(["running", "urgent", "plain", "held", "huge"]);
  expect([...world.tasks.values()][1]?.request.work).toMatchObject({ priority: 5, timeLimitSeconds: 60 });
  await expect(update(running, { priority: 1 })).rejects.toThrow("has finished");
});

test("a running task's new limit is stored only if the masters accept it", async () => {
  const extendTasks = vi.fn(async (_request: object) => undefined);
  world.extraPorts = { extendTasks };
  restart();
  const run = await submit("long", {}, { timeLimitSeconds: 60 });
  extendTasks.mockRejectedValueOnce(new Error("it would delay a gang"));
  await expect(update(run, { timeLimitSeconds: 600 })).rejects.toThrow("it would delay a gang");
  expect(current(run)?.work.timeLimitSeconds).toBe(60);
  expect((await update(run, { timeLimitSeconds: 90 })).work.timeLimitSeconds).toBe(90);
  expect(extendTasks.mock.lastCall).toMatchObject([
    { taskIds: [...world.tasks.keys()], timeLimitSeconds: 90 },
  ]);
});

test("finished submissions are bounded for each owner, and expire", async () => {
  const [kims, held] = [await submit("kims"), await submit("held", { held: true })];
  await world.advance(20);
  for (let count = 0; count < FINISHED_SUBMISSIONS_MAX + 5; count++)
    void jobs().submit(submission("many", { held: true }));
  for (const id of [...jobs().state().runs.keys()]) void jobs().stopRun("many", id);
  await world.advance(5);
  restart();
  await world.advance(20);
  expect(jobs().state().runs.size).toBe(FINISHED_SUBMISSIONS_MAX + 7);
  world.crash();
  await world.advance(RESULT_MS_MIN / 1_000 - 21);
  world.start();
  await world.advance(1);
  expect([jobs().state().runs.size, current(kims)?.id]).toEqual([FINISHED_SUBMISSIONS_MAX + 2, kims.id]);
  world.crash();
  await world.advance((FINISHED_SUBMISSION_MS_MAX - RESULT_MS_MIN) / 1_000 - 100);
  world.start();
  await world.advance(20);
  expect(current(kims)).toBeDefined();
  await world.advance(100);
  expect([...world.store.keys()]).toEqual(["framework", `run/${held.id}`]);
});

test("whatif recovers a submission and its updates from the records", async () => {
  const reader = new JobRequestReader([]);
  const read = () => reader.read([...world.store].flatMap(([key, text]) => parseStoreEntry(key, text) ?? []));
  const run = await submit("once", { held: true });
  expect(read()).toMatchObject([{ kind: "start", owner: "kim", run: { isSubmission: true, hold: {} } }]);
  await update(run, { held: false, priority: 2 });
  expect(read()).toMatchObject([{ kind: "update", update: { held: false, priority: 2 } }]);
});
