// Subscription, failover, disconnection, removal and suppression of frameworks.
import { describe, expect, it } from "vitest";
import { asId, type FrameworkId } from "../../../../src/kernel/ids.ts";
import { COMPLETED_FRAMEWORKS_MAX } from "../../../../src/state/limits.ts";
import {
  agentMessages,
  Cluster,
  frameworkEvents,
  frameworkSpec,
  sentStates,
  statusOf,
  taskSpec,
} from "../support/cluster.ts";

function rejection(cluster: Cluster, frameworkId: FrameworkId | null, parts = {}, suppressed: string[] = []) {
  const { decision } = cluster.try({
    kind: "subscribe",
    frameworkId,
    spec: frameworkSpec(parts),
    suppressedRoles: suppressed.map((role) => asId(role)),
    streamId: cluster.newStream(),
  });
  return decision.kind === "rejected" ? decision.rejection : null;
}

describe("a framework that subscribes", () => {
  it("gets sequential Mesos-style ids", () => {
    const cluster = new Cluster();
    expect([cluster.subscribe(), cluster.subscribe()]).toEqual(["c-0000", "c-0001"]);
  });

  it("is accepted with an id that this cluster has never seen", () => {
    const cluster = new Cluster();
    expect(cluster.subscribe({}, "unknown-fw")).toBe("unknown-fw");
    expect(cluster.subscribe()).toBe("c-0000");
  });

  it("replaces its older stream, which closes with an ERROR", () => {
    const cluster = new Cluster();
    const id = cluster.subscribe();
    const { effects } = cluster.try({
      kind: "subscribe",
      frameworkId: id,
      spec: frameworkSpec(),
      suppressedRoles: [],
      streamId: asId("newer"),
    });
    expect(effects.slice(0, 2)).toEqual([
      { to: "stream", streamId: "stream-1", error: "Framework failed over" },
      { to: "framework", frameworkId: id, event: { kind: "subscribed", streamId: "newer" } },
    ]);
    const late = cluster.do({ kind: "disconnect-framework", frameworkId: id, streamId: asId("stream-1") });
    expect(late).toEqual([]);
    expect(cluster.framework(id).connection.kind).toBe("connected");
  });

  it("loses its older stream's offers without a RESCIND and is offered the resources again", () => {
    const cluster = new Cluster();
    const id = cluster.subscribe();
    cluster.agent();
    const first = cluster.offer();
    cluster.subscribe({}, id);
    expect(cluster.state.offers.size).toBe(0);
    expect(cluster.offer()).toMatchObject({ frameworkId: id, resources: first.resources });
  });

  it("is resent its unacknowledged updates after SUBSCRIBED", () => {
    const cluster = new Cluster();
    const id = cluster.subscribe();
    cluster.agent();
    cluster.launch("t1");
    const { uuid } = cluster.status(id, "t1", "TASK_RUNNING");
    cluster.disconnectFramework(id);
    const { effects } = cluster.try({
      kind: "subscribe",
      frameworkId: id,
      spec: frameworkSpec(),
      suppressedRoles: [],
      streamId: cluster.newStream(),
    });
    const [subscribed, update] = frameworkEvents(effects, id);
    expect(subscribed).toMatchObject({ kind: "subscribed" });
    expect(update).toMatchObject({ kind: "update", taskId: "t1", status: { uuid, state: "TASK_RUNNING" } });
  });

  it("retains user and checkpoint, and is rejected with a different principal", () => {
    const cluster = new Cluster();
    const id = cluster.subscribe({ principal: "p" });
    const wire = { user: "other", name: "test" };
    cluster.subscribe({ principal: "p", user: "other", checkpoint: false, wire }, id);
    const { spec } = cluster.framework(id);
    expect(spec).toMatchObject({ user: "root", checkpoint: true, wire: { user: "root", checkpoint: true } });
    expect(rejection(cluster, id, { principal: "q" })).toEqual({
      code: "subscription-invalid",
      message: "Updating 'FrameworkInfo.principal' is unsupported; attempted to update from 'p' to 'q'",
    });
  });

  it("cannot suppress a role that it does not have (recorded)", () => {
    const message = "Suppressed roles { b } are not contained in the set of roles";
    expect(rejection(new Cluster(), null, {}, ["b"])).toEqual({ code: "subscription-invalid", message });
  });

  it("keeps its tasks' resources in a dropped role but loses its offers there", () => {
    const cluster = new Cluster();
    const id = cluster.subscribe({ roles: [asId("a"), asId("b")] });
    cluster.agent();
    const { offer } = cluster.launch("t1");
    const other = offer.role === "a" ? "b" : "a";
    cluster.subscribe({ roles: [asId(other)] }, id);
    expect(cluster.task(id, "t1").holdsResources).toBe(true);
    expect(cluster.allocate().map(({ role }) => role)).toEqual([other]);
  });
});

describe("a framework that disconnects", () => {
  it("is removed immediately if it has no failover timeout", () => {
    const cluster = new Cluster();
    const id = cluster.subscribe({ failoverTimeoutMs: 0 });
    cluster.disconnectFramework(id);
    expect([...cluster.state.completedFrameworks.keys()]).toEqual([id]);
  });

  it("is retained for its failover timeout and gets no offers", () => {
    const cluster = new Cluster();
    const id = cluster.subscribe({ failoverTimeoutMs: 5_000 });
    cluster.agent();
    cluster.offer();
    cluster.disconnectFramework(id);
    expect(cluster.allocate()).toEqual([]);
    cluster.wait(4_999);
    cluster.do({ kind: "expire" });
    expect(cluster.state.frameworks.has(id)).toBe(true);
    cluster.wait(1);
    cluster.do({ kind: "expire" });
    expect(cluster.state.frameworks.has(id)).toBe(false);
  });

  it("does not receive the events that it missed", () => {
    const cluster = new Cluster();
    const id = cluster.subscribe();
    const agentId = cluster.agent();
    cluster.launch("t1");
    cluster.disconnectFramework(id);
    expect(frameworkEvents(cluster.update(id, "t1", statusOf("TASK_RUNNING", "01", cluster.now)))).toEqual(
      [],
    );
    expect(frameworkEvents(cluster.do({ kind: "unregister-agent", agentId }))).toEqual([]);
  });

  it("is never removed if its failover timeout is infinite", () => {
    const cluster = new Cluster();
    const id = cluster.subscribe({ failoverTimeoutMs: Number.MAX_SAFE_INTEGER });
    cluster.disconnectFramework(id);
    cluster.wait(1_000 * 365 * 24 * 3_600_000);
    cluster.do({ kind: "expire" });
    expect(cluster.state.frameworks.has(id)).toBe(true);
  });

  it("has its calls rejected with 403 while disconnected and 400 once removed", () => {
    const cluster = new Cluster();
    const id = cluster.subscribe();
    cluster.disconnectFramework(id);
    const revive = () => cluster.try({ kind: "revive", frameworkId: id, roles: [] }).decision;
    expect(revive()).toMatchObject({ rejection: { code: "framework-not-connected" } });
    cluster.do({ kind: "teardown", frameworkId: id });
    expect(revive()).toMatchObject({
      rejection: { code: "framework-unknown", message: "Framework cannot be found" },
    });
  });
});

describe("a framework that is removed", () => {
  it("has its stream closed without an event and is shut down on its agents, without task updates", () => {
    const cluster = new Cluster();
    const id = cluster.subscribe();
    const agentId = cluster.agent();
    cluster.launch("t1");
    cluster.status(id, "t1", "TASK_RUNNING");
    const effects = cluster.do({ kind: "teardown", frameworkId: id });
    expect(effects[0]).toEqual({ to: "stream", streamId: "stream-1", error: null });
    expect(frameworkEvents(effects)).toEqual([]);
    expect(agentMessages(effects)).toEqual([{ kind: "shutdown-framework", frameworkId: id }]);
    const [task] = cluster.state.completedFrameworks.get(id)?.completedTasks ?? [];
    expect(task).toMatchObject({ state: "TASK_KILLED", agentId });
    expect(task?.statuses.at(-1)?.wire).toMatchObject({ reason: "REASON_FRAMEWORK_REMOVED" });
  });

  it("has its resources freed immediately", () => {
    const cluster = new Cluster();
    const id = cluster.subscribe();
    cluster.agent();
    const { offer } = cluster.launch("t1");
    cluster.do({ kind: "teardown", frameworkId: id });
    cluster.subscribe();
    expect(cluster.offer().resources).toEqual(offer.resources);
  });

  it("cannot resubscribe until it is evicted from the completed frameworks", () => {
    const cluster = new Cluster();
    const id = cluster.subscribe();
    cluster.do({ kind: "teardown", frameworkId: id });
    expect(rejection(cluster, id)).toEqual({
      code: "framework-removed",
      message: "Framework has been removed",
    });
    for (let i = 0; i < COMPLETED_FRAMEWORKS_MAX; i++) {
      cluster.do({ kind: "teardown", frameworkId: cluster.subscribe() });
    }
    expect(cluster.state.completedFrameworks.size).toBe(COMPLETED_FRAMEWORKS_MAX);
    expect(cluster.subscribe({}, id)).toBe(id);
  });

  it("is shut down on a disconnected agent when that agent reregisters", () => {
    const cluster = new Cluster();
    const id = cluster.subscribe();
    const agentId = cluster.agent();
    cluster.launch("t1");
    cluster.disconnectAgent(agentId);
    expect(agentMessages(cluster.do({ kind: "teardown", frameworkId: id }))).toEqual([]);
    const { effects } = cluster.register(undefined, [[id, "t1", "TASK_RUNNING"]], agentId);
    expect(agentMessages(effects)).toEqual([{ kind: "shutdown-framework", frameworkId: id }]);
  });
});

describe("SUPPRESS and REVIVE", () => {
  function twoRoles() {
    const cluster = new Cluster();
    const id = cluster.subscribe({ roles: [asId("a"), asId("b")] });
    cluster.agent();
    return { cluster, id };
  }

  it("stop and resume offers for a role, or for all roles if none is named", () => {
    const { cluster, id } = twoRoles();
    cluster.do({ kind: "suppress", frameworkId: id, roles: [asId("a")] });
    expect(cluster.allocate().map(({ role }) => role)).toEqual(["b"]);
    cluster.decline(id, [...cluster.state.offers.keys()], 0);
    cluster.do({ kind: "suppress", frameworkId: id, roles: [] });
    expect(cluster.allocate()).toEqual([]);
    cluster.do({ kind: "revive", frameworkId: id, roles: [] });
    expect(cluster.framework(id).suppressedRoles).toEqual([]);
    expect(cluster.allocate()).toHaveLength(1);
  });

  it("drop the whole call if it names a role that the framework does not have", () => {
    const { cluster, id } = twoRoles();
    const roles = [asId<never>("a"), asId<never>("nobody's")];
    expect(cluster.try({ kind: "suppress", frameworkId: id, roles }).events).toEqual([]);
    expect(cluster.try({ kind: "revive", frameworkId: id, roles }).events).toEqual([]);
  });

  it("SUPPRESS does not rescind; REVIVE clears the filters", () => {
    const { cluster, id } = twoRoles();
    const offer = cluster.offer();
    expect(cluster.do({ kind: "suppress", frameworkId: id, roles: [] })).toEqual([]);
    expect(cluster.state.offers.has(offer.id)).toBe(true);
    cluster.do({ kind: "revive", frameworkId: id, roles: [] });
    cluster.do({ kind: "suppress", frameworkId: id, roles: [asId(offer.role === "a" ? "b" : "a")] });
    cluster.decline(id, [offer.id], 3_600_000);
    expect(cluster.allocate()).toEqual([]);
    cluster.do({ kind: "revive", frameworkId: id, roles: [offer.role] });
    expect(cluster.allocate()).toHaveLength(1);
  });
});

describe("a new leader", () => {
  it("retains frameworks, tasks, filters and suppressed roles, and drops only connections and offers", () => {
    const cluster = new Cluster();
    const id = cluster.subscribe({ failoverTimeoutMs: 0, roles: [asId("a"), asId("b")] });
    const agentId = cluster.agent();
    cluster.launch("t1");
    cluster.do({ kind: "suppress", frameworkId: id, roles: [asId("a")] });
    cluster.decline(id, [cluster.offer().id], 3_600_000);
    cluster.do({ kind: "lead", memberId: asId("m2"), term: 2 as never });
    expect(cluster.framework(id)).toMatchObject({
      connection: { kind: "disconnected", deadline: cluster.now + 60_000 },
      suppressedRoles: ["a"],
    });
    expect(cluster.state.agents.get(agentId)?.connection).toMatchObject({ deadline: cluster.now + 75_000 });
    expect(cluster.task(id, "t1").holdsResources).toBe(true);
    expect(cluster.state.offers.size).toBe(0);
    cluster.subscribe({ roles: [asId("b")] }, id);
    cluster.register(undefined, [[id, "t1", "TASK_RUNNING"]], agentId);
    expect(cluster.allocate()).toEqual([]);
  });

  it("waits at least the reconnect time, longer if the failover timeout is longer", () => {
    const cluster = new Cluster();
    const short = cluster.subscribe({ failoverTimeoutMs: 0 });
    const long = cluster.subscribe({ failoverTimeoutMs: 600_000 });
    cluster.do({ kind: "lead", memberId: asId("m2"), term: 2 as never });
    cluster.wait(60_000);
    cluster.do({ kind: "expire" });
    expect([...cluster.state.frameworks.keys()]).toEqual([long]);
    expect([...cluster.state.completedFrameworks.keys()]).toEqual([short]);
  });

  it("sends no redundant corrections to a reregistering agent", () => {
    const cluster = new Cluster();
    const id = cluster.subscribe();
    const agentId = cluster.agent();
    cluster.launch("t1");
    cluster.status(id, "t1", "TASK_RUNNING");
    cluster.do({ kind: "lead", memberId: asId("m2"), term: 2 as never });
    const { effects } = cluster.register(undefined, [[id, "t1", "TASK_RUNNING"]], agentId);
    expect(agentMessages(effects)).toEqual([]);
    expect(sentStates(effects)).toEqual([]);
    const tasks = [taskSpec("t2", agentId)];
    cluster.subscribe({}, id);
    expect(agentMessages(cluster.accept([cluster.offer()], tasks))).toMatchObject([{ kind: "run" }]);
  });
});
