// What pages are told: who waits and why, what services and jobs keep, who holds what, and what has changed.
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { deflateRawSync } from "node:zlib";
import { afterEach, beforeEach, expect, test } from "vitest";
import { answer, Follower, Historian, NewsDesk, Shelf } from "../../../src/history/index.ts";
import { listed } from "../../../src/history/views/rows.ts";
import { compressors } from "../../../src/host/compression.ts";
import { historyWords } from "../../../src/host/history-words.ts";
import { createNodeDisk } from "../../../src/host/node-disk.ts";
import { asId, asTerm } from "../../../src/kernel/ids.ts";
import { encodeEntry } from "../../../src/state/codec.ts";
import { FORMAT_VERSION } from "../../../src/state/migrations/index.ts";
import { createClusterState } from "../../../src/state/snapshot.ts";
import { Cluster, scalars, taskSpec } from "../state/cluster.ts";

/** Of the shelf alone: it removes what it does not know. */
let folder: string;

beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), "tepui-history-"));
});

afterEach(() => rm(folder, { recursive: true }));

/** As a master's reader has it. */
async function followed(cluster: Cluster) {
  const follower = new Follower(createClusterState(), 0).keep();
  const news = new NewsDesk(follower);
  // The first of a log is Raft's own.
  const take = (): void => {
    for (const [i, entry] of cluster.entries().entries())
      if (i + 2 > follower.index)
        follower.take({ index: i + 2, payload: encodeEntry(entry, FORMAT_VERSION) });
  };
  take();
  const historian = new Historian(await Shelf.open(createNodeDisk(folder), compressors()), [follower]);
  const ask = async (path: string, query = {}) =>
    (await answer(historian, { path, query }, historyWords)).value;
  return { news, ask, take };
}

function keep(cluster: Cluster, name: string, values: Readonly<Record<string, unknown>>): void {
  cluster.do({
    kind: "change-store",
    store: { owner: "", name },
    expect: [],
    put: Object.entries(values).map(([key, value]) => ({ key, value: JSON.stringify(value) })),
    deleted: [],
  });
}

test("a task that asks for more than any agent has waits for that, and says so", async () => {
  const cluster = new Cluster();
  cluster.agent(scalars({ cpus: 2, mem: 4096 }));
  const minimum = [{ cpus: 1_000_000, mem: 32_000 }];
  const id = cluster.subscribe({ name: "run big", minimums: [{ role: asId("dev"), minimum }] });
  const { ask } = await followed(cluster);
  const room = { kind: "too-large", name: "cpus", wanted: 1_000, largest: 2 };
  expect(await ask("waiting")).toMatchObject({
    total: 1,
    rows: [{ name: "big", frameworkId: id, needs: { cpus: 1_000, mem: 32 }, room }],
  });
  expect(await ask("why", { subject: id, brief: "true" })).toMatchObject([
    { needs: { cpus: 1_000 }, room, agents: [{ host: "host:5051", total: { cpus: 2 } }] },
  ]);
});

test("room that is taken, and room that something else keeps it from", async () => {
  const cluster = new Cluster();
  const agentId = cluster.agent(scalars({ cpus: 2, mem: 4096 }));
  const busy = cluster.subscribe({ name: "busy" });
  cluster.accept(
    [cluster.offer()],
    [taskSpec("t", agentId, { cpus: 1.5, resources: scalars({ cpus: 1.5 }) })],
  );
  cluster.do({ kind: "suppress", frameworkId: busy, roles: [asId("dev")] });
  const { ask } = await followed(cluster);
  const roomFor = async (needs: string) =>
    ((await ask("why", { subject: busy, needs, brief: "true" })) as { room: object }[])[0]?.room;
  expect(await roomFor("cpus:1")).toEqual({ kind: "full", agents: 1 });
  expect(await roomFor("cpus:0.5")).toEqual({ kind: "free", agents: 1 });
});

test("services and jobs are read from what they keep, packed or not", async () => {
  const cluster = new Cluster();
  cluster.do({ kind: "raise-format", format: FORMAT_VERSION });
  const definition = {
    id: "/web",
    version: "v2",
    cmd: "httpd",
    cpus: 1_000,
    mem: 64,
    instances: 2,
    role: "*",
  };
  const deployment = {
    id: "d1",
    steps: [[{ action: "ScaleApplication", specId: "/web" }]],
    step: 0,
    startedAt: 5,
  };
  keep(cluster, "marathon", {
    "spec//web@v2": { kind: "app", definition },
    "wanted//web": "v2",
    "instance/web.instance-1": {
      ...{ id: "web.instance-1", specId: "/web", specVersion: "v2", since: 5, tasks: {} },
      ...{ condition: "Scheduled", goal: "Running" },
    },
    "deployment/d1": { deflated: deflateRawSync(JSON.stringify(deployment)).toString("base64") },
  });
  const run = { cmd: "true", cpus: 1, mem: 32, instances: 1 };
  keep(cluster, "jobs", {
    "job/nightly": { id: "nightly", dependencies: [], schedules: [], run },
    "job/report": { id: "report", dependencies: [{ id: "nightly" }, { id: "other" }], schedules: [], run },
    "run/r1": { id: "r1", jobId: "nightly", work: run, createdAt: 1, cause: { kind: "request" } },
  });
  const { ask } = await followed(cluster);
  expect(await ask("services")).toMatchObject({
    rows: [{ id: "/web", state: "waiting", wanted: 2, running: 0 }],
  });
  expect(await ask("services/%2Fweb")).toMatchObject({
    deployments: [{ id: "d1", step: 1, steps: 1 }],
    instances: [{ state: "scheduled", host: null }],
    versions: [{ version: "v2" }],
  });
  expect(await ask("jobs/nightly")).toMatchObject({
    state: "waiting",
    history: [{ id: "r1", state: "waiting" }],
  });
  expect(await ask("jobs/report")).toMatchObject({ when: "after nightly, other" });
  expect(await ask("waiting")).toMatchObject({ rows: [{ kind: "service", name: "/web" }, { kind: "job" }] });
  expect(await ask("marks")).toMatchObject({ marks: [{}, { kind: "deployment" }] });
  expect(await ask("find", { search: "WE" })).toMatchObject({ found: [{ kind: "service", id: "/web" }] });
});

test("of a service with very many instances those are shown that do not run as they should", async () => {
  const cluster = new Cluster();
  cluster.do({ kind: "raise-format", format: FORMAT_VERSION });
  const instance = (id: string, condition: string) => ({
    [`instance/${id}`]: { id, specId: "/web", specVersion: "1", tasks: {}, condition, goal: "Running" },
  });
  keep(cluster, "marathon", {
    "spec//web@1": { kind: "app", definition: { id: "/web", version: "1", instances: 601, role: "*" } },
    "wanted//web": "1",
    ...Object.assign({}, ...Array.from({ length: 600 }, (_, i) => instance(`i${i}`, "Running"))),
    ...instance("late", "Staging"),
  });
  const { ask } = await followed(cluster);
  const shown = (await ask("services/%2Fweb")) as { notShown: number; instances: { id: string }[] };
  expect([shown.instances[0]?.id, shown.instances.length + shown.notShown]).toEqual(["late", 601]);
  expect(shown.notShown).toBeGreaterThan(0);
});

test("what others keep under the names of services and jobs keeps nobody from an answer", async () => {
  const cluster = new Cluster();
  cluster.do({ kind: "raise-format", format: FORMAT_VERSION });
  const put = ["job/a", "run/b", "task/b/0"].map((key) => ({ key, value: "done" }));
  cluster.do({ kind: "change-store", store: { owner: "", name: "jobs" }, expect: [], put, deleted: [] });
  keep(cluster, "marathon", { "spec//a@1": 1, "wanted//a": "1", "instance/a": null, "deployment/a": {} });
  const { ask } = await followed(cluster);
  for (const path of ["waiting", "services", "jobs"]) expect(await ask(path)).toMatchObject({ total: 0 });
});

test("roles by their dominant share, with what their quota leaves", async () => {
  const cluster = new Cluster();
  const agentId = cluster.agent(scalars({ cpus: 4, mem: 4096 }));
  cluster.subscribe();
  cluster.accept([cluster.offer()], [taskSpec("t", agentId, { resources: scalars({ cpus: 1, mem: 32 }) })]);
  cluster.do({ kind: "update-weights", weights: [{ role: asId("dev"), weightMillis: 2_000 }] });
  const { ask } = await followed(cluster);
  expect(await ask("roles")).toMatchObject({
    rows: [{ name: "dev", weight: 2, share: 0.25, weightedShare: 0.125, resource: "cpus", cpus: 1 }],
  });
});

test("another leader is told of as one that took the place of the former", async () => {
  const cluster = new Cluster();
  cluster.do({ kind: "lead", memberId: asId("m2"), term: asTerm(2) });
  const { ask } = await followed(cluster);
  const { marks } = (await ask("marks")) as { marks: { text: string }[] };
  expect(marks.at(-1)?.text).toContain("m2 leads in place of m1");
});

test.each([
  [false, [1, 2, null]],
  [true, [2, 1, null]],
])("what has no value comes last in a list, descending or not (%s)", (isDescending, expected) => {
  const all = [null, 2, 1].map((at) => ({ at }));
  expect(listed(all, { sort: "at", isDescending }).rows.map(({ at }) => at)).toEqual(expected);
});

test("of very many those are shown that come first, in the order in which people count", () => {
  const all = Array.from({ length: 5_000 }, (_, i) => ({ name: `host-${(i * 7) % 5_000}`, group: i % 2 }));
  const { total, rows } = listed(all, { sort: "name", offset: 9, limit: 3 });
  expect([total, rows.map(({ name }) => name)]).toEqual([5_000, ["host-9", "host-10", "host-11"]]);
  const last = listed(all, {
    sort: "name",
    isDescending: true,
    limit: 1,
    only: { group: "1" },
    search: "HOST",
  });
  expect(last).toMatchObject({ total: 2_500, rows: [{ group: 1 }] });
  // Equals stay as they were.
  expect(listed(all, { sort: "group", limit: 2 }).rows).toEqual([all[0], all[2]]);
});

test("tasks are cut and put in order by what their rows say", async () => {
  const cluster = new Cluster();
  cluster.agent(scalars({ cpus: 4, mem: 4096 }));
  const id = cluster.subscribe();
  for (const name of ["t-10", "t-9"]) cluster.launch(name);
  cluster.status(id, "t-9", "TASK_RUNNING");
  const { ask } = await followed(cluster);
  expect(await ask("tasks", { sort: "id" })).toMatchObject({
    total: 2,
    rows: [{ id: "t-9" }, { id: "t-10" }],
  });
  expect(await ask("tasks", { state: "TASK_RUNNING" })).toMatchObject({ total: 1, rows: [{ id: "t-9" }] });
  expect(await ask("tasks", { search: "T-1" })).toMatchObject({ total: 1, rows: [{ id: "t-10" }] });
  expect(await ask("tasks", { toString: "x" })).toMatchObject({ total: 0 });
});

test("what somebody ordered is a mark, and not what it led to, nor who looks at files", async () => {
  const cluster = new Cluster();
  cluster.do({ kind: "raise-format", format: FORMAT_VERSION });
  const agentId = cluster.agent();
  cluster.subscribe();
  cluster.offer();
  const ticket = { id: "t", principal: "kim", role: null, hash: "h", onlyAt: agentId };
  cluster.do({ kind: "create-token", token: ticket, lifeMs: 1_000, askedBy: "kim" });
  cluster.do({ kind: "deactivate-agent", agentId, askedBy: "kim" });
  const { ask } = await followed(cluster);
  const { marks } = (await ask("marks")) as { marks: { kind: string; text: string }[] };
  const orders = marks.filter(({ kind }) => kind === "order");
  expect(orders.map(({ text }) => text.split(" ")[0])).toEqual(["AgentDeactivated"]);
});

test("news are told once, and name what they touch", async () => {
  const cluster = new Cluster();
  cluster.agent();
  const { news } = await followed(cluster);
  expect(news.take(0).touched).toEqual(["cluster", "marks", "agents"]);
  expect(news.take(0).touched).toEqual([]);
});

test("what changes without end is told of once a second, and keeps nothing else back", async () => {
  const cluster = new Cluster();
  const id = cluster.subscribe();
  cluster.agent();
  cluster.launch("t");
  const { news, take } = await followed(cluster);
  news.take(0);
  const touchedAt = (ms: number, weightMillis?: number): readonly string[] => {
    cluster.status(id, "t", "TASK_RUNNING");
    if (weightMillis !== undefined)
      cluster.do({ kind: "update-weights", weights: [{ role: asId("dev"), weightMillis }] });
    take();
    return news.take(ms).touched;
  };
  expect([touchedAt(100), touchedAt(200), touchedAt(300)]).toEqual([["tasks"], ["tasks"], []]);
  expect(touchedAt(400, 2_000)).toEqual(["roles"]);
  expect([touchedAt(1_000), touchedAt(1_100)]).toEqual([["tasks"], []]);
});

test("what is in use is what tasks hold, whatever is offered", async () => {
  const cluster = new Cluster();
  const agentId = cluster.agent(scalars({ cpus: 4, mem: 4096 }));
  const id = cluster.subscribe();
  cluster.accept([cluster.offer()], [taskSpec("t", agentId, { resources: scalars({ cpus: 1, mem: 32 }) })]);
  cluster.offer();
  const { ask } = await followed(cluster);
  expect(await ask("overview")).toMatchObject({
    total: { cpus: 4 },
    used: { cpus: 1, mem: 32 },
    offered: { cpus: 3 },
  });
  expect(await ask("agents")).toMatchObject({ rows: [{ cpusUsed: 1, memUsed: 32 }] });
  expect(await ask(`frameworks/${id}`)).toMatchObject({ cpus: 1, mem: 32, cpusOffered: 3 });
});

test("the log again under another weight, and rules that cannot be read", async () => {
  const cluster = new Cluster();
  cluster.agent();
  const id = cluster.subscribe();
  cluster.launch("t");
  cluster.status(id, "t", "TASK_FINISHED");
  cluster.wait(1_000);
  cluster.allocate();
  const { ask } = await followed(cluster);
  expect(await ask("whatif", { weights: "dev:3", quotas: "dev cpus:/1" })).toMatchObject({
    roles: [{ role: "dev", before: { started: 1 }, after: { started: 1 } }],
  });
  expect(await ask("whatif", { weights: "dev" })).toContain("role:2");
  expect(await ask("whatif", { quotas: "dev cpus:3/1" })).toContain("cpus:2/8");
  expect(await ask("whatif", { weights: "nobody:2" })).toContain("nobody is in the role");
});

const step = (action: string, specId = "/web") => [{ action, specId }];
const RESTART = [step("RestartApplication")];

test.each([
  ["is new", [], [step("ScaleApplication")], 2],
  ["has lost an instance", [["v1", "Running"]], [], 1],
  [
    "is upgraded, and no new one has a place",
    [
      ["v1", "Running"],
      ["v1", "Running"],
    ],
    RESTART,
    2,
  ],
  [
    "is upgraded one by one",
    [
      ["v1", "Running"],
      ["v2", "Provisioned"],
    ],
    RESTART,
    0,
  ],
  ["comes after another", [], [step("ScaleApplication", "/db"), step("ScaleApplication")], 0],
  [
    "has all",
    [
      ["v1", "Running"],
      ["v2", "Provisioned"],
    ],
    [],
    0,
  ],
])("of a service that %s, instances wait that are not in its store", async (_what, there, steps, waiting) => {
  const cluster = new Cluster();
  cluster.do({ kind: "raise-format", format: FORMAT_VERSION });
  const definition = {
    id: "/web",
    version: "v2",
    args: ["httpd", "-f"],
    cpus: 1,
    mem: 64,
    instances: 2,
    role: "*",
  };
  const instances = there.map(([specVersion, condition], i) => {
    return [`instance/${i}`, { specId: "/web", specVersion, condition, goal: "Running", tasks: {} }];
  });
  keep(cluster, "marathon", {
    "spec//web@v2": { kind: "app", definition },
    "wanted//web": "v2",
    "deployment/d1": { id: "d1", steps, step: 0 },
    ...Object.fromEntries(instances),
  });
  const { ask } = await followed(cluster);
  expect(await ask("services")).toMatchObject({ rows: [{ waiting, runs: "httpd -f" }] });
  expect(await ask("waiting")).toMatchObject({ total: Math.min(1, waiting) });
});
