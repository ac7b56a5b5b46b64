// Numbered members, as a developer in a namespace uses them.
// Guards: data.

import { setTimeout as sleep } from "node:timers/promises";
import { describe, expect } from "vitest";
import type { VolumeInfo } from "../../../src/contract/named-volumes.ts";
import type { ServiceMember } from "../../../src/frameworks/services/api/responses.ts";
import { assertDefined } from "../../../src/kernel/assert.ts";
import type { Cluster } from "../cluster/cluster.ts";
import { clusterTests } from "../cluster/tests.ts";
import { until } from "../cluster/until.ts";
import type { User } from "../cluster/user.ts";

/** Each test has its own cluster, because most leave volumes or lost agents behind. */
function test(name: string, body: (cluster: Cluster) => Promise<void>): void {
  describe("members", () => {
    clusterTests({ agents: [{}, {}, {}] }, (cluster) => cluster.createNamespace("shop")).inProcessOnly(
      name,
      body,
    );
  });
}

const SAY = "echo $TEPUI_MEMBER_NAME is $TEPUI_MEMBER of $TEPUI_MEMBER_PEERS and $TEPUI_MEMBER_STATE";
const SLOW = `${SAY}; sleep 5; touch ready; sleep 9000`;
const CEPH = "volume ceph 127.0.0.1:3300 --pool rbd --ceph-user client.tepui --key-file -";
const CEPH_KEY = "AQBvaBFZAAAAABAA9VHgwCg3rWn8fMaX8KL01A==";
const NEVER_READY = "sleep 8000; touch ready";
const CHECK = {
  protocol: "COMMAND",
  command: { value: "test -f ready" },
  intervalSeconds: 1,
  delaySeconds: 1,
  gracePeriodSeconds: 9_000,
};

function database(fields: object = {}) {
  return {
    id: "/shop/db",
    cmd: SLOW,
    cpus: 0.1,
    mem: 32,
    instances: 3,
    labels: { TEPUI_MEMBERS: "true" },
    container: { type: "MESOS", volumes: [{ name: "data", containerPath: "data" }] },
    healthChecks: [CHECK],
    ...fields,
  };
}

async function start(cluster: Cluster, fields: object = {}): Promise<User> {
  const kim = await cluster.member("kim", "shop");
  await kim.run("apply -f -", database(fields));
  return kim;
}

async function members(user: User): Promise<readonly ServiceMember[]> {
  return JSON.parse(await user.get("/v2/members/shop/db")).members;
}

function untilUnreachable(user: User): Promise<void> {
  return until(
    async () => expect(await user.get("/v2/apps/shop/db/tasks")).toContain("TASK_UNREACHABLE"),
    900_000,
  );
}

async function volumes(user: User): Promise<Record<string, VolumeInfo>> {
  const all: VolumeInfo[] = JSON.parse(await user.run("volume ls --json"));
  return Object.fromEntries(all.map((each) => [each.name, each]));
}

async function agentOf(cluster: Cluster, number: number) {
  const { host } = (await members(cluster.admin))[number - 1] ?? {};
  return assertDefined(
    cluster.agents.find(({ hostname }) => hostname === host),
    "the member's agent",
  );
}

/** @returns the distinct sets of ready members during the work, in order, as in `123` */
async function readySets(user: User, work: Promise<unknown>): Promise<readonly string[]> {
  const [sets, progress]: [string[], { isDone: boolean }] = [[], { isDone: false }];
  const done = work.finally(() => Object.assign(progress, { isDone: true }));
  for (let isLast = false; !isLast; await sleep(100)) {
    isLast = progress.isDone;
    const set = (await members(user)).flatMap(({ number, isReady }) => (isReady ? number : [])).join("");
    if (set !== sets.at(-1)) sets.push(set);
  }
  await done;
  return sets;
}

test("members start together on different agents, each with its name and its volume, and adopt existing volumes", async (cluster) => {
  const kim = await cluster.member("kim", "shop");
  await kim.run("volume create data-1 --size 50M");
  const adopted = (await volumes(kim))["shop/data-1"];
  const { output } = await kim.succeeds(`service run db --members -n 3 -v data:data -- '${SAY}; sleep 9000'`);
  expect(output).not.toContain("same directory");
  const all = await members(kim);
  expect(new Set(all.map(({ host }) => host)).size).toBe(3);
  expect(Object.keys(await volumes(kim)).sort()).toEqual(["shop/data-1", "shop/data-2", "shop/data-3"]);
  expect((await volumes(kim))["shop/data-1"]).toMatchObject({
    path: adopted?.path,
    users: [{ taskId: all[0]?.taskId }],
  });
  expect(await kim.run("logs db-2")).toContain("db-2 is 2 of db-1,db-2,db-3 and new");
  expect(await kim.run("service show db")).toMatch(/db-2 +\S+ +ready.* shop\/data-2/);
  expect(await kim.get("/v2/apps/shop/db/tasks")).toContain('"member":3');
  expect((await kim.succeeds("service rm db")).output).toContain("tepui volume rm shop/data-3");
});

test("an update takes one member at a time, from the highest, also if the minimum would allow two", async (cluster) => {
  const kim = await start(cluster, { instances: 5 });
  const before = await volumes(kim);
  const sets = await readySets(kim, kim.run("apply -f -", database({ instances: 5, env: { A: "b" } })));
  expect(sets.filter((set) => set !== "12345")).toEqual(["1234", "1235", "1245", "1345", "2345"]);
  expect(await kim.run("logs db-2")).toContain("and existing");
  for (const [name, { path }] of Object.entries(await volumes(kim))) expect(path).toBe(before[name]?.path);
});

test("a broken update stops at its first member, also across a failover, and a rollback repairs that one", async (cluster) => {
  const kim = await start(cluster);
  const before = await members(kim);
  await kim.run("apply -d -f -", database({ cmd: NEVER_READY }));
  await sleep(20_000);
  await cluster.restart(cluster.services);
  await sleep(20_000);
  expect(await members(kim)).toMatchObject([before[0], before[1], { isReady: false }]);
  const sets = await readySets(kim, kim.run("service rollback db"));
  expect([sets.every(({ length }) => length >= 2), sets.at(-1)]).toEqual([true, "123"]);
});

test("members without a quorum get a fix together", async (cluster) => {
  const kim = await cluster.member("kim", "shop");
  await kim.run("apply -d -f -", database({ cmd: NEVER_READY }));
  await sleep(10_000);
  const before = (await members(kim)).map(({ taskId }) => taskId);
  await kim.run("apply -d --force -f -", database({ cmd: `${SAY}; ${NEVER_READY}` }));
  await until(async () =>
    expect((await members(kim)).filter(({ taskId }) => taskId && !before.includes(taskId))).toHaveLength(3),
  );
});

test("scaling adds and removes the highest numbers, restarts no other member, and keeps the volumes", async (cluster) => {
  const kim = await start(cluster);
  const founders = await members(kim);
  await kim.run("service scale db 5");
  expect(await kim.run("logs db-5")).toContain("db-5 is 5 of db-1,db-2,db-3,db-4,db-5 and added");
  const before = await volumes(kim);
  await kim.run("service restart db --member 2");
  await kim.run("service scale db 3");
  expect(await members(kim)).toMatchObject([founders[0], { number: 2, isReady: true }, founders[2]]);
  await kim.run("service scale db 4");
  expect((await volumes(kim))["shop/data-4"]).toMatchObject({
    path: before["shop/data-4"]?.path,
    users: [{}],
  });
  const kill = await kim.request("DELETE", `/v2/apps/shop/db/tasks/${founders[0]?.taskId}?scale=true`);
  expect(kill).toMatchObject({ status: 422, text: expect.stringContaining("highest numbers") });
});

test("neither a restart nor a scale-down takes the majority", async (cluster) => {
  const kim = await start(cluster, {
    instances: 4,
    cmd: "test $TEPUI_MEMBER_STATE = new || sleep 60; touch ready; sleep 9000",
  });
  await kim.run("service restart db --member 1 -d");
  expect(await kim.fails("service restart db --member 2")).toContain(
    "db-2 is needed for the service's minimum",
  );
  await kim.run("service restart db --member 2 -d --force");
  expect(await readySets(kim, kim.run("service scale db 3"))).not.toContain("3");
  expect(await kim.fails("service restart db --member 4")).toContain("has no member 4");
});

test("an unreachable member keeps its number until its agent is gone, whatever the user asks for", async (cluster) => {
  const kim = await start(cluster, { container: undefined });
  const [agent, { taskId } = {}] = [await agentOf(cluster, 3), (await members(kim))[2]];
  agent.cutOff();
  await untilUnreachable(kim);
  const refusal = await kim.fails("service replace db --member 3 --force");
  await kim.request("DELETE", `/v2/apps/shop/db/tasks/${taskId}?wipe=true`);
  for (const count of [2, 3]) await kim.run(`service scale db ${count} -d --force`);
  await cluster.services[0]?.stop("SIGKILL");
  cluster.services[0]?.start();
  await sleep(600_000);
  expect(await members(kim)).toMatchObject([{}, {}, { number: 3, taskId }]);
  await cluster.admin.run(`${/agents mark-gone \S+/.exec(refusal)?.[0]}`);
  await until(async () => expect(await members(kim)).toMatchObject([{}, {}, { number: 3, isReady: true }]));
});

test("why suggests replacing a member whose disk is gone, and the old volume survives the agent's return unused", async (cluster) => {
  const kim = await start(cluster);
  const [agent, old] = [await agentOf(cluster, 2), (await volumes(kim))["shop/data-2"]];
  expect(await kim.fails("service replace db --member 2")).toContain("db-2 is running");
  const reconnect = agent.cutOff();
  await untilUnreachable(kim);
  expect((await kim.attempt("why db")).output).toContain("tepui service replace /shop/db --member 2");
  const viewer = await cluster.member("lee", "shop", "viewer");
  expect(await viewer.fails("service replace db --member 2")).toMatch(/denied|not allowed|may not/i);
  await kim.run("service replace db --member 2 -d");
  await cluster.services[0]?.stop("SIGKILL");
  cluster.services[0]?.start();
  await until(async () =>
    expect((await members(kim))[1]).toMatchObject({ isReady: true, state: "existing" }),
  );
  expect(await kim.run("logs db-2")).toContain("and replaced");
  reconnect();
  await cluster.ready();
  await kim.run("service rm db");
  await kim.run("apply -f -", database());
  const after = await volumes(kim);
  expect(Object.values(after).filter(({ path }) => path === old?.path)).toMatchObject([
    { name: expect.stringMatching(/^shop\/data-2-replaced-\d+$/), status: "available", users: [] },
  ]);
  expect(after["shop/data-2"]?.users).toHaveLength(1);
});

test("the last copy is replaced only by force", async (cluster) => {
  const kim = await start(cluster, { instances: 1 });
  await (await agentOf(cluster, 1)).losePower();
  await untilUnreachable(kim);
  expect(await kim.fails("service replace db --member 1")).toContain("no other member is ready");
  expect(await kim.run("service replace db --member 1 --force")).toContain("db-1 is replaced, and ready");
});

test("a forced replacement stops a running member first", async (cluster) => {
  const kim = await start(cluster);
  const old = (await volumes(kim))["shop/data-3"];
  await kim.run("service replace db --member 3 --force");
  expect(await kim.run("logs db-3")).toContain("and replaced");
  expect((await volumes(kim))["shop/data-3"]?.path).not.toBe(old?.path);
});

for (const [kind, fields] of Object.entries({ with: {}, without: { container: undefined } }))
  test(`a drain moves members ${kind} volumes, and keeps the majority`, async (cluster) => {
    const kim = await start(cluster, { instances: 5, ...fields });
    const { hostname } = await agentOf(cluster, 1);
    const sets = await readySets(kim, cluster.admin.run(`agents drain ${hostname} --wait 600`));
    expect(sets.filter(({ length }) => length < 3)).toEqual([]);
    await until(async () =>
      expect((await members(kim)).filter(({ host, isReady }) => isReady && host !== hostname)).toHaveLength(
        5,
      ),
    );
  });

test("after a drain, the problem list says how to spread the members again", async (cluster) => {
  const kim = await start(cluster);
  const { hostname } = await agentOf(cluster, 1);
  await cluster.admin.run(`agents drain ${hostname} --wait 600`);
  await cluster.admin.run(`agents reactivate ${hostname}`);
  const remedy = async () =>
    /2 of 3 members .*?`tepui (volume move \S+ --to \w+)/.exec(
      await kim.get("/tepui/v1/history/problems"),
    )?.[1];
  await until(async () => expect(await remedy()).toContain(hostname));
  await kim.run(`${await remedy()}`);
  await until(async () =>
    expect(new Set((await members(kim)).flatMap(({ host }) => host ?? [])).size).toBe(3),
  );
  expect(await remedy()).toBeUndefined();
});

test("why names the command that frees an instance from its lost persistent volume", async (cluster) => {
  const volumes = [{ containerPath: "data", mode: "RW", persistent: { size: 10 } }];
  const kim = await start(cluster, { labels: {}, instances: 1, container: { type: "MESOS", volumes } });
  const tasks = async () => JSON.parse(await kim.get("/v2/apps/shop/db/tasks")).tasks;
  const [{ host, id }] = await tasks();
  const command = `service replace /shop/db --instance ${id.replace(/\._app\.\d+$/, "")}`;
  expect((await kim.attempt(command)).output).toContain(`is running on ${host}`);
  const agent = assertDefined(
    cluster.agents.find(({ hostname }) => hostname === host),
    "the agent",
  );
  const reconnect = agent.cutOff();
  await untilUnreachable(kim);
  expect((await kim.attempt("why db")).output).toContain(`tepui ${command}`);
  await kim.run(command);
  await until(async () => expect(await kim.get("/v2/apps/shop/db/tasks")).toContain("TASK_RUNNING"));
  reconnect();
  await sleep(120_000);
  expect(await tasks()).toMatchObject([{ id, state: "TASK_KILLED" }, { state: "TASK_RUNNING" }]);
  expect(await kim.run("service volumes")).toMatch(new RegExp(`${host}.*retained|retained.*${host}`));
});

test("one member's crash loop does not delay the return of another", async (cluster) => {
  const kim = await cluster.member("kim", "shop");
  const cmd = "test $TEPUI_MEMBER = 1 || exit 1; touch ready; sleep 9000";
  await kim.run("apply -f -", database({ cmd, instances: 1, backoffSeconds: 200 }));
  await kim.run("service scale db 2 -d");
  await sleep(10_000);
  const [{ taskId } = { taskId: "" }] = await members(kim);
  await kim.request("DELETE", `/v2/apps/shop/db/tasks/${taskId}`);
  await sleep(20_000);
  const [first, second] = await members(kim);
  expect([first?.isReady, first?.taskId === taskId, second?.taskId]).toEqual([true, false, null]);
});

test("a member on Ceph moves by itself when its agent is cut off, and the old task is killed on its return", async (cluster) => {
  await cluster.admin.run(CEPH, CEPH_KEY);
  const volumes = [{ name: "data", containerPath: "data", driver: "rbd" }];
  const kim = await start(cluster, { container: { type: "MESOS", volumes } });
  const agent = await agentOf(cluster, 2);
  const reconnect = agent.cutOff();
  await until(
    async () =>
      expect(
        (await members(kim)).filter(({ isReady, host }) => isReady && host !== agent.hostname),
      ).toHaveLength(3),
    300_000,
  );
  const moved = await members(kim);
  reconnect();
  await cluster.ready();
  await sleep(30_000);
  expect(await members(kim)).toEqual(moved);
  expect((await kim.run("ps")).match(/db-2/g)).toHaveLength(1);
});

test("a member that crashes after it was ready is delayed like any instance", async (cluster) => {
  const kim = await cluster.member("kim", "shop");
  await kim.run(
    "apply -d -f -",
    database({ cmd: "touch ready; sleep 5; exit 1", instances: 1, backoffSeconds: 200 }),
  );
  await sleep(60_000);
  expect(await members(kim)).toMatchObject([{ state: "existing", taskId: null }]);
  expect(await kim.get("/v2/apps/shop/db/tasks")).toMatch(/\._app\.1"/);
});

test("with UNIQUE, a further member does not take the agent of one that restarts or has another version", async (cluster) => {
  const constraints = [["hostname", "UNIQUE"]];
  const kim = await start(cluster, { constraints });
  await kim.run("apply -d -f -", database({ constraints, instances: 4, env: { A: "b" } }));
  await kim.run("service restart db --member 1 --force -d");
  await sleep(30_000);
  expect((await members(kim)).map(({ isReady }) => isReady)).toEqual([true, true, true, false]);
  expect(Object.keys(await volumes(kim))).not.toContain("shop/data-4");
});

test("definitions that would break the numbers, the names or the volumes are refused", async (cluster) => {
  const kim = await start(cluster);
  await kim.run("service run plain -- sleep 9000");
  const refusals: readonly (readonly [object, string])[] = [
    [{ labels: {} }, "must keep TEPUI_MEMBERS"],
    [{ id: "/shop/plain", container: undefined }, "cannot get members"],
    [{ id: "/shop/db-2", labels: {}, instances: 1 }, "is the name of a member of /shop/db"],
    [{ id: "/shop/other" }, "would both write to the volume shop/data-1"],
    [{ instances: 101 }, "MEMBERS_MAX"],
    [
      { upgradeStrategy: { maximumOverCapacity: 1, minimumHealthCapacity: 1 } },
      "two tasks would have one number",
    ],
    [
      { unreachableStrategy: { inactiveAfterSeconds: 1, expungeAfterSeconds: 1 } },
      "may still run with its number",
    ],
    [{ labels: { TEPUI_MEMBERS: " Yes", TEPUI_CANARY: "1" } }, "cannot be used with members"],
  ];
  for (const [fields, text] of refusals)
    expect(await kim.fails("apply -f -", database(fields))).toContain(text);
});
