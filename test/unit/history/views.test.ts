// Tests the history views and the change notifications that the web UI uses.

import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { deflateRawSync } from "node:zlib";
import { afterEach, beforeEach, expect, test } from "vitest";
import {
  ChangeTracker,
  HistoryReader,
  handleHistoryRequest,
  LogFollower,
  SegmentCache,
} from "../../../src/history/index.ts";
import { paginate } from "../../../src/history/views/paginate.ts";
import { compressors } from "../../../src/host/node/compression.ts";
import { createNodeDisk } from "../../../src/host/node/disk.ts";
import { historyQueryHelpers } from "../../../src/host/read-replica/query-helpers.ts";
import { toEncodedMessage } from "../../../src/kernel/encoded-message.ts";
import { asId, asTerm } from "../../../src/kernel/ids.ts";
import { encodeEntry } from "../../../src/state/codec.ts";
import { FORMAT_VERSION } from "../../../src/state/format.ts";
import { createClusterState } from "../../../src/state/snapshot.ts";
import { completeRecord } from "../../records/complete.ts";
import { Cluster, scalars, taskSpec } from "../state/support/cluster.ts";
import { demand } from "../state/support/preempting-cluster.ts";

/** Dedicated to the segment cache, which removes files that it does not recognize. */
let dir: string;

beforeEach(async () => {
  dir = await mkdtemp(join(tmpdir(), "tepui-history-"));
});

afterEach(() => rm(dir, { recursive: true }));

/** Follows the log as a master's history reader does. */
async function followCluster(cluster: Cluster) {
  const follower = new LogFollower(createClusterState(), 0).startCollecting();
  const tracker = new ChangeTracker(follower);
  // The first entry of a log is internal to Raft.
  const applyNewEntries = (): void => {
    for (const [i, entry] of cluster.entries().entries())
      if (i + 2 > follower.index)
        follower.apply({ index: i + 2, payload: encodeEntry(entry, FORMAT_VERSION) });
  };
  applyNewEntries();
  const historyReader = new HistoryReader(await SegmentCache.open(createNodeDisk(dir), compressors()), [
    follower,
  ]);
  const request = async (path: string, query = {}) =>
    (await handleHistoryRequest(historyReader, { path, query }, historyQueryHelpers)).value;
  return { tracker, request, applyNewEntries };
}

function putRecords(cluster: Cluster, name: string, values: Readonly<Record<string, unknown>>): void {
  cluster.do({
    kind: "change-store",
    store: { owner: "", name },
    expect: [],
    put: Object.entries(values).map(([key, value]) => ({
      key,
      value: JSON.stringify(completeRecord(key, value)),
    })),
    deleted: [],
  });
}

test("names Kubernetes clusters, their pods and their tasks", async () => {
  const cluster = new Cluster();
  cluster.do({ kind: "raise-format", format: FORMAT_VERSION });
  const agentId = cluster.agent(scalars({ cpus: 4, mem: 4096 }));
  const frameworkId = cluster.subscribe({ name: "kubernetes-lab" });
  const names = { "control-plane.1": "control-plane", "node.1": "node", "pod.a.1": "default/web-0" };
  const tasks = Object.entries(names).map(([id, name]) => taskSpec(id, agentId, { wire: { name } }));
  cluster.accept([cluster.offer()], tasks);
  for (const id of Object.keys(names)) cluster.status(frameworkId, id, "TASK_RUNNING");
  const demands = ["default/big", "node for default/big"].map((name) => demand("dev", 9, { name }));
  cluster.do({ kind: "request", frameworkId, demands, budgets: [], protectsOtherTasks: false });
  const { request } = await followCluster(cluster);
  expect(await request("kubernetes-clusters")).toMatchObject({
    rows: [{ name: "lab", state: "running", controlPlane: 1, nodes: 1, pods: 1, pending: 1 }],
  });
  expect(await request("kubernetes-pods", { sort: "name" })).toMatchObject({
    rows: [
      { name: "default/big", state: "pending", task: null, cpus: 9 },
      { name: "default/web-0", cluster: "lab", state: "TASK_RUNNING", task: { id: "pod.a.1" }, agentId },
    ],
  });
  expect(await request("tasks", { search: "web-0" })).toMatchObject({
    rows: [{ workload: "lab", workloadKind: "kubernetes" }],
  });
  expect(await request("find", { search: "BIG" })).toMatchObject({ found: [{ kind: "pod" }] });
  expect(await request("kubernetes-pods", { namespace: " Dev " })).toMatchObject({ total: 2 });
  expect(await request("kubernetes-pods", { namespace: "other" })).toMatchObject({ total: 0 });
});

test("recognizes a Spark application by its executors or by the driver's label", async () => {
  const cluster = new Cluster();
  cluster.do({ kind: "raise-format", format: FORMAT_VERSION });
  const agentId = cluster.agent(scalars({ cpus: 4, mem: 4096 }));
  cluster.subscribe({ name: "Pi", wire: { webui_url: "http://driver:4040" } });
  const command = "spark-class org.apache.spark.executor.CoarseGrainedExecutorBackend --executor-id 0";
  const wire = toEncodedMessage(Buffer.from(command));
  cluster.accept([cluster.offer()], [taskSpec("0", agentId, { wire })]);
  cluster.subscribe({
    name: "Queued",
    wire: { labels: { labels: [{ key: "io.tepui.spark-application" }] } },
  });
  cluster.subscribe({ name: "spark-like" });
  const { request } = await followCluster(cluster);
  expect(await request("spark-applications")).toMatchObject({
    rows: [
      { name: "Pi", state: "running", executors: 1, page: "http://driver:4040" },
      { name: "Queued", state: "waiting", executors: 0, page: null },
    ],
  });
  expect(await request("tasks")).toMatchObject({ rows: [{ title: "Pi executor 0", workloadKind: "spark" }] });
});

test("reports a request that is larger than any agent", async () => {
  const cluster = new Cluster();
  cluster.agent(scalars({ cpus: 2, mem: 4096 }));
  const minimum = [{ cpus: 1_000_000, mem: 32_000 }];
  const id = cluster.subscribe({ name: "run big", minimums: [{ role: asId("dev"), minimum }] });
  const { request } = await followCluster(cluster);
  const room = { kind: "too-large", name: "cpus", wanted: 1_000, largest: 2 };
  expect(await request("waiting")).toMatchObject({
    total: 1,
    rows: [{ name: "big", frameworkId: id, needs: { cpus: 1_000, mem: 32 }, room }],
  });
  expect(await request("why", { subject: id, brief: "true" })).toMatchObject([
    { needs: { cpus: 1_000 }, room, agents: [{ host: "host:5051", total: { cpus: 2 } }] },
  ]);
});

test("distinguishes full agents from free agents that are blocked for another reason", async () => {
  const cluster = new Cluster();
  const agentId = cluster.agent(scalars({ cpus: 2, mem: 4096 }));
  const busy = cluster.subscribe({ name: "busy" });
  cluster.accept(
    [cluster.offer()],
    [taskSpec("t", agentId, { cpus: 1.5, resources: scalars({ cpus: 1.5 }) })],
  );
  cluster.do({ kind: "suppress", frameworkId: busy, roles: [asId("dev")] });
  const { request } = await followCluster(cluster);
  const fitFor = async (needs: string) =>
    ((await request("why", { subject: busy, needs, brief: "true" })) as { room: object }[])[0]?.room;
  expect(await fitFor("cpus:1")).toEqual({ kind: "full", agents: 1 });
  expect(await fitFor("cpus:0.5")).toEqual({ kind: "free", agents: 1 });
});

test("reads services and jobs from their stores, compressed or not", async () => {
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
  putRecords(cluster, "marathon", {
    "spec//web@v2": { kind: "app", definition },
    "wanted//web": "v2",
    "instance/web.instance-1": {
      id: "web.instance-1",
      specId: "/web",
      specVersion: "v2",
      since: 5,
      tasks: {},
      condition: "Scheduled",
      goal: "Running",
    },
    "deployment/d1": {
      deflated: deflateRawSync(JSON.stringify(completeRecord("deployment", deployment))).toString("base64"),
    },
  });
  const run = { cmd: "true", cpus: 1, mem: 32, instances: 1 };
  putRecords(cluster, "jobs", {
    "job/nightly": { id: "nightly", dependencies: [], schedules: [], run },
    "job/report": { id: "report", dependencies: [{ id: "nightly" }, { id: "other" }], schedules: [], run },
    "run/r1": { id: "r1", jobId: "nightly", work: run, createdAt: 1, cause: { kind: "request" } },
  });
  const { request } = await followCluster(cluster);
  expect(await request("services")).toMatchObject({
    rows: [{ id: "/web", state: "waiting", wanted: 2, running: 0 }],
  });
  expect(await request("services/%2Fweb")).toMatchObject({
    deployments: [{ id: "d1", step: 1, steps: 1 }],
    instances: [{ state: "scheduled", host: null }],
    versions: [{ version: "v2" }],
  });
  expect(await request("jobs/nightly")).toMatchObject({
    state: "waiting",
    history: [{ id: "r1", state: "waiting" }],
  });
  expect(await request("jobs/report")).toMatchObject({ when: "after /nightly, /other" });
  expect(await request("waiting")).toMatchObject({
    rows: [{ kind: "service", name: "/web" }, { kind: "job" }],
  });
  expect(await request("waiting", { limit: "1" })).toMatchObject({ total: 2, rows: [{ kind: "service" }] });
  expect(await request("marks")).toMatchObject({
    marks: [{}, { kind: "deployment" }, { kind: "job" }, {}, {}],
  });
  expect(await request("find", { search: "WE" })).toMatchObject({ found: [{ kind: "service", id: "/web" }] });
});

test("finds a service and a job by each of their names", async () => {
  const cluster = new Cluster();
  cluster.do({ kind: "raise-format", format: FORMAT_VERSION });
  const run = { cmd: "true", cpus: 1, mem: 32, instances: 1 };
  putRecords(cluster, "marathon", {
    "spec//shop/db@v1": { kind: "app", definition: { id: "/shop/db", version: "v1", role: "*", ...run } },
    "wanted//shop/db": "v1",
  });
  putRecords(cluster, "jobs", {
    "job/shop.report": { id: "shop.report", dependencies: [], schedules: [], run },
  });
  const { request } = await followCluster(cluster);
  for (const search of ["/shop/db", "shop/db", "db.shop", "shop_db"])
    expect(await request("find", { search })).toMatchObject({ found: [{ id: "/shop/db" }] });
  for (const search of ["/shop/report", "shop.report"])
    expect(await request("find", { search })).toMatchObject({ found: [{ id: "shop.report" }] });
});

test("lists the failing instances of a very large service first", async () => {
  const cluster = new Cluster();
  cluster.do({ kind: "raise-format", format: FORMAT_VERSION });
  const instance = (id: string, condition: string) => ({
    [`instance/${id}`]: { id, specId: "/web", specVersion: "1", tasks: {}, condition, goal: "Running" },
  });
  putRecords(cluster, "marathon", {
    "spec//web@1": { kind: "app", definition: { id: "/web", version: "1", instances: 601, role: "*" } },
    "wanted//web": "1",
    ...Object.assign({}, ...Array.from({ length: 600 }, (_, i) => instance(`i${i}`, "Running"))),
    ...instance("late", "Staging"),
  });
  const { request } = await followCluster(cluster);
  const view = (await request("services/%2Fweb")) as { notShown: number; instances: { id: string }[] };
  expect([view.instances[0]?.id, view.instances.length + view.notShown]).toEqual(["late", 601]);
  expect(view.notShown).toBeGreaterThan(0);
});

test("ignores unrelated values in stores named like those of services and jobs", async () => {
  const cluster = new Cluster();
  cluster.do({ kind: "raise-format", format: FORMAT_VERSION });
  const put = ["job/a", "run/b", "task/b/0"].map((key) => ({ key, value: "done" }));
  cluster.do({ kind: "change-store", store: { owner: "", name: "jobs" }, expect: [], put, deleted: [] });
  putRecords(cluster, "marathon", {
    "spec//a@1": 1,
    "wanted//a": "1",
    "instance/a": null,
    "deployment/a": {},
  });
  const { request } = await followCluster(cluster);
  for (const path of ["waiting", "services", "jobs"]) expect(await request(path)).toMatchObject({ total: 0 });
});

test("lists roles with their dominant share and quota usage", async () => {
  const cluster = new Cluster();
  const agentId = cluster.agent(scalars({ cpus: 4, mem: 4096 }));
  cluster.subscribe();
  cluster.accept([cluster.offer()], [taskSpec("t", agentId, { resources: scalars({ cpus: 1, mem: 32 }) })]);
  cluster.do({ kind: "update-weights", weights: [{ role: asId("dev"), weightMillis: 2_000 }] });
  const { request } = await followCluster(cluster);
  expect(await request("roles")).toMatchObject({
    rows: [{ name: "dev", weight: 2, share: 0.25, weightedShare: 0.125, resource: "cpus", cpus: 1 }],
  });
});

test("marks a leader change with the name of the previous leader", async () => {
  const cluster = new Cluster();
  cluster.do({ kind: "lead", memberId: asId("m2"), term: asTerm(2) });
  const { request } = await followCluster(cluster);
  const { marks } = (await request("marks")) as { marks: { text: string }[] };
  expect(marks.at(-1)?.text).toContain("m2 was elected leader, replacing m1");
});

test.each([
  [false, [1, 2, null]],
  [true, [2, 1, null]],
])("sorts null values last (descending: %s)", (isDescending, expected) => {
  const all = [null, 2, 1].map((at) => ({ at }));
  expect(paginate(all, { sort: "at", isDescending }).rows.map(({ at }) => at)).toEqual(expected);
});

test("returns the first rows of a long list in natural order", () => {
  const all = Array.from({ length: 5_000 }, (_, i) => ({ name: `host-${(i * 7) % 5_000}`, group: i % 2 }));
  const { total, rows } = paginate(all, { sort: "name", offset: 9, limit: 3 });
  expect([total, rows.map(({ name }) => name)]).toEqual([5_000, ["host-9", "host-10", "host-11"]]);
  const last = paginate(all, {
    sort: "name",
    isDescending: true,
    limit: 1,
    only: { group: "1" },
    search: "HOST",
  });
  expect(last).toMatchObject({ total: 2_500, rows: [{ group: 1 }] });
  // The sort is stable.
  expect(paginate(all, { sort: "group", limit: 2 }).rows).toEqual([all[0], all[2]]);
});

test("filters and sorts tasks by their row fields", async () => {
  const cluster = new Cluster();
  cluster.agent(scalars({ cpus: 4, mem: 4096 }));
  const id = cluster.subscribe();
  for (const name of ["t-10", "t-9"]) cluster.launch(name);
  cluster.status(id, "t-9", "TASK_RUNNING");
  const { request } = await followCluster(cluster);
  expect(await request("tasks", { sort: "id" })).toMatchObject({
    total: 2,
    rows: [{ id: "t-9" }, { id: "t-10" }],
  });
  expect(await request("tasks", { state: "TASK_RUNNING" })).toMatchObject({
    total: 1,
    rows: [{ id: "t-9" }],
  });
  expect(await request("tasks", { search: "T-1" })).toMatchObject({ total: 1, rows: [{ id: "t-10" }] });
  expect(await request("tasks", { toString: "x" })).toMatchObject({ total: 0 });
});

test("lists and finds a Kubernetes task by its pod's name", async () => {
  const cluster = new Cluster();
  const agentId = cluster.agent();
  cluster.subscribe({ name: "kubernetes-dev" });
  const task = taskSpec("pod.1", agentId);
  cluster.accept([cluster.offer()], [{ ...task, wire: { name: "default/web-0" } }]);
  const { request } = await followCluster(cluster);
  const rows = [{ id: "pod.1", title: "default/web-0" }];
  expect(await request("tasks", { search: "web-0" })).toMatchObject({ rows });
  expect(JSON.stringify(await request("find", { search: "web-0" }))).toContain('"id":"pod.1"');
});

test("marks operator actions, but not their effects or file reads", async () => {
  const cluster = new Cluster();
  cluster.do({ kind: "raise-format", format: FORMAT_VERSION });
  const agentId = cluster.agent();
  cluster.subscribe();
  cluster.offer();
  const ticket = { id: "t", principal: "kim", role: null, hash: "h", onlyAt: agentId };
  cluster.do({ kind: "create-token", token: ticket, lifeMs: 1_000, askedBy: "kim" });
  cluster.do({ kind: "deactivate-agent", agentId, askedBy: "kim" });
  const { request } = await followCluster(cluster);
  const { marks } = (await request("marks")) as { marks: { kind: string; text: string }[] };
  const actions = marks.filter(({ text }) => text.includes("kim"));
  expect(actions.map(({ text }) => text)).toEqual(["host deactivated by kim"]);
});

test("reports each change once, with the affected parts", async () => {
  const cluster = new Cluster();
  cluster.agent();
  const { tracker } = await followCluster(cluster);
  expect(tracker.take(0).touched).toEqual(["cluster", "marks", "agents"]);
  expect(tracker.take(0).touched).toEqual([]);
});

test("limits a constantly changing part to one notification per second, without delaying other parts", async () => {
  const cluster = new Cluster();
  const id = cluster.subscribe();
  cluster.agent();
  cluster.launch("t");
  const { tracker, applyNewEntries } = await followCluster(cluster);
  tracker.take(0);
  const touchedAt = (ms: number, weightMillis?: number): readonly string[] => {
    cluster.status(id, "t", "TASK_RUNNING");
    if (weightMillis !== undefined)
      cluster.do({ kind: "update-weights", weights: [{ role: asId("dev"), weightMillis }] });
    applyNewEntries();
    return tracker.take(ms).touched;
  };
  expect([touchedAt(100), touchedAt(200), touchedAt(300)]).toEqual([["tasks"], ["tasks"], []]);
  expect(touchedAt(400, 2_000)).toEqual(["roles", "marks"]);
  expect([touchedAt(1_000), touchedAt(1_100)]).toEqual([["tasks"], []]);
});

test("counts the resources of tasks as used, but not those of offers", async () => {
  const cluster = new Cluster();
  const agentId = cluster.agent(scalars({ cpus: 4, mem: 4096 }));
  const id = cluster.subscribe();
  cluster.accept([cluster.offer()], [taskSpec("t", agentId, { resources: scalars({ cpus: 1, mem: 32 }) })]);
  cluster.offer();
  const { request } = await followCluster(cluster);
  expect(await request("overview")).toMatchObject({
    total: { cpus: 4 },
    used: { cpus: 1, mem: 32 },
    offered: { cpus: 3 },
  });
  expect(await request("agents")).toMatchObject({ rows: [{ cpusUsed: 1, memUsed: 32 }] });
  expect(await request(`frameworks/${id}`)).toMatchObject({ cpus: 1, mem: 32, cpusOffered: 3 });
});

test("simulates the log with another weight, and rejects invalid policies", async () => {
  const cluster = new Cluster();
  cluster.agent();
  const id = cluster.subscribe();
  cluster.launch("t");
  cluster.status(id, "t", "TASK_FINISHED");
  cluster.wait(1_000);
  cluster.allocate();
  const { request } = await followCluster(cluster);
  expect(await request("whatif", { weights: "dev:3", quotas: "dev cpus:/1" })).toMatchObject({
    roles: [{ role: "dev", before: { started: 1 }, after: { started: 1 } }],
    assumptions: expect.arrayContaining([expect.stringContaining("These frameworks are modeled")]),
  });
  expect(await request("whatif", { weights: "dev" })).toContain("role:2");
  expect(await request("whatif", { quotas: "dev cpus:3/1" })).toContain("cpus:2/8");
  expect(await request("whatif", { weights: "nobody:2" })).toContain("no framework has the role");
});

const step = (action: string, specId = "/web") => [{ action, specId }];
const RESTART = [step("RestartApplication")];

test.each([
  ["is new", [], [step("ScaleApplication")], 2],
  ["has lost an instance", [["v1", "Running"]], [], 1],
  [
    "is being updated with no new instance placed",
    [
      ["v1", "Running"],
      ["v1", "Running"],
    ],
    RESTART,
    2,
  ],
  [
    "is being updated one instance at a time",
    [
      ["v1", "Running"],
      ["v2", "Provisioned"],
    ],
    RESTART,
    0,
  ],
  ["waits for a dependency", [], [step("ScaleApplication", "/db"), step("ScaleApplication")], 0],
  [
    "has all its instances",
    [
      ["v1", "Running"],
      ["v2", "Provisioned"],
    ],
    [],
    0,
  ],
])(
  "counts unpersisted instances as pending for a service that %s",
  async (_title, existing, steps, waiting) => {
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
    const instances = existing.map(([specVersion, condition], i) => {
      return [`instance/${i}`, { specId: "/web", specVersion, condition, goal: "Running", tasks: {} }];
    });
    putRecords(cluster, "marathon", {
      "spec//web@v2": { kind: "app", definition },
      "wanted//web": "v2",
      "deployment/d1": { id: "d1", steps, step: 0 },
      ...Object.fromEntries(instances),
    });
    const { request } = await followCluster(cluster);
    expect(await request("services")).toMatchObject({ rows: [{ waiting, runs: "httpd -f" }] });
    expect(await request("waiting")).toMatchObject({ total: Math.min(1, waiting) });
  },
);

test("names another framework's tasks after their declared workload, and shows their declared health", async () => {
  const cluster = new Cluster();
  cluster.do({ kind: "raise-format", format: FORMAT_VERSION });
  const agentId = cluster.agent();
  const frameworkId = cluster.subscribe({ name: "gang" });
  const tasks = ["train", "train", "test", "test"].map((name, i) => {
    const wire = { labels: { labels: [{ key: "TEPUI_WORKLOAD", value: `gang:/ml/${name}` }] } };
    return taskSpec(`t${i}`, agentId, { wire });
  });
  cluster.accept([cluster.offer()], tasks);
  for (const id of ["t0", "t1"]) cluster.status(frameworkId, id, "TASK_RUNNING");
  for (const id of ["t2", "t3"]) cluster.status(frameworkId, id, "TASK_FAILED");
  const put = [{ key: "k", value: "", declares: { unreadyTasks: ["t1"] } }];
  cluster.do({ kind: "change-store", store: { owner: "", name: "gang" }, expect: [], put, deleted: [] });
  const { request } = await followCluster(cluster);
  const row = { workload: "ml/train", workloadKind: "framework", workloadId: frameworkId };
  expect(await request("tasks", { search: "ml/train", sort: "id" })).toMatchObject({
    rows: [
      { ...row, id: "t0", isUnhealthy: false },
      { ...row, id: "t1", isUnhealthy: true },
    ],
  });
  expect(JSON.stringify(await request("find", { search: "train" }))).toContain('"name":"ml/train"');
  expect(JSON.stringify(await request("timeline"))).toContain("ml/test task t3 failed");
});
