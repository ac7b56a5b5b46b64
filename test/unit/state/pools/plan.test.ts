// Single decisions about the size of a pool, on machines that the test puts into their phases.
// Guards: data.

import { describe, expect, test } from "vitest";
import { statedWork } from "../../../../src/explain/queue/agent-reasons.ts";
import { PoolReasons } from "../../../../src/explain/queue/pool-reasons.ts";
import { POOL_ATTRIBUTE, POOL_MACHINE_ATTRIBUTE } from "../../../../src/kernel/agents/pools.ts";
import { assertDefined } from "../../../../src/kernel/assert.ts";
import { type AgentId, asId, asMillis } from "../../../../src/kernel/ids.ts";
import { evolve } from "../../../../src/state/evolve.ts";
import { agentOf } from "../../../../src/state/lookups.ts";
import { putPool as replacePool } from "../../../../src/state/pools/events.ts";
import type { Bin } from "../../../../src/state/pools/sizing/bins.ts";
import { decideSizing, plan } from "../../../../src/state/pools/sizing/decide.ts";
import {
  MACHINE_CHANGES_MAX,
  MACHINE_SETTLE_MS,
  ORDER_WAIT_MS,
  PACKING_WORK_MAX,
  SIZING_INTERVAL_MS,
} from "../../../../src/state/pools/sizing/limits.ts";
import { changed, shapeOf, sizingOf } from "../../../../src/state/pools/sizing/machines.ts";
import { SizingSchedule } from "../../../../src/state/pools/sizing/schedule.ts";
import { templateOf } from "../../../../src/state/pools/sizing/template.ts";
import type { MachinePhase } from "../../../../src/state/pools/sizing/types.ts";
import { Vacancy } from "../../../../src/state/pools/sizing/vacancy.ts";
import type { PoolSettings } from "../../../../src/state/pools/types.ts";
import type { Demand } from "../../../../src/state/scheduling/model.ts";
import { agentSpec, Cluster, scalars } from "../support/cluster.ts";
import { putPool, registerIn } from "../support/pools.ts";
import { demand, PreemptingCluster } from "../support/preempting-cluster.ts";
import { MINUTE, Scene } from "./scene.ts";

const MACHINE = { resources: scalars({ cpus: 8, mem: 1024 }), attributes: {} };
const GANG = { id: "run", count: 2, gang: { colocateBy: null } };
const JOB = { terms: { timeLimitMs: 1e8 } };

/** Has the pool `batch` of 8-CPU machines, and one framework. */
class PoolCluster extends PreemptingCluster {
  readonly web = this.team("web");

  constructor(settings: Partial<PoolSettings> = {}) {
    super({ filterGpuResources: true });
    putPool(this, "batch", { machine: MACHINE, ...settings });
  }

  get pool() {
    return assertDefined(this.state.pools?.get("batch"), "the pool");
  }

  /** Adds a machine with a settled agent. */
  rent(phase: MachinePhase = "open"): AgentId {
    const name = asId<AgentId>(`m${this.state.agents.size}`);
    const { now, wall } = this.context();
    const machine = { name, shape: shapeOf(this.pool), phase: "booting" } as const;
    evolve(this.state, changed(this.pool, machine, "created"), now, wall);
    const attributes = { [POOL_ATTRIBUTE]: "batch", [POOL_MACHINE_ATTRIBUTE]: name };
    registerIn(this, "batch", name, { spec: { ...agentSpec(MACHINE.resources, name), attributes } });
    if (phase === "idle") this.do({ kind: "deactivate-agent", agentId: name });
    evolve(this.state, changed(this.pool, machine, "joined", { phase, agentId: name }), now, wall);
    this.wait(MACHINE_SETTLE_MS);
    return name;
  }

  want(cpus: number, more: Partial<Demand> = {}): void {
    this.request(this.web, { demands: [demand("web", cpus, more)] });
  }

  size() {
    this.do({ kind: "size-pools" });
    const { machines, missing } = sizingOf(this.pool);
    return { phases: machines.map(({ phase }) => phase), missing };
  }

  reason() {
    const stated = assertDefined(this.state.preemption.statements.get(this.web)?.demands[0], "the demand");
    return new PoolReasons(this.state, asMillis(this.now)).reasonFor(
      statedWork(this.state, this.web, stated),
    );
  }
}

describe("the leader's timer", () => {
  test("is not set without pools", () => {
    expect(new SizingSchedule().nextAt(new Cluster().state)).toBe(Number.POSITIVE_INFINITY);
  });

  test("sizes the pools at most once per interval", () => {
    const [cluster, schedule] = [new PoolCluster(), new SizingSchedule()];
    const takeAfter = (ms: number) => schedule.take(cluster.state, asMillis(cluster.now + ms));
    expect(takeAfter(0)).toBe(true);
    cluster.want(1);
    expect([takeAfter(SIZING_INTERVAL_MS - 1), takeAfter(SIZING_INTERVAL_MS)]).toEqual([false, true]);
  });
});

describe("growth", () => {
  test("a pool without a machine setting describes no machine to order", () => {
    const cluster = new PoolCluster();
    putPool(cluster, "batch");
    expect(templateOf(cluster.state, cluster.pool)).toBeUndefined();
  });

  test("an idle machine whose agent is disconnected is not reopened", () => {
    const cluster = new PoolCluster({ min: 1 });
    cluster.disconnectAgent(cluster.rent("idle"));
    expect(cluster.size()).toEqual({ phases: ["idle"], missing: 1 });
  });

  test("a machine that is being deleted is not reopened for its active agent", () => {
    const cluster = new PoolCluster();
    cluster.rent("deleting");
    expect(cluster.size().phases).toEqual(["deleting"]);
  });

  test("no machine is ordered while a drain moves services", async () => {
    const scene = new Scene();
    scene.service("/a/web", { cpus: 1 });
    await scene.run(2 * MINUTE);
    expect(scene.running()).toBe(1);
    scene.put({ min: 2 });
    const { state, now } = scene.cluster;
    const ordersIn = (phase: MachinePhase) => {
      const machines = scene.machines().map((each) => ({ ...each, phase }));
      replacePool(state, { ...scene.pool(), sizing: { ...sizingOf(scene.pool()), machines, missing: 1 } });
      const report = { created: [], failed: [], list: { names: [...scene.cloud.servers], deleted: [] } };
      const context = { ...new Cluster().context(), now };
      return decideSizing(state, { kind: "sync-pool", pool: "batch", report }, context);
    };
    expect(ordersIn("open")).toMatchObject({ events: [{ machine: { phase: "creating" } }, {}] });
    expect(ordersIn("draining")).toMatchObject({ events: [] });
  });

  test("the plan skips work that an empty pool could not run", () => {
    const cluster = new PoolCluster();
    cluster.cpuAgent(16);
    const plannedFor = (cpus: number) => {
      cluster.want(cpus);
      return plan(cluster.state, asMillis(cluster.now)).outcomes.size;
    };
    expect([plannedFor(8), plannedFor(9)]).toEqual([1, 0]);
  });

  test.each([
    [true, 1],
    [false, 0],
  ])("a framework that excludes the only machine, with a task on it: %s, rents %i", (hasTask, missing) => {
    const cluster = new PoolCluster();
    const agentId = cluster.rent();
    if (hasTask) cluster.run(cluster.web, agentId, { first: 1 });
    cluster.want(1, { excludedAgentIds: [agentId] });
    expect(cluster.size().missing).toBe(missing);
  });

  test("a framework without GPU_RESOURCES rents no machine with GPUs", () => {
    const resources = scalars({ cpus: 8, mem: 1024, gpus: 1 });
    const cluster = new PoolCluster({ machine: { ...MACHINE, resources } });
    cluster.want(1);
    expect(cluster.size().missing).toBe(0);
    expect(cluster.reason()).toMatchObject({ message: expect.stringContaining("GPU_RESOURCES") });
  });
});

describe("a gang", () => {
  test("uses the gaps between jobs if the maximum allows too few whole machines", () => {
    const cluster = new PoolCluster({ max: 2 });
    cluster.run(cluster.web, cluster.rent(), { job: 4 }, JOB);
    cluster.want(4, { ...GANG, count: 3 });
    expect(cluster.size()).toEqual({ phases: ["open"], missing: 1 });
  });

  test("that the maximum blocks rents nothing", () => {
    const cluster = new PoolCluster({ max: 2 });
    cluster.run(cluster.web, cluster.rent(), { job: 4 }, JOB);
    cluster.want(8, GANG);
    cluster.wait(60 * MINUTE);
    expect(cluster.size().missing).toBe(0);
  });

  test("leaves an idle machine closed until its other machines have joined", () => {
    const cluster = new PoolCluster();
    cluster.rent("idle");
    cluster.want(8, GANG);
    expect(cluster.size()).toEqual({ phases: ["idle"], missing: 1 });
    cluster.rent();
    expect(cluster.size()).toEqual({ phases: ["open", "open"], missing: 0 });
  });
});

describe("shrinking", () => {
  test("one decision closes at most MACHINE_CHANGES_MAX machines", () => {
    const cluster = new PoolCluster({ max: 1_000 });
    for (let at = 0; at <= MACHINE_CHANGES_MAX; at++) cluster.rent();
    expect(cluster.size().phases.filter((phase) => phase === "closed")).toHaveLength(MACHINE_CHANGES_MAX);
  });

  test("the search for room for a machine's job ends after PACKING_WORK_MAX agents", () => {
    const cluster = new PoolCluster();
    const [from, to] = [cluster.rent(), cluster.rent()];
    cluster.run(cluster.web, from, { job: 1 }, JOB);
    const [source, target] = [agentOf(cluster.state, from), agentOf(cluster.state, to)];
    const full = (): Bin => ({ stage: "open", room: [], isNeeded: false });
    const findsRoomAfter = (length: number) => {
      const bins = [...Array.from({ length }, full), { ...full(), agent: target, room: MACHINE.resources }];
      return (
        new Vacancy(cluster.state, asMillis(cluster.now), bins).vacate(full(), source, false) === undefined
      );
    };
    expect([findsRoomAfter(1), findsRoomAfter(PACKING_WORK_MAX)]).toEqual([true, false]);
  });
});

describe("the reason for waiting", () => {
  test("names the pool that could grow for work without stated demand", () => {
    const { state, now } = new PoolCluster();
    const reason = new PoolReasons(state, asMillis(now)).reasonFor({ needs: demand("web", 1) });
    expect(reason).toMatchObject({ pool: "batch", status: "can-grow" });
  });

  test("reports a stall only after the order has had time", () => {
    const cluster = new PoolCluster();
    cluster.want(1);
    cluster.size();
    expect(cluster.reason()).toMatchObject({ message: "1 machine of pool batch is being ordered" });
    cluster.wait(ORDER_WAIT_MS);
    expect(cluster.reason()).toMatchObject({ status: "stalled" });
  });

  test("does not blame the pool for work that fits on an open machine", () => {
    const cluster = new PoolCluster();
    cluster.rent();
    cluster.want(1);
    expect(cluster.reason()).toBeUndefined();
  });

  test("names a maximum of 0", () => {
    const cluster = new PoolCluster({ max: 0 });
    cluster.want(1);
    expect(cluster.reason()).toMatchObject({ message: expect.stringContaining("batch (its maximum is 0)") });
  });
});
