// Who may preempt, which victims are chosen, and which guarantees are lent.
import { describe, expect, it } from "vitest";
import { asId } from "../../../../src/kernel/ids.ts";
import { machineOf } from "../../../../src/state/machines.ts";
import {
  agentMessages,
  customExecutor,
  frameworkEvents,
  launchGroup,
  scalars,
  statusOf,
  taskSpec,
} from "../support/cluster.ts";
import { joinNetwork, networkReport } from "../support/network.ts";
import { demand, PreemptingCluster } from "../support/preempting-cluster.ts";

function oneAgent(cpus: number, guarantee: number) {
  const cluster = new PreemptingCluster();
  const agentId = cluster.cpuAgent(cpus);
  if (guarantee > 0) cluster.quota("web", { cpus: guarantee });
  return { cluster, agentId, batch: cluster.team("batch"), web: cluster.team("web") };
}

describe("victims", () => {
  it("have the lowest priority, and are as few as possible", () => {
    const { cluster, agentId, batch, web } = oneAgent(6, 2);
    cluster.run(batch, agentId, { large: 2, a: 1, b: 1 });
    cluster.run(batch, agentId, { important: 2 }, { priority: 1 });
    expect(cluster.victimsFor(web, demand("web", 2))).toEqual(["large"]);
  });

  it("come from the role furthest above its share, at each level", () => {
    const { cluster, agentId, batch, web } = oneAgent(8, 1);
    cluster.run(cluster.team("eng/a"), agentId, { a1: 1, a2: 1, a3: 1 });
    cluster.run(cluster.team("eng/b"), agentId, { b1: 1 });
    cluster.run(batch, agentId, { c1: 1, c2: 2.5 });
    expect(cluster.victimsFor(web, demand("web", 1))).toEqual(["a3"]);
  });

  it("never take their role below its guarantee, counting those already chosen", () => {
    const { cluster, agentId, batch, web } = oneAgent(4, 3);
    cluster.run(batch, agentId, { a: 1, b: 1, c: 1, d: 1 });
    cluster.quota("batch", { cpus: 2 });
    expect(cluster.victimsFor(web, demand("web", 1, { count: 3 }))).toEqual(["c", "d"]);
    cluster.tick();
    expect(cluster.explain(web)).toEqual({ kind: "no-victims", protectedBy: ["guarantee"] });
  });

  it("leave a budget its healthy minimum, in which unhealthy tasks do not count", () => {
    const { cluster, agentId, batch, web } = oneAgent(5, 5);
    cluster.run(batch, agentId, { "s.1": 1, "s.2": 1, "s.3": 1, "s.4": 1, other: 1 });
    const status = statusOf("TASK_RUNNING", null, cluster.now);
    cluster.do({
      kind: "update-status",
      agentId,
      frameworkId: batch,
      taskId: asId("s.1"),
      status,
      latestState: status.state,
      healthy: false,
    });
    cluster.request(batch, {
      budgets: [{ name: "s", taskIdPrefixes: ["s."], minHealthy: 2 }],
      protectsOtherTasks: true,
    });
    expect(cluster.victimsFor(web, demand("web", 1, { count: 5 }))).toEqual(["s.1", "s.4"]);
    expect(cluster.explain(web)).toEqual({ kind: "no-victims", protectedBy: ["budget"] });
  });

  it("belong to the budget with the longest prefix", () => {
    const { cluster, agentId, batch, web } = oneAgent(3, 3);
    cluster.run(batch, agentId, { "s.1": 1, "s.db.1": 1, "s.2": 1 });
    const budgetOf = (name: string, minHealthy: number) => ({ name, taskIdPrefixes: [name], minHealthy });
    cluster.request(batch, { budgets: [budgetOf("s.", 0), budgetOf("s.db.", 1)] });
    expect(cluster.victimsFor(web, demand("web", 1, { count: 3 }))).toEqual(["s.1", "s.2"]);
  });

  it("include a whole task group, whose executor is counted and shut down", () => {
    const { cluster, agentId, batch, web } = oneAgent(3, 3);
    const tasks = ["a", "b"].map((id) => taskSpec(id, agentId, { resources: scalars({ cpus: 1 }) }));
    cluster.acceptWith([cluster.offerOn(batch, agentId) ?? []].flat(), [
      launchGroup(tasks, customExecutor("pod", 1)),
    ]);
    expect(cluster.victimsFor(web, demand("web", 3))).toEqual(["a", "b"]);
    cluster.tick(1_000);
    cluster.stopKilled();
    expect(agentMessages(cluster.tick())).toMatchObject([{ kind: "shutdown-executor", executorId: "pod" }]);
    cluster.do({
      kind: "executor-exited",
      agentId,
      frameworkId: batch,
      executorId: asId("pod"),
      waitStatus: 0,
    });
    cluster.tick();
    expect(cluster.offersOf(web)).toMatchObject([{ resources: scalars({ cpus: 3 }) }]);
  });

  it("serve several tasks with what one of them frees", () => {
    const { cluster, agentId, batch, web } = oneAgent(4, 2);
    cluster.run(batch, agentId, { a: 2, b: 2 });
    cluster.victimsFor(web, demand("web", 1));
    expect(cluster.victimsFor(web, demand("web", 1, { count: 2 }))).toEqual(["b"]);
    expect(cluster.explain(web)).toMatchObject({ kind: "in-progress", preemptions: { length: 2 } });
  });

  it("are not needed if an offer can be rescinded or a task is being killed", () => {
    const { cluster, agentId, batch, web } = oneAgent(3, 2);
    cluster.run(batch, agentId, { ending: 1, young: 1 });
    cluster.kill(batch, "ending");
    const offerId = cluster.offerOn(batch, agentId)?.id;
    cluster.request(web, { demands: [demand("web", 2)] });
    expect(frameworkEvents(cluster.tick(), batch)).toEqual([{ kind: "rescind", offerId }]);
    cluster.stopKilled();
    cluster.tick();
    expect([cluster.victims(), cluster.offersOf(web).length]).toEqual([[], 1]);
  });

  it("are useless on resources that are reserved for their role, and chosen for the port that they use", () => {
    const cluster = new PreemptingCluster();
    const meta = JSON.stringify({
      name: "",
      type: "SCALAR",
      reservations: [{ type: "STATIC", role: "batch" }],
    });
    const reserved = scalars({ cpus: 1 }).map((each) => ({ ...each, meta }));
    const port = {
      name: "ports",
      meta: "",
      value: { kind: "ranges", ranges: [{ begin: 80, end: 80 }] },
    } as const;
    const agentId = cluster.cpuAgent(2, [...reserved, port]);
    cluster.quota("web", { cpus: 2 });
    const [batch, web] = [cluster.team("batch"), cluster.team("web")];
    const resources = [...scalars({ cpus: 1 }), port];
    cluster.run(batch, agentId, { listener: 0 }, { resources });
    cluster.run(batch, agentId, { plain: 1 });
    cluster.run(batch, agentId, { own: 0 }, { resources: reserved });
    expect(cluster.victimsFor(web, demand("web", 0, { resources }))).toEqual(["listener"]);
    expect(cluster.victimsFor(web, demand("web", 2))).toEqual(["listener", "plain"]);
  });

  it("are only on agents of the cluster network if the demand needs it", () => {
    const { cluster, agentId, batch, web } = oneAgent(2, 1);
    cluster.run(batch, agentId, { a: 1, b: 1 });
    const selector = { kind: "attribute", name: "tepui.network" } as const;
    const constraints = [[{ selector, predicate: { kind: "text-equals", value: "cluster" } }]] as const;
    expect(cluster.victimsFor(web, demand("web", 1, { constraints }))).toEqual([]);
    joinNetwork(cluster, agentId, networkReport("10.0.0.1"));
    expect(cluster.victimsFor(web, demand("web", 1, { constraints }))).toEqual(["b"]);
  });

  it("are only on agents that the demand can use", () => {
    const cluster = new PreemptingCluster();
    const agents = ["a", "b", "c", "c", "c"].map(
      (rack) => cluster.register(scalars({ cpus: 2 }), [], null, [], null, rack).agentId,
    );
    cluster.quota("web", { cpus: 10 });
    const [batch, web] = [cluster.team("batch"), cluster.team("web")];
    for (const [at, agentId] of agents.entries())
      cluster.run(batch, agentId, { [`t${at}a`]: 1, [`t${at}b`]: 1 });
    for (const agentId of agents.slice(3, 4)) cluster.disconnectAgent(agentId);
    const constraints = [
      [{ selector: { kind: "attribute", name: "rack" }, predicate: { kind: "text-not-equals", value: "a" } }],
    ] as const;
    const spread = demand("web", 1, {
      count: 9,
      onePerAgent: true,
      excludedAgentIds: agents.slice(4),
      constraints,
    });
    expect(cluster.victimsFor(web, spread)).toEqual(["t1b", "t2b"]);
    expect(cluster.victimsFor(web, demand("web", 3))).toEqual([]);
    expect(cluster.explain(web)).toEqual({ kind: "fits-no-agent" });
  });

  it.each([
    [0n, []],
    [2n ** 62n, ["a"]],
  ])("skips an agent during its maintenance window, which starts at %s", (start, victims) => {
    const { cluster, agentId, batch, web } = oneAgent(1, 1);
    cluster.run(batch, agentId, { a: 1 });
    const machines = [...cluster.state.agents.values()].map(({ spec }) => machineOf(spec));
    const windows = [{ machines, unavailability: { start, duration: null } }];
    cluster.do({ kind: "update-maintenance-schedule", windows });
    expect(cluster.victimsFor(web, demand("web", 1))).toEqual(victims);
  });
});

describe("a role without a guarantee", () => {
  it("preempts until it has half its fair share", () => {
    const { cluster, agentId, batch, web } = oneAgent(8, 0);
    cluster.run(batch, agentId, { a: 1, b: 1, c: 1, d: 1, e: 1, f: 1, g: 1, h: 1 });
    expect(cluster.victimsFor(web, demand("web", 1, { count: 8 }))).toEqual(["g", "h"]);
    expect(cluster.explain(web)).toEqual({ kind: "not-entitled" });
  });

  it("does not end up with a higher share than the victim's role", () => {
    const { cluster, agentId, batch, web } = oneAgent(3, 0);
    cluster.run(batch, agentId, { a: 1, b: 2 });
    expect(cluster.victimsFor(web, demand("web", 2))).toEqual([]);
    expect(cluster.explain(web)).toEqual({ kind: "no-victims", protectedBy: ["share"] });
  });

  it("preempts its own tasks of lower priority, also to stay within its limit", () => {
    const { cluster, agentId, batch, web } = oneAgent(8, 0);
    cluster.quota("web", {}, { cpus: 1 });
    cluster.run(batch, agentId, { other: 6 });
    cluster.run(web, agentId, { low: 1 });
    expect(cluster.victimsFor(web, demand("web", 1))).toEqual([]);
    expect(cluster.explain(web)).toEqual({ kind: "at-limit", role: "web", resource: "cpus" });
    expect(cluster.victimsFor(web, demand("web", 1, { priority: 1 }))).toEqual(["low"]);
    cluster.tick(1_000);
    cluster.stopKilled();
    expect(cluster.offerOn(cluster.team("web"), agentId)).toBeUndefined();
    cluster.tick();
    expect(cluster.offersOf(web)).toHaveLength(1);
  });
});

describe("an unused guarantee", () => {
  it("is lent to a protecting framework only for preemptible demand", () => {
    const { cluster, agentId, batch } = oneAgent(2, 2);
    cluster.request(batch, { protectsOtherTasks: true, demands: [demand("batch", 1)] });
    cluster.tick();
    expect(cluster.offerOn(batch, agentId)).toBeUndefined();
    expect(cluster.explain(batch)).toEqual({ kind: "cannot-borrow", resource: "cpus" });
    cluster.request(batch, {
      protectsOtherTasks: true,
      demands: [demand("batch", 1, { preemptible: true })],
    });
    expect(cluster.offerOn(batch, agentId)?.resources).toEqual(scalars({ cpus: 2 }));
  });

  it("is reclaimed, and no longer lent, for a framework that has never sent REQUEST", () => {
    const { cluster, agentId, batch } = oneAgent(3, 2);
    cluster.run(batch, agentId, { a: 1, b: 1, c: 1 });
    const silent = cluster.subscribe({ roles: [asId("web")] });
    for (const ms of [1, 1_000]) cluster.tick(ms);
    expect(cluster.victims()).toEqual(["b", "c"]);
    cluster.stopKilled();
    expect(cluster.offerOn(batch, agentId)).toBeUndefined();
    expect(cluster.offerOn(silent, agentId)?.resources).toEqual(scalars({ cpus: 2 }));
  });
});
