// Replays tasks that started before their framework stated any demand, so that only their launches describe them.
// Guards: nothing.
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { gangs } from "../../../examples/gang/gang.ts";
import { sum } from "../../../src/allocator/index.ts";
import { placementLabel } from "../../../src/frameworks/sdk/pure.ts";
import { startFramework } from "../../../src/host/framework/index.ts";
import { withLogSource } from "../../../src/host/log-source/open.ts";
import type { AgentId } from "../../../src/kernel/ids.ts";
import { portResources } from "../../../src/placement/room.ts";
import { FORMAT_VERSION } from "../../../src/state/format.ts";
import { createClusterState, encodeSnapshot } from "../../../src/state/snapshot.ts";
import { simulate } from "../../../src/testkit/index.ts";
import { readLogRange } from "../../../src/whatif/recording/log-range.ts";
import type { LogRange } from "../../../src/whatif/report/report.ts";
import { whatif } from "../../../src/whatif/whatif.ts";
import { Cluster, launchGroup, scalars, type TaskOverrides, taskSpec } from "../state/support/cluster.ts";

const MEMBER = { cpus: 3, terms: { gang: "train" } };

async function replayWithout({ snapshot, entries }: LogRange, agent: string) {
  const report = await whatif(snapshot, entries, { without: [agent] });
  if (!report.ok) throw new Error(report.error);
  const { baseline, other, unknowns } = report.value;
  const [before, after] = [baseline, other].map(({ rows }) =>
    rows.find(({ started, waiting }) => started + waiting > 0),
  );
  return { before, after, unknowns };
}

/** Agent `a` has 4 CPUs. */
class TwoAgents extends Cluster {
  readonly a: AgentId;
  readonly b: AgentId;
  readonly #id = this.subscribe();
  #start = { snapshot: encodeSnapshot(createClusterState()), index: 0 };

  constructor(cpusOfB = 4) {
    super();
    this.do({ kind: "raise-format", format: FORMAT_VERSION });
    const add = (cpus: number) =>
      this.agent(sum([scalars({ cpus, mem: 4_096, disk: 4_096 }), portResources([80, 81, 82])]));
    [this.a, this.b] = [add(4), add(cpusOfB)];
    this.do({ kind: "request", frameworkId: this.#id, demands: [], budgets: [], protectsOtherTasks: false });
  }

  on(agentId: AgentId, respond: (offers: ReturnType<Cluster["allocate"]>) => void): void {
    this.wait(500);
    this.do({ kind: "revive", frameworkId: this.#id, roles: [] });
    respond(this.allocate().filter((offer) => offer.agentId === agentId));
    this.decline(this.#id, [...this.state.offers.keys()], 1_000);
  }

  start(id: string, agentId: AgentId, overrides: TaskOverrides): void {
    this.on(agentId, (offers) => this.accept(offers, [taskSpec(id, agentId, overrides)]));
    this.acknowledge(this.#id, id, this.status(this.#id, id, "TASK_RUNNING").uuid);
  }

  finishAfter(ms: number, ...ids: string[]): void {
    this.wait(ms);
    for (const id of ids) this.acknowledge(this.#id, id, this.status(this.#id, id, "TASK_FINISHED").uuid);
  }

  replayFromHere(): void {
    this.#start = { snapshot: encodeSnapshot(this.state), index: this.log.length };
  }

  without(agentId: AgentId) {
    this.wait(60_000);
    this.subscribe({ name: "last", roles: [] });
    return replayWithout({ ...this.#start, entries: this.entries().slice(this.#start.index) }, agentId);
  }
}

test("a gang of tepui/framework that started at once needs room for all tasks, on its type of GPU", async () => {
  const logDir = await mkdtemp(join(tmpdir(), "tepui-whatif-"));
  onTestFinished(() => rm(logDir, { recursive: true }));
  const onA100: typeof gangs = {
    ...gangs,
    decide: (gang, context) =>
      gangs.decide(gang, {
        ...context,
        agents: context.agents.map((agent) => ({
          ...agent,
          take: (resources) => agent.take({ ...resources, gpuType: "a100" }),
        })),
      }),
  };
  const agents = ["a100", "a100", "t4"].map((type, at) => ({
    gpus: 1,
    attributes: { "gpu-type": type, rack: `r${at}` },
  }));
  const recording = simulate({ seed: 1, masters: 1, shrinkFor: 0, logDir, agents }, async (cluster) => {
    const framework = await startFramework(onA100, cluster.connection());
    await cluster.until(framework.isLeader);
    await cluster.run("5s");
    await framework.put("/train", { workers: 2, cpus: 3, gpus: 1, command: "sleep 10" });
    await cluster.run("40s");
    await framework.stop();
    throw new Error("only a failure saves the log");
  });
  await expect(recording).rejects.toThrow("only a failure");
  const log = await withLogSource(
    logDir,
    ({ dataDirectory }) => readLogRange(dataDirectory, 0, Number.POSITIVE_INFINITY),
    { isCached: false },
  );
  const events = log.entries.flatMap((entry) => entry.events);
  expect(events.flatMap((event) => (event.kind === "DemandStated" ? event.demands : []))).toEqual([]);
  const { before, after, unknowns } = await replayWithout(log, "rack=r0");
  expect([before, after]).toMatchObject([
    { started: 2, waiting: 0 },
    { started: 0, waiting: 2 },
  ]);
  expect(before?.meanWaitMs).toBeLessThan(2_000);
  expect(unknowns).toEqual([{ kind: "outside-framework", names: ["gangs"] }]);
});

test("a gang whose launches are in several entries stays whole", async () => {
  const cluster = new TwoAgents();
  cluster.start("0", cluster.a, MEMBER);
  cluster.wait(3_000);
  cluster.start("1", cluster.b, MEMBER);
  cluster.finishAfter(5_000, "0", "1");
  const { before, after, unknowns } = await cluster.without(cluster.a);
  expect([before, after]).toMatchObject([{ started: 2 }, { started: 0, waiting: 2 }]);
  expect(unknowns).toContainEqual({ kind: "placement", names: ["test"] });
});

test("two attempts of a gang do not merge while they wait", async () => {
  const cluster = new TwoAgents(6);
  cluster.start("other", cluster.a, { cpus: 4 });
  for (const ids of [
    ["0", "1"],
    ["2", "3"],
  ]) {
    for (const id of ids) cluster.start(id, cluster.b, MEMBER);
    cluster.finishAfter(2_000, ...ids);
  }
  cluster.finishAfter(5_000, "other");
  expect((await cluster.without(cluster.a)).after).toMatchObject({ started: 5, waiting: 0 });
});

test("a running gang that loses an agent starts again as a whole", async () => {
  const cluster = new TwoAgents();
  cluster.start("0", cluster.a, MEMBER);
  cluster.start("1", cluster.b, MEMBER);
  cluster.replayFromHere();
  cluster.start("other", cluster.b, {});
  cluster.finishAfter(10_000, "0", "1");
  expect((await cluster.without(cluster.a)).after).toMatchObject({ started: 1, waiting: 2 });
});

test("the report names a gang whose tasks differ", async () => {
  const cluster = new TwoAgents();
  cluster.start("0", cluster.a, MEMBER);
  cluster.start("1", cluster.b, { ...MEMBER, cpus: 2 });
  const { before, unknowns } = await cluster.without(cluster.a);
  expect(before).toMatchObject({ started: 2 });
  expect(unknowns).toContainEqual({ kind: "mixed-gang", names: ["train"] });
});

test("a task group needs one agent for all of its tasks", async () => {
  const cluster = new TwoAgents(8);
  const tasks = ["0", "1"].map((id) => taskSpec(id, cluster.b, { cpus: 3 }));
  cluster.on(cluster.b, (offers) => cluster.acceptWith(offers, [launchGroup(tasks)]));
  expect(await cluster.without(cluster.b)).toMatchObject({
    before: { started: 2 },
    after: { started: 0, waiting: 2 },
  });
});

test.each([
  ["a declared port keeps its number", 81, [81], 1],
  ["the HTTP port keeps its number", 80, [], 1],
  ["another port takes any number", 81, [], 2],
])("%s", async (_, port, ports, started) => {
  const cluster = new TwoAgents();
  const resources = sum([scalars({ cpus: 1 }), portResources([port])]);
  const wire = { labels: { labels: [placementLabel({ ports })] } };
  for (const agentId of [cluster.a, cluster.b]) cluster.start(agentId, agentId, { resources, wire });
  expect(await cluster.without(cluster.a)).toMatchObject({ before: { started: 2 }, after: { started } });
});

test.each([
  ["waits for the agent of an older volume", true, 0],
  ["follows a new volume to another agent", false, 1],
])("a task %s", async (_, isOlder, started) => {
  const cluster = new TwoAgents();
  const volume = { name: "data", sizeMb: 10 };
  cluster.do({ kind: "create-volume", owner: "", ...volume, agentId: cluster.a });
  if (isOlder) cluster.replayFromHere();
  cluster.start("db", cluster.a, { volumes: [volume] });
  expect(await cluster.without(cluster.a)).toMatchObject({ before: { started: 1 }, after: { started } });
});
