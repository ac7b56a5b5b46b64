// Tests the last change of each kind of workload, and who may read its values.
import { expect, test } from "vitest";
import type { LastChange } from "../../../src/history/index.ts";
import { MARK_FIELDS_MAX } from "../../../src/history/limits.ts";
import { lastChangeLines } from "../../../src/host/format/timeline-lines.ts";
import { asId } from "../../../src/kernel/ids.ts";
import type { Reader } from "../../../src/state/read-filter.ts";
import { PreemptingCluster } from "../state/support/preempting-cluster.ts";
import { crash, deploy, follow, member, write } from "./recorded-work.ts";

const MANY_MARKS = 1_000;

async function lastChange(cluster: PreemptingCluster, subject: string, reader?: Reader, query = {}) {
  const last = await (await follow(cluster, Infinity)).get<LastChange>(
    "last-change",
    { subject, ...query },
    reader,
  );
  return lastChangeLines(last).map((line) => line.replace(/, at \S+Z \(entry \d+\)$/, "").trim());
}

test("scaling does not hide the change of a definition, also for a task, a group and an earlier position", async () => {
  const cluster = new PreemptingCluster();
  deploy(cluster, "/shop/web", "a", { env: { DB: "db1" } });
  const at = `${cluster.entries().length}`;
  deploy(cluster, "/shop/web", "b", { env: { DB: "db2" } }, "kim");
  for (const instances of [3, 4])
    deploy(cluster, "/shop/web", `c${instances}`, { env: { DB: "db2" }, instances }, "lee");
  deploy(cluster, "/shop/web2", "a", {});
  const task = "shop_web.instance-0123abcd-1";
  cluster.run(cluster.subscribe({ name: "marathon" }), cluster.cpuAgent(1), { [task]: 1 });
  for (const subject of ["shop/web", "/shop/web", task])
    expect(await lastChange(cluster, subject)).toEqual([
      "Last change: shop/web scaled from 3 to 4 by lee",
      "Last change of the definition: shop/web v2 deployed by kim",
      "env.DB: db1 → db2",
    ]);
  expect(await lastChange(cluster, "shop")).toEqual(["Last change: shop/web2 created by ci (2 instances)"]);
  expect(await lastChange(cluster, "shop/web", undefined, { at })).toEqual([
    "Last change: shop/web created by ci (2 instances)",
  ]);
});

test("a viewer gets no confidential values, nobody gets passwords, and another team gets nothing", async () => {
  const cluster = new PreemptingCluster();
  const fields = (n: number) => ({
    mem: n,
    env: { KEY: `hunter${n}`, [`ONLY${n}`]: "hunter" },
    configs: [{ containerPath: "/etc/a", contentKey: `config/abcdef${n}` }],
    storage: { driverOptions: { o: `user=hunter${n},password=swordfish${n}` } },
  });
  const writeAll = (n: number) => {
    deploy(cluster, "/shop/web", `${n}`, fields(n));
    write(cluster, "jobs", { "job/shop.report": { run: fields(n) } }, ["kim", "/shop/report"]);
  };
  writeAll(1);
  const from = `${cluster.entries().length}`;
  writeAll(2);
  const { get } = await follow(cluster, 2);
  const requests = [
    ["timeline", {}],
    ["compare", { from }],
    ["last-change", { subject: "shop/web" }],
    ["last-change", { subject: "shop.report" }],
  ] as const;
  for (const [view, query] of requests) {
    const seenBy = async (reader: Reader) => JSON.stringify(await get(view, query, reader));
    expect(await seenBy(member("shop")), view).toMatch(/^(?!.*swordfish)(?=.*hunter2).*abcdef2/);
    expect(await seenBy(member("shop", "viewer")), view).not.toMatch(/hunter|abcdef|swordfish/);
    expect(await seenBy(member("bank")), view).not.toMatch(/shop|hunter/);
  }
  expect(await get("timeline", { search: "hunter2" }, member("shop", "viewer"))).toMatchObject({ lines: [] });
  expect((await lastChange(cluster, "shop/report", member("shop", "viewer"))).slice(0, 3)).toEqual([
    "Last change: shop/report job changed by kim",
    "run.mem: 1 → 2",
    "run.env.KEY: changed (you may not view the values)",
  ]);
});

test("finds the changes of a renamed container, and those of a pod's cluster", async () => {
  const cluster = new PreemptingCluster();
  // The services' store identifies the principal of the built-in frameworks.
  deploy(cluster, "/web", "a", {});
  const container = (Memory: number) => ({
    "container/a": { definition: { hostConfig: { Memory }, config: { Image: "db:2" } } },
  });
  const named = (name: string) => ({ "container-state/a": { namespace: "shop", name } });
  write(cluster, "docker", { ...container(1), ...named("new_db") }, ["kim", "/shop/new_db"]);
  write(cluster, "docker", named("db"));
  expect(await lastChange(cluster, "shop/db")).toEqual([
    "Last change: shop/new_db container created by kim (db:2)",
  ]);
  write(cluster, "docker", container(2), ["lee", "/shop/db"]);
  expect(await lastChange(cluster, "shop/db")).toEqual([
    "Last change: shop/db container updated by lee",
    "Memory: 1 → 2",
  ]);
  for (const minNodes of [1, 0])
    write(cluster, "kubernetes", { "cluster/dev": { spec: { name: "dev", role: "shop", minNodes } } }, [
      "kim",
      "/shop/dev",
    ]);
  cluster.subscribe({ name: "kubernetes-dev", roles: [asId("shop")] });
  const pod = { name: "default/db", cpus: 1, mem: 1, priority: 0, createdAt: null, reason: "" };
  write(cluster, "kubernetes", { "summary/dev": { pendingPods: { listed: [pod], unlisted: 0 } } });
  for (const subject of ["default/db", "kubernetes-dev"])
    expect(await lastChange(cluster, subject)).toEqual([
      "Last change: shop/dev Kubernetes scaled by kim",
      "minNodes: 1 → 0",
    ]);
});

test("names the author of a service that a large request does not list", async () => {
  const cluster = new PreemptingCluster();
  write(cluster, "marathon", { "wanted//a": "v", "wanted//b": "v", "wanted//c": "other" }, ["kim", "/a"]);
  expect(await lastChange(cluster, "b")).toEqual(["Last change: b created by kim"]);
  expect(await lastChange(cluster, "c")).toEqual(["Last change: c created"]);
});

test("limits the fields of a change, and keeps the part of a long value that differs", async () => {
  const cluster = new PreemptingCluster();
  for (const version of ["a", "b"]) {
    const labels = Object.fromEntries(
      Array.from({ length: MARK_FIELDS_MAX + 1 }, (_, i) => [`l${i}`, version]),
    );
    deploy(cluster, "/web", version, { cmd: "x".repeat(5_000) + version, labels });
  }
  const lines = await lastChange(cluster, "web");
  expect(lines[1]).toMatch(/^cmd: …x{20}a → …x{20}b$/);
  expect(lines.slice(MARK_FIELDS_MAX + 1)).toEqual(["and 2 more fields"]);
});

test("a segment with many marks keeps every change, and changes are not folded", async () => {
  const cluster = new PreemptingCluster();
  for (const mem of [1, 2, 3]) write(cluster, "jobs", { "job/report": { run: { mem } } });
  for (let i = 0; i < MANY_MARKS; i++) crash(cluster, `/s${i}`, `t${i}`);
  expect(await (await follow(cluster, Infinity)).lines({ changes: "true" })).toEqual([
    "report job changed",
    "report job changed",
    "report job created",
  ]);
});

test("the request for a group does not mark its unchanged services as changed", async () => {
  const cluster = new PreemptingCluster();
  deploy(cluster, "/shop/db", "a", {});
  write(cluster, "marathon", { "wanted//shop/web": "b" }, ["kim", "/shop/db", "/shop/web"]);
  const timeline = JSON.stringify(await (await follow(cluster, Infinity)).get("timeline", { search: "kim" }));
  expect(timeline).toContain("shop/web");
  expect(timeline).not.toContain("shop/db");
});
