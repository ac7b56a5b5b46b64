// What a member and an admin see when Ceph fails under an agent that stays connected.
// Guards: nothing beyond simulations/worlds/ceph/ceph-world.test.ts.
import { setTimeout as sleep } from "node:timers/promises";
import { expect } from "vitest";
import { assertDefined } from "../../../src/kernel/assert.ts";
import type { Cluster } from "../cluster/cluster.ts";
import { clusterTests } from "../cluster/tests.ts";
import { sleeper } from "./running.ts";

const CONFIGURE = "volume ceph 127.0.0.1 --pool rbd --ceph-user tepui --key-file -";
const FAILOVER_MS = 120_000;
const volumes = [{ name: "data", containerPath: "data", driver: "rbd" }];
const APP = sleeper("db", 1, { container: { type: "MESOS", volumes }, taskKillGracePeriodSeconds: 300 });
const POD = {
  id: "/shop/db",
  containers: [
    { name: "main", resources: { cpus: 1, mem: 32 }, exec: { command: { shell: "sleep 9000" } }, volumes },
  ],
};

const { inProcessOnly: test } = clusterTests({ agents: [{}, {}, {}] }, async (cluster) => {
  await cluster.createNamespace("shop");
  await cluster.admin.run(CONFIGURE, "first");
});

/** Ends the previous test's faults, and starts the workload. */
async function start(cluster: Cluster, command = "service apply -", definition: object = APP) {
  const { admin } = cluster;
  const ceph = assertDefined(cluster.ceph, "the simulated Ceph");
  const wasCutOff = ceph.cutOff.size > 0;
  ceph.cutOff.clear();
  await admin.attempt("service rm shop --force");
  await sleep(wasCutOff ? 90_000 : 10_000);
  const kim = await cluster.member("kim", "shop");
  await kim.run(command, definition);
  await sleep(10_000);
  const running = async (): Promise<readonly string[]> =>
    JSON.parse(await admin.get("/tasks")).tasks.flatMap(({ id, state }: Record<string, string>) =>
      state === "TASK_RUNNING" ? id : [],
    );
  const clients = () => [...ceph.clients].filter(({ address }) => !ceph.blocklist.has(address));
  const [first, before] = [assertDefined(clients()[0], "a client"), await running()];
  const problems = () => admin.get("/tepui/v1/history/problems");
  async function expectReplaced(): Promise<void> {
    expect(await running()).toHaveLength(1);
    expect(await running()).not.toEqual(before);
    expect(clients()).toHaveLength(1);
    expect(clients()).not.toContain(first);
  }
  async function expectUndisturbed(): Promise<void> {
    expect([await running(), clients()]).toEqual([before, [first]]);
  }
  return { admin, kim, ceph, first, clients, problems, expectReplaced, expectUndisturbed };
}

for (const [kind, command, definition] of [
  ["an app", "service apply -", APP],
  ["a pod", "service apply -", POD],
  ["a job", "job run db -d -v data:data --volume-driver rbd -- sleep 200", {}],
] as const)
  test(`${kind} that is blocked on an agent without Ceph runs elsewhere within two minutes`, async (cluster) => {
    const { kim, ceph, first, problems, expectReplaced } = await start(cluster, command, definition);
    expect(await problems()).not.toContain("Ceph");
    ceph.cutOff.add(first.machine);
    const deadline = sleep(FAILOVER_MS);
    await kim.shows("why db", `is stalled on agent ${first.machine}`);
    await deadline;
    await expectReplaced();
    expect(await problems()).toContain(`Agent ${first.machine} cannot reach Ceph`);
    if (kind !== "a job") return;
    await kim.run("job wait db");
    await kim.run("job rm db");
  });

test("a requested move does not wait for a blocked task", async (cluster) => {
  const { kim, first, expectReplaced } = await start(cluster);
  first.isStalled = true;
  await Promise.all([kim.run("volume move data"), sleep(FAILOVER_MS)]);
  await expectReplaced();
});

test("an outage for all stops nothing, even if the holder's client recovers last", async (cluster) => {
  const { ceph, first, problems, expectUndisturbed } = await start(cluster);
  for (const { hostname } of cluster.agents) ceph.cutOff.add(hostname);
  await sleep(180_000);
  expect(await problems()).toContain("is stalled");
  expect(await problems()).not.toContain("cannot reach Ceph");
  first.isStalled = true;
  ceph.cutOff.clear();
  await sleep(120_000);
  first.isStalled = false;
  await sleep(120_000);
  await expectUndisturbed();
  expect(await problems()).not.toContain("Ceph");
});

for (const [step, reason] of [
  ["sample", "a part of the image responds to nobody"],
  ["setMetadata", "Ceph accepts no writes"],
])
  test(`nothing moves while ${reason}`, async (cluster) => {
    const { ceph, first, expectUndisturbed } = await start(cluster);
    const { intercept } = ceph;
    ceph.intercept = (each, apply) =>
      each.name === step ? Promise.reject(new Error("timed out")) : intercept(each, apply);
    first.isStalled = true;
    await sleep(FAILOVER_MS);
    [ceph.intercept, first.isStalled] = [intercept, false];
    await expectUndisturbed();
  });

test("a file system with errors is mounted again, unless it needs a manual repair", async (cluster) => {
  const { kim, ceph, first, clients, expectReplaced } = await start(cluster);
  const image = assertDefined(ceph.images.get(first.image), "the image");
  image.errors = "repairable";
  await sleep(30_000);
  await expectReplaced();
  expect(await kim.run("events")).toContain("its file system has errors");
  image.errors = "severe";
  await kim.shows("why db", "needs a manual repair");
  await sleep(5_000);
  delete image.errors;
  await sleep(60_000);
  expect(clients()).toEqual([]);
  await kim.run("service scale db 0 --force");
  await kim.run("service scale db 1");
  await expectReplaced();
});

test("a full pool is announced, is named as the cause, and stops nothing", async (cluster) => {
  const { admin, kim, ceph, problems, expectUndisturbed } = await start(cluster);
  ceph.space = "nearly full";
  await sleep(80_000);
  expect(await problems()).toContain("The Ceph pool rbd is nearly full");
  await kim.run("volume create spare --driver rbd");
  ceph.space = "full";
  await kim.run("volume rm spare");
  await sleep(FAILOVER_MS);
  expect(await kim.run("why db")).toContain("the Ceph pool rbd is full");
  expect((await admin.succeeds("volume ceph")).stderr).toMatch(/not deleted yet.*pool rbd is full/);
  ceph.space = "available";
  await sleep(40_000);
  await expectUndisturbed();
  expect(await problems()).not.toContain("Ceph");
});

test("new settings name the mounts that they have not reached, until their tasks restart", async (cluster) => {
  const { admin, kim, problems, expectReplaced, expectUndisturbed } = await start(cluster);
  const warning = "have not reached the mounts of shop/data";
  expect((await admin.succeeds(CONFIGURE, "first")).stderr).not.toContain(warning);
  expect(await admin.fails(`${CONFIGURE.replace(".1", ".1:6789")} --encrypt`, "first")).toContain(
    "needs protocol 2",
  );
  expect((await admin.succeeds(`${CONFIGURE} --encrypt`, "first")).stderr).toContain(warning);
  expect(await admin.run(CONFIGURE, "second")).toContain("127.0.0.1:3300, user tepui, encrypted");
  await sleep(20_000);
  expect(await problems()).toContain(warning);
  expect((await admin.succeeds("volume ceph")).stderr).toContain(warning);
  await expectUndisturbed();
  await kim.run("service restart db");
  await expectReplaced();
  expect(await problems()).not.toContain(warning);
  expect(await admin.run(`${CONFIGURE} --no-encrypt`, "second")).not.toContain("encrypted");
});

test("a task that waits on an agent without Ceph starts elsewhere, and no other follows it there", async (cluster) => {
  const { admin, kim, ceph, first } = await start(cluster);
  const [broken = "", spare] = cluster.agents.flatMap(({ hostname }) =>
    hostname === first.machine ? [] : hostname,
  );
  ceph.cutOff.add(broken);
  for (const host of [first.machine, spare]) await admin.run(`agents deactivate ${host}`);
  await kim.run("service run waiting -d -v waiting:data --volume-driver rbd -- sleep 9000");
  await kim.shows("why waiting", `is stalled on agent ${broken}`);
  await admin.run(`agents reactivate ${first.machine}`);
  await sleep(90_000);
  await kim.run("service run later -d -v later:data --volume-driver rbd -- sleep 9000");
  await sleep(10_000);
  expect([...ceph.clients]).toMatchObject(Array(3).fill({ machine: first.machine, isMounted: true }));
});
