// Metronome's and Chronos' REST APIs, called as their clients call them.
import { beforeEach, expect, it } from "vitest";
import { JOB_ROUTES } from "../../../../src/frameworks/jobs/api/routes.ts";
import {
  RUN_PARAMETERS_CHARACTERS_MAX,
  RUNS_PER_REQUEST_MAX,
} from "../../../../src/frameworks/jobs/core/limits.ts";
import { NO_NAMESPACES } from "../../../../src/frameworks/shared/definitions/namespaces.ts";
import { JobsWorld } from "./world.ts";

let world: JobsWorld;
beforeEach(() => {
  world = new JobsWorld({ behave: () => ({ seconds: 10 }) });
});

const METRONOME = {
  id: "prod.example.app",
  description: "Example Application",
  labels: { location: "olympus" },
  run: {
    cmd: "sleep 1",
    cpus: 1,
    mem: 32,
    disk: 0,
    placement: { constraints: [{ attribute: "rack", operator: "EQ", value: "2" }] },
  },
};
const EVERY_MINUTE = { id: "everyminute", cron: "* * * * *", timezone: "America/Chicago" };

async function call(method: string, url: string, body?: unknown) {
  const [path = "", query] = url.split("?");
  const matches = JOB_ROUTES.filter((route) => route.method === method).flatMap((route) => {
    const pattern = new RegExp(`^${route.path.replaceAll(/\{(\w+)\}/g, "(?<$1>[^/]+)")}$`);
    const params = pattern.exec(path);
    return params === null ? [] : [{ route, named: { ...params.groups } }];
  });
  const [match] = matches;
  const { jobs } = world;
  if (match === undefined || jobs === undefined) throw new Error(`no route ${method} ${path}`);
  const bytes = body === undefined ? new Uint8Array() : Buffer.from(JSON.stringify(body));
  const request = {
    method,
    path,
    params: match.named,
    query: new URLSearchParams(query),
    body: bytes,
    clientIp: "",
    origin: "http://",
  };
  const reply = match.route.handle(jobs, request, { rights: undefined, namespaces: () => NO_NAMESPACES });
  await world.advance(1);
  const { status, content } = await reply;
  if (content?.kind === "text") return { status, body: content.text };
  return { status, body: content?.kind === "json" ? JSON.parse(JSON.stringify(content.value)) : undefined };
}

it("creates and returns Metronome jobs", async () => {
  const created = await call("POST", "/v1/jobs", METRONOME);
  expect(created.status).toBe(201);
  expect(created.body).toMatchObject({
    ...METRONOME,
    run: {
      ...METRONOME.run,
      placement: { constraints: [{ attribute: "rack", operator: "IS", value: "2" }] },
      restart: { policy: "NEVER" },
    },
    schedules: [],
  });
  expect(await call("POST", "/v1/jobs", METRONOME)).toEqual({
    status: 409,
    body: { message: "Job with this id already exists" },
  });
  expect((await call("GET", "/v1/jobs/nope")).status).toBe(404);
});

it("reports every invalid field", async () => {
  const { status, body } = await call("POST", "/v1/jobs", {
    id: "/not/valid",
    run: { cmd: "x", mem: 0, cpu: 2 },
    schedules: [{ id: "a", cron: "61 * * * *" }],
  });
  expect(status).toBe(422);
  expect(body.message).toBe("Object is not valid");
  expect(body.details.map(({ path }: { path: string }) => path)).toEqual([
    "/id",
    "/schedules(0)/cron",
    "/run/mem",
    "/run/cpu",
  ]);
  expect((await call("GET", "/v1/jobs")).body).toEqual([]);
});

it("manages a job's schedules and preserves them when the job is updated", async () => {
  await call("POST", "/v1/jobs", METRONOME);
  const path = `/v1/jobs/${METRONOME.id}`;
  const created = await call("POST", `${path}/schedules`, EVERY_MINUTE);
  expect(created).toMatchObject({
    status: 201,
    body: { ...EVERY_MINUTE, concurrencyPolicy: "ALLOW", enabled: true },
  });
  expect((await call("POST", `${path}/schedules`, EVERY_MINUTE)).status).toBe(409);
  expect(
    (await call("PUT", `${path}/schedules/everyminute`, { ...EVERY_MINUTE, cron: "no cron" })).status,
  ).toBe(422);
  expect((await call("PUT", path, METRONOME)).body.schedules).toHaveLength(1);
  expect((await call("PUT", `/v0/scheduled-jobs/${METRONOME.id}`, METRONOME)).body.schedules).toEqual([]);
  expect((await call("DELETE", `${path}/schedules/everyminute`)).status).toBe(404);
});

it("starts, returns and stops runs", async () => {
  await call("POST", "/v1/jobs", { ...METRONOME, run: { ...METRONOME.run, placement: { constraints: [] } } });
  const path = `/v1/jobs/${METRONOME.id}`;
  const started = await call("POST", `${path}/runs`);
  expect(started.status).toBe(201);
  await world.advance(2);
  expect((await call("GET", `${path}/runs`)).body).toMatchObject([{ id: started.body.id, status: "ACTIVE" }]);
  expect((await call("DELETE", path)).status).toBe(409);
  expect((await call("POST", `${path}/runs/${started.body.id}/actions/stop`)).status).toBe(200);
  expect((await call("GET", `${path}/runs`)).body).toEqual([]);
  const { body } = await call("GET", `${path}?embed=history,activeRuns`);
  expect(body).toMatchObject({
    activeRuns: [],
    history: { failureCount: 1, failedFinishedRuns: [{ id: started.body.id }] },
  });
  expect((await call("GET", `${path}?embed=nothing`)).status).toBe(400);
});

it.each([
  ["GMT+2", "10:00"],
  ["GMT-03:30", "15:30"],
  ["GMT+0545", "06:15"],
])("reads Chronos' time zone %s as Java does", async (scheduleTimeZone, utc) => {
  const job = { name: "noon", command: "true", schedule: "R/2030-01-01T12:00:00Z/P1D", scheduleTimeZone };
  await call("POST", "/v1/scheduler/iso8601", job);
  expect((await call("GET", "/v1/jobs/noon")).body.schedules[0].nextRunAt).toContain(`2030-01-01T${utc}`);
});

it("creates and returns Chronos jobs", async () => {
  const scheduled = {
    name: "SAMPLE_JOB1",
    schedule: "R10/2026-03-01T00:10:00Z/PT1H",
    scheduleTimeZone: "America/Los_Angeles",
    epsilon: "PT15M",
    command: "echo 'FOO' >> /tmp/JOB1_OUT",
    owner: "bob@example.com",
    cpus: "0.5",
  };
  expect((await call("POST", "/v1/scheduler/iso8601", { ...scheduled, async: false })).status).toBe(204);
  const child = {
    name: "child",
    command: "/bin/echo",
    arguments: ["a"],
    shell: false,
    parents: ["SAMPLE_JOB1"],
  };
  expect((await call("POST", "/scheduler/dependency", child)).status).toBe(204);
  const { body } = await call("GET", "/v1/scheduler/jobs");
  expect(body).toMatchObject([{ ...scheduled, cpus: 0.5, epsilon: "PT900S" }, child]);
  expect((await call("GET", "/v1/jobs/SAMPLE_JOB1")).body.schedules[0].nextRunAt).toBe(
    "2026-03-01T08:10:00.000+0000",
  );
  expect((await call("PUT", "/v1/scheduler/job/SAMPLE_JOB1")).status).toBe(204);
  await world.advance(13);
  expect((await call("GET", "/v1/scheduler/jobs/search?name=sample")).body).toMatchObject([
    { successCount: 1 },
  ]);
  expect((await call("GET", "/v1/jobs/child?embed=activeRuns")).body.activeRuns).toHaveLength(1);
  expect(await call("POST", "/v1/scheduler/iso8601", { ...scheduled, schedule: "R/soon/PT1H" })).toEqual({
    status: 400,
    body: "schedule must be an ISO 8601 repeating interval, such as R/2026-12-24T18:00:00Z/PT1H",
  });
});

const SWEEP = { id: "sweep", run: { cmd: "train", instances: 6, env: { RATE: "1", SEED: "1" } } };
const RUNS = "/v1/jobs/sweep/runs";

function launched(jobId: string) {
  return [...world.tasks.values()].map(({ request }) => request).filter((each) => each.jobId === jobId);
}

it("gives one run its own arguments and environment", async () => {
  await call("POST", "/v1/jobs", { ...SWEEP, run: { ...SWEEP.run, instances: 1 } });
  await call("POST", RUNS, { args: ["it's", "$HOME"], env: { RATE: "2" } });
  for (const ignored of ["sweep", SWEEP]) await call("POST", RUNS, ignored);
  await world.advance(2);
  expect(launched("sweep").map(({ work }) => [work.cmd, work.env.RATE, work.env.SEED])).toEqual([
    [`train 'it'\\''s' '$HOME'`, "2", "1"],
    ["train", "1", "1"],
    ["train", "1", "1"],
  ]);
});

it.each([
  [{ arg: ["a"] }, "did you mean args?"],
  [{ env: { A: { secret: "other" } } }, "must be a string"],
  [{ env: { "A=B": "c" } }, "contains invalid characters"],
  [{ args: ["x".repeat(RUN_PARAMETERS_CHARACTERS_MAX)] }, "RUN_PARAMETERS_CHARACTERS_MAX"],
])("refuses invalid parameters of a run (%#)", async (parameters, error) => {
  await call("POST", "/v1/jobs", SWEEP);
  const { status, body } = await call("POST", RUNS, parameters);
  expect([status, JSON.stringify(body), world.runs.size]).toEqual([422, expect.stringContaining(error), 0]);
});

it("counts a run's tasks, retries the failed ones, and tells the dependent job the run", async () => {
  world = new JobsWorld({
    behave: ({ index, attempt }) => ({ seconds: 3, fails: attempt === 1 && [1, 3, 4].includes(index) }),
  });
  await call("POST", "/v1/jobs", SWEEP);
  await call("POST", "/v1/jobs", { id: "other", run: { cmd: "x" } });
  await call("POST", "/v1/jobs", {
    id: "next",
    run: { cmd: "x" },
    dependencies: [{ id: "sweep" }, { id: "other" }],
  });
  const other = (await call("POST", "/v1/jobs/other/runs")).body.id;
  const { id, counts } = (await call("POST", RUNS, { env: { RATE: "2" } })).body;
  expect(counts.waiting + counts.running).toBe(6);
  await world.advance(20);
  expect((await call("GET", `${RUNS}/${id}?embed=taskCounts`)).body).toMatchObject({
    status: "FAILED",
    tasks: [],
    counts: { waiting: 0, running: 0, succeeded: 3, failed: 3, stopped: 0 },
    failedIndices: "1,3-4",
    failures: [{ index: 1 }, { index: 3 }, { index: 4 }],
  });
  await call("PUT", "/v1/jobs/sweep", { run: { cmd: "changed" } });
  expect((await call("POST", `${RUNS}/${id}/actions/retry`, { mem: "1G" })).body.completedAt).toBeNull();
  world.crash();
  world.start();
  await world.advance(30);
  const retried = launched("sweep").filter(({ attempt }) => attempt > 1);
  expect(
    retried.map(({ index, work }) => `${index} ${work.cmd} ${work.env.RATE} ${work.mem}`).sort(),
  ).toEqual([1, 3, 4].map((index) => `${index} train 2 1024`));
  expect((await call("GET", `${RUNS}/${id}`)).body).toMatchObject({
    status: "SUCCESS",
    counts: { succeeded: 6 },
  });
  expect(launched("next").map(({ work }) => work.env)).toMatchObject([
    { TEPUI_PARENT_JOB: "sweep", TEPUI_PARENT_RUN: id, TEPUI_PARENT_RUNS: `other=${other} sweep=${id}` },
  ]);
  expect((await call("POST", `${RUNS}/${id}/actions/retry`)).status).toBe(409);
  expect((await call("POST", `/v1/jobs/other/runs/${id}/actions/retry`, { all: true })).status).toBe(404);
  await call("POST", `${RUNS}/${id}/actions/retry`, { all: true });
  await world.advance(20);
  expect(launched("sweep")).toHaveLength(15);
});

it("retries a stopped run, including the tasks that it never launched", async () => {
  await call("POST", "/v1/jobs", { ...SWEEP, run: { ...SWEEP.run, parallel: 2 } });
  const path = `${RUNS}/${(await call("POST", RUNS)).body.id}`;
  await world.advance(14);
  await call("POST", `${path}/actions/stop`);
  expect((await call("GET", path)).body.counts).toMatchObject({ waiting: 0, succeeded: 2, stopped: 4 });
  await call("POST", `${path}/actions/retry`);
  await world.advance(60);
  expect((await call("GET", path)).body.status).toBe("SUCCESS");
  expect([...world.started.values()]).toEqual([1, 1, 2, 2, 1, 1]);
});

it("stops the runs that exist among up to RUNS_PER_REQUEST_MAX ids", async () => {
  const { id } = (await call("POST", "/v1/runs", { name: "once", run: { cmd: "true" }, held: true })).body;
  const unknown = Array.from({ length: RUNS_PER_REQUEST_MAX - 1 }, (_, at) => `${at}`);
  expect((await call("POST", "/v1/runs/actions/stop", { ids: [...unknown, id, "more"] })).status).toBe(422);
  expect((await call("POST", "/v1/runs/actions/stop", { ids: [...unknown, id] })).body).toMatchObject({
    runs: [{ id, outcome: "stopped" }],
    errors: unknown.map((each) => ({ id: each, status: 404 })),
  });
});
