// Tests the timeline, the readable events and the comparison of two points in time.

import { expect, test } from "vitest";
import type { MemberRole } from "../../../src/access/namespaces.ts";
import { fetchTimeline } from "../../../src/cli/client/timeline.ts";
import { SECRET_PREFIX } from "../../../src/frameworks/shared/tasks/secrets.ts";
import type { Timeline } from "../../../src/history/index.ts";
import { COMPARED_ROWS_MAX } from "../../../src/history/limits.ts";
import type { Comparison } from "../../../src/history/timeline/compare.ts";
import { skipAt, withSkip } from "../../../src/kernel/declarations/skips.ts";
import { SECRET_STORE } from "../../../src/state/secrets/store.ts";
import { scalars } from "../state/support/cluster.ts";
import { newImage } from "../state/support/images.ts";
import { demand, PreemptingCluster } from "../state/support/preempting-cluster.ts";
import { crash, deploy, follow, member, write } from "./recorded-work.ts";

const MANY_MARKS = 1_000;

test("describes a service's changes, folds its crashes and hides them from other namespaces", async () => {
  const cluster = new PreemptingCluster();
  deploy(cluster, "/shop/web", "a", {}, "kim");
  deploy(cluster, "/shop/web", "b", { instances: 3 });
  deploy(cluster, "/shop/web", "c", { instances: 3, mem: 32, env: { KEY: "hunter2" } });
  crash(cluster, "/shop/web", "shop_web.1");
  deploy(cluster, "/bank/ledger", "a", {}, "lee");
  crash(cluster, "/shop/web", "shop_web.2");
  write(cluster, "marathon", { "wanted//shop/web": "b" });
  write(cluster, "marathon", { "failure//shop/web": 7, "deployment/x": {} });
  write(cluster, "marathon", { "deployment/x": undefined });
  const { lines } = await follow(cluster, 3);
  expect(await lines({ search: " /SHOP/web " })).toEqual([
    "shop/web rolled back to v2 (mem 32 → 64, env changed)",
    "shop/web crashed ×2 (on host-1: status 3)",
    "shop/web v3 deployed by ci (mem 64 → 32, env changed)",
    "shop/web scaled from 2 to 3 by ci",
    "shop/web created by kim (2 instances)",
  ]);
  expect(await lines({ search: "shop_web.1" })).toEqual(["shop/web crashed (on host-1: status 3)"]);
  expect(await lines({ problems: "true" })).toHaveLength(1);
  expect(await lines({}, member("bank"))).toEqual([
    "bank/ledger created by lee (2 instances)",
    "Master m1 was elected leader (term 1)",
  ]);
});

test.each([
  [12, () => "status 3", "on b: status 3 (6 times); on a: status 3 (6 times)"],
  [12, (i: number) => `port ${i}`, "on b (6 times), a (6 times); the latest: on b: port 11"],
  [MANY_MARKS + 20, () => "status 3", "on b: status 3 (510 times); on a: status 3 (510 times)"],
])("a line of %i crashes has the place and cause of each", async (count, messageOf, detail) => {
  const cluster = new PreemptingCluster();
  for (let i = 0; i < count; i++)
    crash(cluster, "/web", `web.${i}`, { host: "ab"[i % 2], message: messageOf(i) });
  const { lines } = await follow(cluster, MANY_MARKS + 10);
  expect(await lines({ search: "web" })).toEqual([`web crashed ×${count} (${detail})`]);
});

test("marks all crashes of one write, which stores only the last as the service's failure", async () => {
  const cluster = new PreemptingCluster();
  const instances = (condition: string, end: object) =>
    Object.fromEntries(
      ["a", "b"].map((host) => {
        const tasks = { _app: { id: host, hostPorts: [], ipAddresses: [], ...end } };
        return [`instance/${host}`, { specId: "/web", condition, place: { agentId: host, host }, tasks }];
      }),
    );
  const end = { state: "TASK_FAILED", message: "status 3" };
  write(cluster, "marathon", instances("Running", {}));
  write(cluster, "marathon", {
    ...instances("Scheduled", end),
    "failure//web": { taskId: "b", host: "b", ...end },
  });
  expect(await (await follow(cluster)).lines({ search: "web" })).toEqual([
    "web crashed ×2 (on b: status 3; on a: status 3)",
  ]);
});

test("marks each skip of the frameworks and the master once, for those who may see the object", async () => {
  const cluster = new PreemptingCluster();
  const first = [{ ...skipAt(1, "deadline-missed", "night"), count: 4 }];
  const second = withSkip(first, skipAt(2, "deadline-missed", "night"));
  for (const [successCount, skips] of [first, second, second].entries())
    write(cluster, "jobs", {
      "progress/shop.report": { schedules: {}, met: [], successCount, failureCount: 0, skips },
    });
  const skips = [skipAt(1, "retries-exhausted"), { ...skipAt(1, "restored"), reason: "of-a-later-release" }];
  write(cluster, "marathon", { "skips//shop/web": { skips } });
  write(cluster, "docker", { "container-state/a": { namespace: "shop", name: "a", skips } });
  write(cluster, "kubernetes", {
    "cluster/dev": { spec: { name: "dev", role: "shop" } },
    "summary/dev": { minNodes: 0, addOns: [], store: null, skips: [skipAt(1, "node-upgrade-failing", "a")] },
  });
  for (let i = 0; i < 2; i++) cluster.do({ kind: "record-skip", reason: "removal-delayed" });
  const { lines } = await follow(cluster);
  const leader = expect.stringMatching(/^The leader did not mark .* not replaced$/);
  expect(await lines({ problems: "true" }, member("shop"))).toEqual([
    leader,
    "shop/dev did not upgrade a node because new nodes fail to start (agent a)",
    "shop/a did not restart a task because no attempts were left",
    "shop/web did not restart a task because no attempts were left",
    "shop/report skipped a run because its starting deadline had passed ×5 (schedule night)",
  ]);
  expect(await lines({ problems: "true" }, member("bank"))).toEqual([leader]);
});

test("does not fold the crashes before and after a deployment", async () => {
  const cluster = new PreemptingCluster();
  for (const version of ["a", "b"]) {
    deploy(cluster, "/web", version, { cmd: version });
    crash(cluster, "/web", version);
  }
  expect(await (await follow(cluster)).lines({ search: "web" })).toHaveLength(4);
});

test("counts the lost and replaced tasks of an unreachable agent in its line", async () => {
  const cluster = new PreemptingCluster();
  const agentId = cluster.cpuAgent(4);
  const frameworkId = cluster.subscribe({ name: "marathon", failoverTimeoutMs: 1_000_000 });
  const ids = ["shop_web", "bank_ledger"].map((name) => `${name}.instance-0123abcd-1`);
  cluster.run(frameworkId, agentId, Object.fromEntries(ids.map((id) => [id, 1])));
  deploy(cluster, "/shop/web", "a", {});
  const instance = { specId: "/shop/web", goal: "Running", place: { agentId, host: "host" }, tasks: {} };
  write(cluster, "marathon", { "instance/1": instance });
  cluster.disconnectAgent(agentId);
  cluster.wait(75_000);
  cluster.do({ kind: "expire" });
  write(cluster, "marathon", { "instance/1": undefined });
  const { lines } = await follow(cluster);
  expect((await lines())[0]).toBe(
    "host unreachable: 2 tasks affected, 1 marked for replacement (shop/web, bank/ledger)",
  );
  expect((await lines({}, member("shop")))[0]).toBe(
    "host unreachable: 1 task marked for replacement (shop/web)",
  );
  expect(await lines({ search: "ledger" })).toEqual(["bank/ledger task unreachable on host"]);
});

test("marks each decision of the autoscaler once", async () => {
  const cluster = new PreemptingCluster();
  deploy(cluster, "/shop/web", "a", {});
  const record = { policy: {}, decisions: [{ at: 1, from: 2, to: 4, reason: "CPU use is high" }] };
  for (const status of ["", "paused"])
    write(cluster, "marathon", { "autoscaler//shop/web": { ...record, status } });
  const { lines } = await follow(cluster);
  expect((await lines({}, member("shop")))[0]).toBe("shop/web autoscaled from 2 to 4 (CPU use is high)");
  expect((await lines({}, member("bank"))).join()).not.toContain("autoscaled");
});

test("members see the preemptions of their namespace, without the other namespace's name", async () => {
  const cluster = new PreemptingCluster();
  const agentId = cluster.cpuAgent(1);
  cluster.quota("bank", { cpus: 1 });
  const [shop, bank] = [cluster.team("shop"), cluster.team("bank")];
  cluster.run(shop, agentId, { batch: 1 });
  cluster.victimsFor(bank, demand("bank", 1, { name: "ledger" }));
  cluster.tick(120_000);
  const { lines } = await follow(cluster);
  expect((await lines())[0]).toMatch(/^batch preempted \(on host for ledger,/);
  expect((await lines({}, member("shop")))[0]).toMatch(/^batch preempted \(on host for a task of another/);
  expect(await lines({ search: "ledger" }, member("shop"))).toEqual([]);
  expect((await lines({}, member("bank"))).slice(0, 2)).toEqual([
    expect.stringMatching(/started a preemption \(1 task on host\)$/),
    "bank quota changed (guarantee 1 cpus)",
  ]);
});

test("describes runs, Compose projects, Kubernetes and many agents", async () => {
  const cluster = new PreemptingCluster();
  for (let i = 0; i < 3; i++) cluster.cpuAgent(1);
  const run = { jobId: "shop.report", createdAt: 0, cause: { kind: "schedule" } };
  write(cluster, "jobs", { "run/r": run });
  write(cluster, "jobs", { "run/r": { ...run, end: { outcome: "failed", message: "status 1", at: 4_000 } } });
  const definition = { config: { Labels: { "com.docker.compose.project": "app" } } };
  for (const name of ["a", "b", "c"])
    write(cluster, "docker", {
      [`container/${name}`]: { definition },
      [`container-state/${name}`]: { namespace: "shop", name, error: "" },
    });
  const exited = { namespace: "shop", name: "a", error: "", exitCode: 2, finishedAt: 1 };
  write(cluster, "docker", { "container-state/a": exited });
  write(cluster, "docker", { "container-state/a": undefined });
  write(cluster, "kubernetes", { "cluster/dev": { spec: { name: "dev", role: "shop" } } }, [
    "kim",
    "/shop/dev",
  ]);
  expect((await (await follow(cluster)).lines({}, member("shop"))).slice(0, -1)).toEqual([
    "shop/dev Kubernetes created by kim",
    "shop/a container removed",
    "shop/a container exited with code 2",
    "shop/app 3 containers created (shop/c, shop/b, shop/a)",
    "shop/report run failed (after 4 s: status 1)",
    "shop/report run started on schedule",
    "3 agents joined the cluster (host)",
  ]);
});

test("pages through a long log, finds a name at its start, and shows what followed a time", async () => {
  const cluster = new PreemptingCluster();
  for (let i = 0; i < 30; i++) deploy(cluster, `/s${i}`, "a", {});
  const { get, lines } = await follow(cluster, 2);
  expect(await lines({ search: "s1" })).toEqual(["s1 created by ci (2 instances)"]);
  const first = await get<Timeline>("timeline", { limit: "20" });
  const second = await get<Timeline>("timeline", { limit: "20", before: String(first.older) });
  expect([first.lines.length, second.lines.length, second.older]).toEqual([20, 11, null]);
  const at = new Date(first.lines[9]?.wall ?? 0).toISOString();
  const around = await get<Timeline>("timeline", { at, limit: "1", later: "2" });
  expect([...around.later, ...around.lines].map(({ subject }) => subject.name)).toEqual([
    "s22",
    "s21",
    "s20",
  ]);
});

test("says when a line's repeats began on an older page", async () => {
  const cluster = new PreemptingCluster();
  deploy(cluster, "/web", "a", {});
  crash(cluster, "/web", "web.1");
  for (const path of ["/b", "/c"]) deploy(cluster, path, "a", {});
  crash(cluster, "/web", "web.2");
  const { get } = await follow(cluster);
  const newest = async (limit: string) =>
    (await get<Timeline>("timeline", { limit })).lines.find(({ kind }) => kind === "failure");
  expect(await newest("2")).toMatchObject({ action: "crashed", count: 1, hasEarlier: true });
  expect(await newest("9")).toMatchObject({ action: "crashed", count: 2, hasEarlier: false });
});

test("a segment with many marks keeps the count of a crash loop and the deployment before it", async () => {
  const cluster = new PreemptingCluster();
  deploy(cluster, "/web", "a", {});
  for (let i = 0; i < MANY_MARKS; i++) crash(cluster, "/web", `web.${i}`);
  expect(await (await follow(cluster, Infinity)).lines({ search: "web" })).toEqual([
    `web crashed ×${MANY_MARKS} (on host-1: status 3)`,
    "web created by ci (2 instances)",
  ]);
});

test("lists and counts are exact among many other marks, and the slider says when it samples", async () => {
  const cluster = new PreemptingCluster();
  for (let i = 0; i < 1_200; i++) {
    crash(cluster, `/bank/s${i}`, `t${i}`);
    if (i % 60 !== 0) continue;
    crash(cluster, "/shop/backup", `backup.${i}`);
    cluster.wait(120_000);
  }
  const { get, lines } = await follow(cluster, Infinity);
  expect(await lines({ search: "backup" })).toEqual(["shop/backup crashed ×20 (on host-1: status 3)"]);
  const { lines: all } = await fetchTimeline(get, { problems: "true", search: "crashed" });
  expect(all.reduce((sum, { count }) => sum + count, 0)).toBe(1_220);
  expect(await get("marks", { limit: "100" })).toMatchObject({ isSample: true, marks: { length: 100 } });
  expect(await get("marks", { limit: "100" }, member("shop"))).toMatchObject({
    isSample: false,
    marks: { length: 21 },
  });
});

test("finds raw events by a service's name, and summarizes them without JSON", async () => {
  const cluster = new PreemptingCluster();
  cluster.run(cluster.subscribe(), cluster.cpuAgent(2), { "shop_web.1": 1, other: 1 });
  crash(cluster, "/shop/web", "shop_web.1");
  const { get } = await follow(cluster);
  const { events } = await get<{ events: { kind: string; summary: string }[] }>("events", {
    search: "shop/web",
  });
  expect(events[0]?.summary).toBe("marathon: put failure//shop/web (state TASK_FAILED, host host-1)");
  expect(events.filter(({ kind }) => kind === "TaskLaunched")).toHaveLength(1);
});

test("compares two points in time, and redacts definitions for viewers", async () => {
  const cluster = new PreemptingCluster();
  const [agentId, frameworkId] = [cluster.cpuAgent(2), cluster.team("shop")];
  deploy(cluster, "/shop/web", "a", { env: { KEY: "hunter1" } });
  const from = String(cluster.entries().length);
  deploy(cluster, "/shop/web", "b", { env: { KEY: "hunter2" }, mem: 32 });
  const added = Array.from({ length: COMPARED_ROWS_MAX + 1 }, (_, i) => `bank.j${i}`);
  const job = { dependencies: [], schedules: [], run: {} };
  write(cluster, "jobs", Object.fromEntries(added.map((id) => [`job/${id}`, job])));
  cluster.run(frameworkId, agentId, { t: 1 });
  cluster.quota("bank", { cpus: 1 });
  cluster.do({ kind: "deactivate-agent", agentId });
  const { get } = await follow(cluster);
  const all = await get<Comparison>("compare", { from });
  expect(all).toMatchObject({
    services: { rows: [{ fields: ["mem", "env"], after: { env: { KEY: "hunter2" } } }] },
    jobs: { total: COMPARED_ROWS_MAX + 1, rows: { length: COMPARED_ROWS_MAX } },
    tasks: { rows: [{ before: 0, after: 1, started: 1, ended: 0 }] },
    agents: { rows: [{ after: expect.stringContaining("deactivated") }] },
    quotas: { rows: [{ before: null, after: "guarantee 1 cpus" }] },
  });
  const seenBy = async (role: MemberRole) =>
    JSON.stringify(await get("compare", { from }, member("shop", role)));
  expect(await seenBy("developer")).toContain("hunter2");
  expect(await seenBy("viewer")).toContain("(redacted)");
  expect(await seenBy("viewer")).not.toMatch(/hunter|bank/);
  expect(await get("compare", {})).toContain('"from" must be');
});

test("an upload is not called an image", async () => {
  const cluster = new PreemptingCluster();
  const upload = { ...newImage(1, []), upload: {} };
  cluster.do({ kind: "add-images", owner: "", images: [upload] });
  cluster.do({ kind: "remove-images", owner: "", ids: [upload.id] });
  const { lines } = await follow(cluster);
  expect((await lines()).join()).toMatch(/^Upload \w+ removed,Upload \w+ added/);
});

test("a comparison has secrets, volumes and tokens with their authors, for those who may view them", async () => {
  const cluster = new PreemptingCluster();
  const agentId = cluster.agent(scalars({ cpus: 1, disk: 100 }));
  const setSecret = (askedBy: string) =>
    cluster.do({
      kind: "change-store",
      store: SECRET_STORE,
      expect: [],
      put: [{ key: `${SECRET_PREFIX}shop/key`, value: askedBy }],
      deleted: [],
      askedBy,
    });
  setSecret("lee");
  const from = String(cluster.entries().length);
  setSecret("kim");
  cluster.do({ kind: "create-volume", owner: "", name: "bank/data", sizeMb: 1, agentId, askedBy: "lee" });
  const token = { id: "0badcafe", principal: "robot", role: "viewer", hash: "" };
  cluster.do({ kind: "create-token", token, lifeMs: null, askedBy: "ada" });
  const { get } = await follow(cluster);
  const version = expect.stringMatching(/^version \d+$/);
  expect(await get("compare", { from })).toMatchObject({
    secrets: { rows: [{ before: version, after: version, changes: [{ by: "kim" }] }] },
    volumes: { rows: [{ subject: { id: "bank/data" }, before: null, changes: [{ by: "lee" }] }] },
    tokens: { rows: [{ after: "token 0badcafe, viewer", changes: [{ by: "ada" }] }] },
  });
  const totalsFor = async (role: MemberRole) => {
    const { secrets, volumes, tokens } = await get<Comparison>("compare", { from }, member("shop", role));
    return [secrets.total, volumes.total, tokens.total];
  };
  expect(await totalsFor("developer")).toEqual([1, 0, 0]);
  expect(await totalsFor("viewer")).toEqual([0, 0, 0]);
});

test("a service that is created again has none of its predecessor's versions", async () => {
  const cluster = new PreemptingCluster();
  const [first, deletedAt, second, third] = [1, 2, 3, 4].map((day) => `2027-01-0${day}T00:00:00.000Z`);
  const definition = { id: "/web", version: first };
  write(cluster, "marathon", { [`spec//web@${first}`]: { definition, deletedAt } });
  deploy(cluster, "/web", second ?? "", {});
  deploy(cluster, "/web", third ?? "", { mem: 32 });
  const { get, lines } = await follow(cluster);
  expect(await get("services/%2Fweb")).toMatchObject({ versions: [{ version: third }, { version: second }] });
  expect((await lines({ search: "web" }))[0]).toContain("web v2 deployed");
});
