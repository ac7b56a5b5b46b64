// What the leader does with the reports of a failing, slow or wrong cloud, and after a failover or a restore.
import { expect, test } from "vitest";
import { poolInfo } from "../../../../src/explain/cluster/pools.ts";
import { containerEntries } from "../../../../src/frameworks/docker/core/store-entries.ts";
import type { CloudReport } from "../../../../src/kernel/agents/pools.ts";
import { assert } from "../../../../src/kernel/assert.ts";
import { asId, asWallMillis, type LogIndex } from "../../../../src/kernel/ids.ts";
import { FORMAT_VERSION, ROLLBACK_FORMAT } from "../../../../src/state/format.ts";
import { ordersOf } from "../../../../src/state/pools/sizing/decide.ts";
import { visibleState } from "../../../../src/state/read-filter.ts";
import { decideSchedulingPass } from "../../../../src/state/scheduling/pass.ts";
import { nextPlanTimeout } from "../../../../src/state/scheduling/queue-index/timeouts.ts";
import { SearchSchedule } from "../../../../src/state/scheduling/schedule.ts";
import { decodeSnapshot, encodeSnapshot } from "../../../../src/state/snapshot.ts";
import { machineInfo } from "../../../../src/testkit/pools/machine-info.ts";
import { agentSpecOf } from "../../../../src/testkit/quick/cloud.ts";
import { failOver } from "../support/fail-over.ts";
import { MINUTE, Scene } from "./scene.ts";

/** The test plays the cloud. */
class Manual extends Scene {
  constructor(settings: ConstructorParameters<typeof Scene>[0] = {}) {
    super(settings, "no cloud");
  }

  report(report: Partial<CloudReport> = {}) {
    this.submit({ kind: "sync-pool", pool: "batch", report: { created: [], failed: [], ...report } });
    return ordersOf(this.pool());
  }

  list(names: readonly string[], deleted: readonly string[] = []) {
    return this.report({ list: { names, deleted } });
  }

  /** Returns the names that the leader orders. */
  async order(): Promise<readonly string[]> {
    await this.run(20_000);
    return this.list(this.machines().map(({ name }) => name)).create;
  }

  join(name: string, resources?: string) {
    const info = machineInfo(this.cluster.state, this.pool(), name);
    const smaller = info.resources?.map((each) =>
      each.name === resources ? { ...each, scalar: { value: 4 } } : each,
    );
    return this.world.fleet.add(asId(name), agentSpecOf({ ...info, resources: smaller ?? [] })).register();
  }

  /** Rents the machines of the minimum. */
  async rent(): Promise<readonly string[]> {
    const names = await this.order();
    this.report({ created: names });
    for (const name of names) this.join(name);
    await this.run(MINUTE);
    return names;
  }

  hang(name: string): void {
    this.world.fleet.agents.get(asId(name))?.leave(10_000 * MINUTE, true);
  }

  states(): string[] {
    return this.info().machines.map(({ phase }) => phase);
  }

  backup() {
    return encodeSnapshot(this.cluster.state);
  }

  async restore(backup: Uint8Array): Promise<void> {
    const restored = decodeSnapshot(backup);
    assert(restored.ok, "the backup is corrupt");
    this.cluster.state = restored.value;
    this.cluster.apply([{ kind: "ClusterRestored", index: 1 as LogIndex, revokesTokens: false }]);
    this.cluster.elect();
    await this.run(1);
  }
}

test("a refused quota backs the pool off, twice as long each time, and the next pool steps in", async () => {
  const scene = new Manual();
  scene.job("work", { cpus: 8 });
  const [first = ""] = await scene.order();
  expect(scene.report({ failed: [{ name: first, message: "Quota exceeded" }] }).delete).toEqual([first]);
  await scene.run(5_000);
  expect(scene.why("work")).toMatch(/^pool batch orders no machine before .*Quota exceeded/);
  expect(scene.info()).toMatchObject({ wanted: 1, problems: [expect.stringContaining("Quota exceeded")] });
  expect(await scene.order()).toEqual([]);
  await scene.run(MINUTE);
  const [second = ""] = await scene.order();
  scene.report({ failed: [{ name: second, message: "Quota exceeded" }] });
  await scene.run(MINUTE);
  expect(await scene.order()).toEqual([]);
  scene.put({ name: "spare", order: 1 });
  await scene.run(5_000);
  expect(scene.info("spare").wanted).toBe(1);
});

test("machines that were ordered together count as one failure", async () => {
  const scene = new Manual();
  scene.job("work", { cpus: 8, instances: 3 });
  for (const name of await scene.order()) scene.report({ failed: [{ name, message: "Quota exceeded" }] });
  expect(scene.pool().sizing?.backoff?.failures).toBe(1);
  const report = { created: [], failed: [] };
  expect(scene.cluster.submit({ kind: "sync-pool", pool: "other", report }).kind).toBe("rejected");
});

test("a draining machine is not reopened while its agent is away", async () => {
  const scene = new Manual({ idleMs: 0 });
  scene.job("work", {}, 1_000);
  const [name = ""] = await scene.order();
  scene.join(name);
  await scene.run(MINUTE);
  scene.world.fleet.agents.get(asId(name))?.disconnect();
  await scene.run(40 * MINUTE);
  expect(scene.phases()).toEqual(["draining"]);
});

test("a gang gives back the machines that it got if the cloud refuses the rest", async () => {
  const scene = new Manual();
  scene.job("wide", { cpus: 8, instances: 2, gang: true });
  const [got = "", refused = ""] = await scene.order();
  scene.report({ created: [got], failed: [{ name: refused, message: "No valid host" }] });
  scene.join(got);
  await scene.run(30_000);
  expect(scene.phases()).toEqual(["idle", "deleting"]);
});

test("a machine that does not join is deleted, and is refused if it comes late", async () => {
  const scene = new Manual({ bootMs: 2 * MINUTE });
  scene.job("work", {});
  const [name = ""] = await scene.order();
  scene.report({ created: [name] });
  await scene.run(3 * MINUTE + 5_000);
  expect([scene.report().delete, scene.pool().sizing?.backoff?.message]).toEqual([
    [name],
    expect.stringContaining("did not join"),
  ]);
  expect(scene.join(name).kind).toBe("rejected");
  scene.list([], [name]);
  expect([scene.machines(), scene.join(name).kind]).toEqual([[], "rejected"]);
});

test("a drained machine cannot register again before it is deleted", async () => {
  const scene = new Manual({ idleMs: 0 });
  scene.job("work", {}, 1_000);
  const [name = ""] = await scene.order();
  scene.join(name);
  await scene.run(MINUTE);
  expect(scene.phases()).toEqual(["draining"]);
  const spec = agentSpecOf(machineInfo(scene.cluster.state, scene.pool(), name));
  expect(scene.world.fleet.add(asId("again"), spec).register().kind).toBe("rejected");
});

test("a failure that is reported after the agent has joined deletes nothing", async () => {
  const scene = new Manual();
  scene.job("work", {});
  const [name = ""] = await scene.order();
  scene.join(name);
  expect(scene.report({ failed: [{ name, message: "timeout" }] }).delete).toEqual([]);
  await scene.run(MINUTE);
  expect([scene.phases(), scene.running()]).toEqual([["open"], 1]);
});

test("a machine whose creation timed out counts toward the maximum, and is deleted if it appears later", async () => {
  const scene = new Manual({ max: 1 });
  scene.job("work", {});
  const [name = ""] = await scene.order();
  scene.report({ failed: [{ name, message: "timeout" }] });
  scene.list([], [name]);
  expect(scene.phases()).toEqual(["deleting"]);
  await scene.run(2 * MINUTE);
  scene.list([], [name]);
  await scene.run(5_000);
  expect(scene.list([name])).toMatchObject({ create: [], delete: [name] });
});

test("a deletion counts only once a later list lacks the machine", async () => {
  const scene = new Manual({ max: 1, bootMs: 1 });
  scene.job("work", {});
  const [name = ""] = await scene.order();
  scene.report({ created: [name] });
  await scene.run(3 * MINUTE);
  scene.list([name], [name]);
  scene.list([]);
  expect(scene.phases()).toEqual(["deleting"]);
  expect(scene.info().problems).toContainEqual(expect.stringContaining(`has not deleted ${name}`));
});

test("names that the leader has not issued are left alone", async () => {
  const scene = new Manual();
  scene.job("work", {});
  const [own = ""] = await scene.order();
  const foreign = [
    "database",
    "batch-1",
    "batch-other-3",
    "batch-c-",
    "batch-c-03",
    "batch-c-1e1",
    "batch-c-999999",
  ];
  expect(scene.list([own, ...foreign]).delete).toEqual([]);
  expect(scene.machines()).toHaveLength(1);
});

test("a list that omits a running machine proves nothing, and is a problem", async () => {
  const scene = new Manual({ bootMs: MINUTE });
  scene.job("work", { cpus: 8, instances: 2 });
  const [running = "", late = ""] = await scene.order();
  scene.report({ created: [running, late] });
  scene.join(running);
  await scene.run(3 * MINUTE);
  scene.list([], [late]);
  await scene.run(3 * MINUTE);
  expect([scene.phases(), scene.running()]).toEqual([["open", "deleting"], 1]);
  expect(scene.info().problems).toContainEqual(expect.stringContaining("omits the running machine"));
});

test("machines that are smaller than the settings say are not rented again for the same work", async () => {
  const scene = new Manual();
  scene.job("work", { cpus: 8 });
  const [name = ""] = await scene.order();
  scene.join(name, "cpus");
  await scene.run(MINUTE);
  expect(await scene.order()).toEqual([]);
  scene.submit({ kind: "mark-agent-gone", agentId: asId(name) });
  await scene.run(5 * MINUTE);
  expect(await scene.order()).toEqual([]);
  expect(scene.why("work")).toContain("cannot run it");
  scene.put({ machine: "cpus:16;mem:8192" });
  expect(await scene.order()).toHaveLength(1);
});

test("a failover closes and orders nothing while agents and frameworks reconnect", async () => {
  const scene = new Scene();
  scene.job("work", { cpus: 8, instances: 4 });
  await scene.run(MINUTE);
  for (let round = 0; round < 3; round++) {
    failOver(scene.cluster);
    await scene.run(MINUTE);
  }
  expect([scene.phases(), scene.largest, scene.running()]).toEqual([["open", "open", "open", "open"], 4, 4]);
});

test("a new leader gives a booting machine time to register before its timeout counts", async () => {
  const scene = new Manual({ bootMs: 5_000 });
  scene.job("work", {});
  const [name = ""] = await scene.order();
  failOver(scene.cluster);
  await scene.run(12_000);
  expect(scene.join(name).kind).toBe("accepted");
});

test.each([
  [true, "deleting"],
  [false, "kept"],
])(
  "after a restore, a lost machine is adopted or, if ephemeral is %s, ends as %s",
  async (isEphemeral, phase) => {
    const scene = new Manual({ max: 2, ...(isEphemeral && { isEphemeral }) });
    await scene.run(MINUTE);
    const backup = scene.backup();
    scene.put({ min: 2 });
    const [back = "", silent = ""] = await scene.order();
    await scene.restore(backup);
    scene.put({ min: 2 });
    await scene.run(2 * MINUTE);
    expect(scene.report().create).toEqual([]);
    scene.list([back, silent]);
    expect(scene.join(back).kind).toBe("accepted");
    expect(await scene.order()).toEqual([]);
    await scene.run(12 * MINUTE);
    expect(scene.phases()).toEqual(["open", phase]);
  },
);

/** A permanent pool of one machine, beside an agent that stays connected. */
async function withOneMachine(hasVolume = false) {
  const scene = new Manual({ min: 1, max: 1 });
  scene.world.addAgent("own", 1);
  const [name = ""] = await scene.rent();
  if (hasVolume)
    scene.submit({ kind: "create-volume", owner: "", name: "rows", sizeMb: 10, agentId: asId(name) });
  return { scene, name };
}

test.each([ROLLBACK_FORMAT, FORMAT_VERSION])(
  "no list deletes a machine that is kept for its data, but an operator does: format %i",
  async (format) => {
    const { scene, name } = await withOneMachine(true);
    scene.cluster.state.format = format;
    const request = { kind: "delete-pool-machine", pool: "batch", name } as const;
    expect(scene.cluster.submit(request).kind).toBe("rejected");
    scene.submit({ kind: "mark-agent-gone", agentId: asId(name) });
    for (const names of [[], [name], [], [], [name]]) {
      await scene.run(MINUTE);
      expect([scene.list(names, [name]).delete, scene.phases()]).toEqual([[], ["kept"]]);
    }
    scene.submit(request);
    expect(scene.report().delete).toEqual([name]);
    scene.list([], [name]);
    expect(scene.machines()).toEqual([]);
  },
);

test("a hung machine without data is a problem, and is deleted and replaced", async () => {
  const { scene, name } = await withOneMachine();
  scene.hang(name);
  await scene.run(5 * MINUTE);
  expect(scene.info().problems).toEqual([
    expect.stringContaining(`cannot reach ${name}: it is deleted unless`),
  ]);
  expect([scene.states(), scene.list([name])]).toMatchObject([["unreachable"], { create: [], delete: [] }]);
  await scene.run(10 * MINUTE);
  expect(scene.report().delete).toEqual([name]);
  scene.list([], [name]);
  expect(await scene.order()).toHaveLength(1);
});

test.each<[string, (scene: Manual, name: string) => unknown]>([
  [
    "a volume",
    (scene, name) =>
      scene.submit({ kind: "create-volume", owner: "", name: "v", sizeMb: 1, agentId: asId(name) }),
  ],
  ["data that the restored log lacks", (scene) => scene.restore(scene.backup())],
  [
    "the files of a container",
    (scene, agentId) => {
      const container = {
        id: "1",
        name: "db",
        namespace: "a",
        definition: { mounts: [] },
        home: { agentId },
      };
      const [key = "", , , declares = {}] = containerEntries(undefined, container as never).at(-1) ?? [];
      const store = { owner: "", name: "docker" };
      scene.submit({
        kind: "change-store",
        store,
        expect: [],
        put: [{ key, value: "{}", declares }],
        deleted: [],
      });
    },
  ],
])("a hung machine that may hold %s stays, also after its agent is marked gone", async (data, prepare) => {
  const { scene, name } = await withOneMachine();
  const prepared = prepare(scene, name);
  scene.hang(name);
  await prepared;
  await scene.run(26 * 60 * MINUTE);
  expect(scene.info().machines).toMatchObject([
    { phase: "unreachable", reason: expect.stringContaining(data) },
  ]);
  scene.submit({ kind: "mark-agent-gone", agentId: asId(name) });
  await scene.run(MINUTE);
  expect(scene.phases()).toEqual(["kept"]);
});

test("a lost machine frees its place once the lists have omitted it for two minutes", async () => {
  const { scene, name } = await withOneMachine(true);
  scene.hang(name);
  await scene.run(3 * MINUTE);
  scene.list([]);
  await scene.run(5 * MINUTE);
  expect([scene.list([name]).create, scene.list([]).create, scene.list([]).create]).toEqual([[], [], []]);
  await scene.run(3 * MINUTE);
  expect(scene.list([])).toMatchObject({ create: [expect.any(String)], delete: [] });
});

test.each([true, false])("a pool that loses every agent recovers: ephemeral %s", async (isEphemeral) => {
  const scene = new Scene({ min: 2, max: 2, ...(isEphemeral && { isEphemeral }) });
  scene.service("/a/web", { cpus: 5, instances: 2 });
  await scene.run(5 * MINUTE);
  const lost = [...scene.cloud.servers];
  for (const agent of scene.world.fleet.agents.values()) agent.leave(1_000 * MINUTE, true);
  await scene.run(30 * MINUTE);
  expect([scene.phases(), scene.running(), scene.largest]).toEqual([["open", "open"], 2, 3]);
  expect(lost.filter((name) => scene.cloud.servers.has(name))).toEqual([]);
});

test("masters that no agent reaches delete none of the machines that had joined", async () => {
  const scene = new Manual({ min: 2, max: 2, isEphemeral: true });
  const names = await scene.rent();
  for (const name of names) scene.hang(name);
  for (let round = 0; round < 12; round++) {
    await scene.run(5 * MINUTE);
    const { create, delete: deleted } = scene.report();
    scene.report({ created: create });
    scene.list(
      scene.machines().flatMap(({ name }) => (deleted.includes(name) ? [] : name)),
      deleted,
    );
    expect(deleted.filter((name) => names.includes(name))).toEqual([]);
  }
  expect(scene.largest).toBe(3);
});

test("orders that wait for slow creations do not time out, and orders that nothing takes do", async () => {
  const scene = new Manual({ max: 12 });
  scene.job("wide", { cpus: 8, instances: 12, gang: true });
  for (const name of await scene.order()) {
    await scene.run(100_000);
    expect(scene.report({ created: [name] }).delete).toEqual([]);
    scene.join(name);
  }
  await scene.run(MINUTE);
  expect([scene.running(), scene.largest]).toEqual([12, 12]);
  scene.put({ min: 13, max: 13 });
  const late = await scene.order();
  await scene.run(6 * MINUTE);
  expect(scene.info().problems).toEqual([expect.stringContaining(`has not created ${late}`)]);
  await scene.run(11 * MINUTE);
  expect(scene.report().delete).toEqual(late);
});

test("refusals neither raise the wanted size nor add machine hours", async () => {
  const scene = new Manual({ min: 2 });
  for (let round = 0; round < 3; round++) {
    const names = await scene.order();
    scene.report({ failed: names.map((name) => ({ name, message: "Quota exceeded" })) });
    await scene.run(50_000);
    expect([names.length, scene.info().wanted, scene.info().machineHours]).toEqual([2, 2, 0]);
    await scene.run(4 * MINUTE);
    scene.list([], names);
  }
});

test("a pool says whether pool run is running, and its end is a problem", async () => {
  const scene = new Manual();
  expect(scene.info()).toMatchObject({ hasRunner: false, problems: [] });
  await scene.order();
  expect(scene.info().hasRunner).toBe(true);
  scene.submit({ kind: "size-pools", silentPools: ["batch"] });
  await scene.run(3 * MINUTE);
  expect(scene.info()).toMatchObject({
    hasRunner: false,
    problems: [expect.stringContaining("start tepui pool run")],
  });
});

test("an error of pool run is the reason of an ordered machine and of waiting work, and a problem", async () => {
  const scene = new Manual();
  scene.job("train", {});
  await scene.order();
  scene.report({ error: "it cannot get an invitation" });
  await scene.run(3 * MINUTE);
  const cause = "tepui pool run batch fails: it cannot get an invitation";
  expect(scene.why("train")).toContain(`1 machine of pool batch is needed, but ${cause}`);
  expect(scene.info()).toMatchObject({
    machines: [{ phase: "creating", reason: cause }],
    problems: [expect.stringContaining(cause)],
  });
});

test("a machine's reason names its volume, but only to those who see the whole state", async () => {
  const { scene } = await withOneMachine(true);
  scene.put({ min: 0 });
  await scene.run(MINUTE);
  expect(scene.info().machines[0]?.reason).toMatch(/^it has a volume \(.*rows.*\)$/);
  const visible = visibleState(scene.cluster.state, null, { name: "kim", role: "member" });
  expect(poolInfo(visible, scene.pool(), visible.wall).machines[0]?.reason).toBe("it has a volume");
});

test("the queue plans a gang without a hold again when the backoff of the pool ends", async () => {
  const scene = new Manual({ min: 1, max: 2 });
  await scene.rent();
  scene.job("train", { cpus: 8, instances: 2, gang: true });
  const [name = ""] = await scene.order();
  scene.report({ failed: [{ name, message: "Quota exceeded" }] });
  const { until = 0 } = scene.pool().sizing?.backoff ?? {};
  await scene.run(until - scene.cluster.now - 1_000);
  const { state, now, clock } = scene.cluster;
  const searches = new SearchSchedule();
  decideSchedulingPass(state, { now, wall: asWallMillis(clock.wallMs()), searches });
  expect(state.preemption.holds.size).toBe(0);
  expect(nextPlanTimeout(state, searches)).toBe(until);
});
