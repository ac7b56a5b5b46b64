// The rows of `tepui queue`, and the reason that a new task gets.

import { expect, test } from "vitest";
import { expectedStartLines, queueLines } from "../../../src/cli/commands/explain/queue.ts";
import { Explainer } from "../../../src/explain/queue/explainer.ts";
import { diagnoseByName, queueView } from "../../../src/history/index.ts";
import { agentRows } from "../../../src/history/views/agents.ts";
import { overview } from "../../../src/history/views/overview.ts";
import { roleRows } from "../../../src/history/views/roles.ts";
import { skipAt } from "../../../src/kernel/declarations/skips.ts";
import { asId, asMillis } from "../../../src/kernel/ids.ts";
import { createReadFilter } from "../../../src/state/read-filter.ts";
import { completeRecord } from "../../records/complete.ts";
import { scalars } from "../state/support/cluster.ts";
import { createNamespace } from "../state/support/namespaces.ts";
import { demand, PreemptingCluster } from "../state/support/preempting-cluster.ts";
import { SET_REPOSITORY } from "../state/support/volume-backups.ts";

const HOUR_MS = 3_600_000;

/** One namespace fills the only agent for an hour. */
function fullCluster(max: object = {}, preemption = false, filler: "bank" | "shop" = "bank") {
  const cluster = new PreemptingCluster({ preemption });
  cluster.do(createNamespace("bank"));
  cluster.do(createNamespace("shop", { policy: { max } }));
  const [bank, shop] = [cluster.team("bank"), cluster.team("shop")];
  cluster.run(
    { bank, shop }[filler],
    cluster.cpuAgent(2),
    { a: 1, b: 1 },
    { terms: { timeLimitMs: HOUR_MS, isPreemptible: true } },
  );
  const view = (namespace?: string, limit = 100) => {
    const state = createReadFilter(undefined, namespace)?.state(cluster.state) ?? cluster.state;
    return queueView(state, state.wall + 90_000, { limit }, String);
  };
  return { cluster, bank, shop, view };
}

test("a namespace sees its position and start in the whole queue, and no other names", () => {
  const { cluster, bank, shop, view } = fullCluster({}, false, "shop");
  cluster.request(bank, {
    demands: [demand("bank", 2, { name: "secret", id: "1", owner: "banker", timeLimitMs: HOUR_MS })],
  });
  cluster.tick();
  cluster.request(shop, {
    demands: [
      demand("shop", 1, { name: "sweep", count: 3, id: "2", owner: "kim", priority: 5 }),
      demand("shop", 9),
    ],
  });
  expect(view().rows.map(({ name }) => name)).toEqual(["secret", "sweep", "work"]);
  const page = view("shop");
  expect(JSON.stringify(page)).not.toMatch(/bank|secret/);
  expect(queueLines(page).slice(1)).toEqual([
    expect.stringMatching(/^2 +sweep +framework +3 +cpus:1 +kim +5 +1m30s +in 1h58m +\w/),
    expect.stringMatching(
      /^3 +work .+ unknown +no agent has 9 CPUs \(the largest has 2\); request less, or add a larger agent$/,
    ),
    "The estimates apply if all tasks run until their time limits and no other work arrives.",
  ]);
  expect(expectedStartLines(page)).toEqual([
    expect.stringMatching(
      /Z \(in 1h58m\) if all tasks run until their time limits.+; sweep is number 2 of 3 /,
    ),
  ]);
  expect(view("shop", 0)).toMatchObject({ total: 2, length: 3, rows: [] });
});

test("the allocation shows the idle resources that a hold keeps, also to another namespace", () => {
  const cluster = new PreemptingCluster({ preemption: false });
  for (const name of ["bank", "shop"]) cluster.do(createNamespace(name, { policy: { max: {} } }));
  const bank = cluster.team("bank");
  cluster.run(bank, cluster.cpuAgent(4), { a: 1 }, { terms: { timeLimitMs: HOUR_MS, isPreemptible: true } });
  cluster.quota("bank", {}, { cpus: 8 });
  expect(overview(cluster.state).held.cpus).toBe(0);
  cluster.request(bank, { demands: [demand("bank", 4, { id: "1" })] });
  cluster.tick();
  expect(overview(cluster.state)).toMatchObject({ used: { cpus: 1 }, held: { cpus: 3 } });
  expect([...roleRows(cluster.state)].flatMap(({ quota }) => quota)).toMatchObject([{ used: 1, held: 4 }]);
  const rows = [...agentRows(createReadFilter(undefined, "shop")?.state(cluster.state) ?? cluster.state)];
  expect(rows).toMatchObject([{ cpusUsed: 1, held: { cpus: 3 } }]);
  expect(JSON.stringify(rows)).not.toContain("bank");
});

test("work that may use no agent is not called too large", () => {
  const { cluster, shop, view } = fullCluster();
  cluster.request(shop, { demands: [demand("shop", 1, { agentId: asId("gone") })] });
  expect(view().rows).toMatchObject([
    { message: "none of the agents that the task may use is registered; tepui agents list shows the agents" },
  ]);
});

test("at the limit tasks, demand has that reason and no estimated start, and kills nothing", () => {
  for (const [tasks, victims] of [
    [1, 1],
    [0, 0],
  ] as const) {
    const { cluster, shop, view } = fullCluster({ tasks }, true);
    expect(cluster.victimsFor(shop, demand("shop", 1))).toHaveLength(victims);
    if (tasks === 0)
      expect(view().rows).toMatchObject([
        { reason: "at-limit", message: expect.stringContaining("limit tasks (0)"), expectedStart: null },
      ]);
  }
});

test("runs that are not stated as demand follow the queue, with their reason", () => {
  const { cluster, view } = fullCluster();
  const work = { role: "shop", cpus: 1, mem: 32, gpus: 0, priority: 0, instances: 2 };
  const run = (id: string, createdAt: number, more: object = {}) => ({
    id,
    jobId: "shop.a",
    work,
    cause: {},
    createdAt,
    ...more,
  });
  const task = { index: 0, attempt: 1, state: "TASK_ERROR", phase: "waiting", retryAt: 1 };
  const records = {
    "run/new": run("new", 2, { createdBy: "kim" }),
    "run/refused": run("refused", 1),
    "task/refused/0": { ...task, cause: "namespace-limit", message: "too many" },
    "run/serial": run("serial", 3, { work: { ...work, parallel: 1 } }),
    "task/serial/0": { ...task, phase: "live" },
    "run/ended": run("ended", 4, { end: {} }),
  };
  const put = Object.entries(records).map(([key, value]) => ({
    key,
    value: JSON.stringify(completeRecord(key, value)),
  }));
  cluster.state.builtInPrincipal = "";
  cluster.do({ kind: "change-store", store: { owner: "", name: "jobs" }, expect: [], put, deleted: [] });
  expect(view().rows).toMatchObject([
    { position: null, name: "/shop/a", id: "refused", count: 2, reason: "at-limit", message: "too many" },
    { position: null, id: "new", owner: "kim", reason: "not-stated" },
  ]);
});

test("a pod has its cluster's reason, with or without demand, and only its namespace sees it", () => {
  const { cluster, view } = fullCluster();
  cluster.state.builtInPrincipal = "";
  const frameworkId = cluster.subscribe({ name: "kubernetes-dev", roles: [asId("shop")] });
  cluster.request(frameworkId, { demands: [demand("shop", 1, { name: "default/web" })] });
  const pod = (name: string) => ({
    name,
    cpus: 1,
    mem: 8,
    priority: 0,
    createdAt: null,
    reason: `${name}'s`,
  });
  const publish = (summary: object) =>
    cluster.do({
      kind: "change-store",
      store: { owner: "", name: "kubernetes" },
      expect: [],
      put: [
        {
          key: "summary/dev",
          value: JSON.stringify(completeRecord("summary", summary)),
          declares: { paths: ["/shop/dev"] },
        },
      ],
      deleted: [],
    });
  publish({ skips: [skipAt(cluster.state.wall, "node-upgrade-failing", "a1")] });
  const skipsFor = (namespace: string) =>
    diagnoseByName(
      createReadFilter(undefined, namespace)?.state(cluster.state) ?? cluster.state,
      "kubernetes-dev",
      String,
    )[0]?.skips;
  expect([skipsFor("shop")?.length, skipsFor("bank")]).toEqual([1, undefined]);
  publish({ minNodes: 0, addOns: [], store: null });
  expect(view("shop").rows).toMatchObject([{ position: 1, kind: "kubernetes", name: "default/web" }]);
  publish({ pendingPods: { listed: [{ name: 1 }], unlisted: 7 } });
  expect(view("shop").rows).toHaveLength(1);
  publish({ pendingPods: { listed: [pod("default/gated"), pod("default/web")], unlisted: 7 } });
  expect(view("shop").rows).toMatchObject([
    { position: 1, note: "default/web's", message: expect.stringMatching(/.; default.web's$/) },
    { position: null, name: "default/gated", resources: { cpus: 1 }, message: "default/gated's" },
    { position: null, name: "kubernetes-dev pods", count: 7 },
  ]);
  expect(view("bank").rows).toEqual([]);

  const [volume, agentId] = [
    { owner: "namespace:shop", name: "shop/rows" },
    cluster.agent(scalars({ disk: 9 })),
  ];
  cluster.try({ kind: "create-namespace", name: "shop", members: [], policy: {}, quota: null, force: true });
  cluster.do({ kind: "create-volume", ...volume, sizeMb: 1, agentId });
  cluster.do(SET_REPOSITORY);
  cluster.disconnectAgent(agentId);
  publish({ pendingPods: { listed: [{ ...pod("default/web"), volumes: [volume.name] }], unlisted: 0 } });
  expect(view("shop").rows[0]?.note).toMatch(/disconnected.*tepui volume backups shop.rows/);
});

test("a new task learns whether it would wait, and at which limit", () => {
  const { cluster, shop } = fullCluster();
  const waitOf = (role: string, cpus = 1) =>
    new Explainer(cluster.state, asMillis(cluster.now)).explainTask(shop, asId(role), scalars({ cpus })).wait;
  expect([waitOf("shop")?.kind, waitOf("unused")?.kind, waitOf("shop", 3)?.kind]).toEqual([
    "full",
    "full",
    "too-large",
  ]);
  cluster.cpuAgent(2);
  cluster.quota("bank", {}, { cpus: 2 });
  expect([waitOf("shop").kind, waitOf("bank").text]).toEqual([
    "starting",
    expect.stringContaining("role bank uses 2 of its limit of 2 CPUs"),
  ]);
});
