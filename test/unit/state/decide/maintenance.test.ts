// Scheduling machine maintenance, and taking machines down and up.
import { describe, expect, it } from "vitest";
import { asId, asTerm } from "../../../../src/kernel/ids.ts";
import { INVERSE_OFFERS_TRACKED_MAX, MACHINES_MAX, TASKS_AT_ONCE_MAX } from "../../../../src/state/limits.ts";
import type { MachineId, MaintenanceWindow } from "../../../../src/state/model.ts";
import { decodeSnapshot, digest, encodeSnapshot } from "../../../../src/state/snapshot.ts";
import { Cluster, frameworkEvents, scalars, sentStates, statusFields, taskSpec } from "../support/cluster.ts";

/** The test agents' hostname in different case. */
const HOST: MachineId = { hostname: "HOST" };
const OTHER: MachineId = { hostname: "other", ip: "10.0.0.9" };

function window(start: bigint, ...machines: MachineId[]): MaintenanceWindow {
  return { machines, unavailability: { start, duration: 5n } };
}

function running() {
  const cluster = new Cluster();
  const id = cluster.subscribe({ capabilities: ["MULTI_ROLE", "PARTITION_AWARE"], failoverTimeoutMs: 1e9 });
  const agentId = cluster.agent();
  cluster.launch("t1");
  cluster.acknowledge(id, "t1", cluster.status(id, "t1", "TASK_RUNNING").uuid);
  return { cluster, id, agentId };
}

/** Two agents with more tasks than one entry can terminate. */
function clusterWithManyTasks() {
  const cluster = new Cluster();
  const id = cluster.subscribe({ capabilities: ["MULTI_ROLE", "PARTITION_AWARE"], failoverTimeoutMs: 1e9 });
  const agents = [0, 1].map(() => cluster.agent(scalars({ cpus: 400, mem: 1_000_000 })));
  for (const agentId of agents) {
    const offer =
      cluster.allocate().find((each) => each.agentId === agentId) ??
      [...cluster.state.offers.values()].find((each) => each.agentId === agentId);
    if (offer === undefined) throw new Error("no offer");
    const tasks = Array.from({ length: TASKS_AT_ONCE_MAX / 2 + 100 }, (_none, n) =>
      taskSpec(`${agentId}-${n}`, agentId, { cpus: 0.001 }),
    );
    cluster.accept(
      [offer],
      tasks.map((task) => ({ ...task, resources: scalars({ cpus: 0.001 }) })),
    );
  }
  return { cluster, id };
}

function schedule(cluster: Cluster, ...windows: MaintenanceWindow[]) {
  return cluster.do({ kind: "update-maintenance-schedule", windows });
}

function rejection(cluster: Cluster, kind: "start-maintenance" | "stop-maintenance", machine: MachineId) {
  const { decision } = cluster.try({ kind, machines: [machine] });
  return decision.kind === "rejected" ? decision.rejection.message : null;
}

describe("UPDATE_MAINTENANCE_SCHEDULE", () => {
  it("rescinds the agents' offers, and new offers include the unavailability", () => {
    const { cluster, id } = running();
    const offer = cluster.offer();
    expect(frameworkEvents(schedule(cluster, window(7n, HOST)), id)).toEqual([
      { kind: "rescind", offerId: offer.id },
    ]);
    const [again] = frameworkEvents(cluster.do({ kind: "allocate" }), id);
    expect(again).toMatchObject({
      kind: "offers",
      offers: [{ unavailability: { start: 7n, duration: 5n } }],
    });
  });

  it("rescinds again when the window changes or is removed, but not when it is unchanged", () => {
    const { cluster, id } = running();
    const rescinds = (...windows: MaintenanceWindow[]) => {
      cluster.allocate();
      return frameworkEvents(schedule(cluster, ...windows), id).length;
    };
    expect(rescinds(window(7n, OTHER))).toBe(0);
    expect(rescinds(window(7n, HOST), window(9n, OTHER))).toBe(1);
    expect(rescinds(window(7n, HOST))).toBe(0);
    expect(rescinds(window(8n, HOST))).toBe(1);
    expect(rescinds()).toBe(1);
    const [offered] = frameworkEvents(cluster.do({ kind: "allocate" }), id);
    expect(offered).toMatchObject({ offers: [{ unavailability: null }] });
  });

  it("cannot drop a machine that is down, which stays down", () => {
    const { cluster } = running();
    schedule(cluster, window(7n, OTHER));
    cluster.do({ kind: "start-maintenance", machines: [OTHER] });
    const { decision } = cluster.try({ kind: "update-maintenance-schedule", windows: [] });
    expect(decision).toMatchObject({
      rejection: {
        message: `Machine '{"hostname":"other","ip":"10.0.0.9"}' is deactivated and cannot be removed from the schedule`,
      },
    });
    schedule(cluster, window(8n, OTHER, HOST));
    expect([...cluster.state.maintenance.machines.values()].map(({ mode }) => mode)).toEqual([
      "down",
      "draining",
    ]);
  });

  it("is rejected above the machine limit", () => {
    const cluster = new Cluster();
    const machines = Array.from({ length: MACHINES_MAX + 1 }, (_none, n) => ({ hostname: `h${n}` }));
    const { decision } = cluster.try({
      kind: "update-maintenance-schedule",
      windows: [window(1n, ...machines)],
    });
    expect(decision).toMatchObject({ rejection: { code: "maintenance-refused" } });
  });

  it("prevents draining an agent on a scheduled machine", () => {
    const { cluster, agentId } = running();
    schedule(cluster, window(7n, HOST));
    const config = { maxGraceNanos: null, markGone: false };
    const { decision } = cluster.try({ kind: "drain-agent", agentId, config });
    const text = `Agent ${agentId} is part of a maintenance schedule under Machine HOST`;
    expect(decision).toMatchObject({ rejection: { message: text } });
  });
});

describe("START_MAINTENANCE", () => {
  it("requires scheduled machines that are not down", () => {
    const { cluster } = running();
    const prefix = `Machine '{"hostname":"other","ip":"10.0.0.9"}'`;
    expect(rejection(cluster, "start-maintenance", OTHER)).toBe(
      `${prefix} is not part of a maintenance schedule`,
    );
    schedule(cluster, window(7n, OTHER));
    cluster.do({ kind: "start-maintenance", machines: [OTHER] });
    const again = `${prefix} is not in DRAINING mode and cannot be brought down`;
    expect(rejection(cluster, "start-maintenance", OTHER)).toBe(again);
  });

  it("shuts down the machine's agents and reports their tasks as removed by the operator", () => {
    const { cluster, id, agentId } = running();
    schedule(cluster, window(7n, HOST));
    const effects = cluster.do({ kind: "start-maintenance", machines: [HOST] });
    expect(statusFields(effects)).toMatchObject([
      { state: "TASK_GONE_BY_OPERATOR", reason: "REASON_AGENT_REMOVED_BY_OPERATOR" },
    ]);
    expect(frameworkEvents(effects, id).map(({ kind }) => kind)).toEqual(["update", "failure"]);
    expect(effects).toContainEqual({
      to: "connection",
      connectionId: "connection-1",
      message: { kind: "shutdown", message: "Operator initiated 'Machine DOWN'" },
    });
    expect(effects).toContainEqual({ to: "operators", event: { kind: "agent-removed", agentId } });
    expect(cluster.state.agents.size).toBe(0);
  });

  it("rejects the machine's agents until it is up, even after a leader change", () => {
    const { cluster } = running();
    schedule(cluster, window(7n, HOST));
    cluster.do({ kind: "start-maintenance", machines: [HOST] });
    cluster.do({ kind: "lead", memberId: asId("m2"), term: asId<never>("2") });
    expect(() => cluster.agent()).toThrow("Machine is `DOWN`");
    cluster.do({ kind: "stop-maintenance", machines: [HOST] });
    expect(() => cluster.agent()).not.toThrow();
    expect(cluster.state.maintenance).toEqual({ windows: [], machines: new Map(), inverse: new Map() });
  });

  it("rejects an agent that was unreachable when its machine went down", () => {
    const { cluster, id, agentId } = running();
    cluster.disconnectAgent(agentId);
    cluster.wait(75_000);
    cluster.do({ kind: "expire" });
    schedule(cluster, window(7n, HOST));
    expect(sentStates(cluster.do({ kind: "start-maintenance", machines: [HOST] }), id)).toEqual([]);
    expect(() => cluster.register(undefined, [[id, "t1", "TASK_RUNNING"]], agentId)).toThrow(
      "Machine is `DOWN`",
    );
  });

  it("terminates very many tasks over several entries, the last of which removes the last agent", () => {
    const { cluster, id } = clusterWithManyTasks();
    schedule(cluster, window(7n, HOST));
    const before = cluster.log.length;
    const effects = cluster.do({ kind: "start-maintenance", machines: [HOST] });
    expect(cluster.log.length - before).toBe(2);
    expect(sentStates(effects, id)).toHaveLength(TASKS_AT_ONCE_MAX + 200);
    expect(effects.filter((effect) => effect.to === "connection")).toHaveLength(2);
    expect(cluster.state.agents.size).toBe(0);
  });

  it("can be repeated after a leader change interrupts it, and a down machine is never offered", () => {
    const { cluster, id } = clusterWithManyTasks();
    cluster.agent();
    schedule(cluster, window(7n, HOST));
    cluster.allocate();
    expect(cluster.runEntry({ kind: "start-maintenance", machines: [HOST] }).next).toBeDefined();
    expect(cluster.state.agents.size).toBe(2);
    cluster.do({ kind: "lead", memberId: asId("m2"), term: asTerm(2) });
    expect(rejection(cluster, "start-maintenance", HOST)).toBeNull();
    expect(cluster.state.agents.size).toBe(0);
    expect(cluster.framework(id).tasks.size).toBe(0);
    expect([...cluster.state.maintenance.machines.values()].map(({ mode }) => mode)).toEqual(["down"]);
  });
});

describe("STOP_MAINTENANCE", () => {
  it("requires machines that are down, and leaves the window's other machines scheduled", () => {
    const { cluster } = running();
    schedule(cluster, window(7n, OTHER, HOST));
    const prefix = `Machine '{"hostname":"other","ip":"10.0.0.9"}'`;
    expect(rejection(cluster, "stop-maintenance", OTHER)).toBe(
      `${prefix} is not in DOWN mode and cannot be brought up`,
    );
    cluster.do({ kind: "start-maintenance", machines: [OTHER] });
    cluster.do({ kind: "stop-maintenance", machines: [OTHER] });
    expect(cluster.state.maintenance.windows).toEqual([window(7n, HOST)]);
  });
});

it("the schedule and the down machines are in the snapshot and the digest", () => {
  const cluster = new Cluster();
  schedule(cluster, window(7n, OTHER, HOST), {
    machines: [{ ip: "10.0.0.1" }],
    unavailability: { start: 1n, duration: null },
  });
  cluster.do({ kind: "start-maintenance", machines: [OTHER] });
  const restored = decodeSnapshot(encodeSnapshot(cluster.state));
  expect(restored.ok && restored.value).toEqual(cluster.state);
  expect(restored.ok && digest(restored.value)).toBe(digest(cluster.state));
});

describe("inverse offers", () => {
  function withInverseOffer() {
    const { cluster, id, agentId } = running();
    schedule(cluster, window(7n, HOST));
    const [event] = frameworkEvents(cluster.do({ kind: "expire" }), id);
    if (event?.kind !== "inverse-offers") throw new Error("expected an inverse offers event");
    const [offer] = event.offers;
    if (offer === undefined) throw new Error("expected an inverse offer");
    return { cluster, id, agentId, offer };
  }

  function respond(
    { cluster, id, offer }: Pick<ReturnType<typeof withInverseOffer>, "cluster" | "id" | "offer">,
    refuseMs: number,
    status: "ACCEPT" | "DECLINE" = "DECLINE",
  ) {
    const offerIds = [offer.offerId];
    cluster.do({ kind: "answer-inverse-offers", frameworkId: id, offerIds, status, refuseMs });
  }

  function dueInverseOffers(cluster: Cluster) {
    return frameworkEvents(cluster.do({ kind: "expire" })).filter(({ kind }) => kind === "inverse-offers");
  }

  it("are sent once, and only to frameworks with resources on a scheduled agent", () => {
    const { cluster, id, agentId, offer } = withInverseOffer();
    expect(offer).toMatchObject({ frameworkId: id, agentId, unavailability: { start: 7n, duration: 5n } });
    cluster.subscribe({ name: "other" });
    expect(dueInverseOffers(cluster)).toEqual([]);
  });

  it("are resent when the filter expires, or immediately without one; the latest response is retained", () => {
    const setup = withInverseOffer();
    const { cluster, id, agentId } = setup;
    respond(setup, 5_000, "ACCEPT");
    const lastResponse = () => cluster.state.maintenance.inverse.get(agentId)?.get(id)?.answer;
    expect(lastResponse()).toEqual({ status: "ACCEPT", at: cluster.now });
    cluster.wait(4_999);
    expect(dueInverseOffers(cluster)).toEqual([]);
    cluster.wait(1);
    const [again] = dueInverseOffers(cluster);
    if (again?.kind !== "inverse-offers" || again.offers[0] === undefined)
      throw new Error("expected another inverse offer");
    respond({ ...setup, offer: again.offers[0] }, 0);
    expect(lastResponse()?.status).toBe("DECLINE");
    expect(dueInverseOffers(cluster)).toHaveLength(1);
  });

  it("are limited to INVERSE_OFFERS_TRACKED_MAX", () => {
    const { cluster, agentId } = running();
    schedule(cluster, window(7n, HOST));
    const tracked = cluster.state.maintenance.inverse.get(agentId);
    for (let n = 0; n < INVERSE_OFFERS_TRACKED_MAX; n++) {
      tracked?.set(asId(`other-${n}`), { offerId: null, answer: null, askAgainAt: null });
    }
    expect(dueInverseOffers(cluster)).toEqual([]);
    tracked?.delete(asId("other-0"));
    expect(dueInverseOffers(cluster)).toHaveLength(1);
  });

  it("are resent after REVIVE regardless of filters", () => {
    const setup = withInverseOffer();
    respond(setup, 3_600_000);
    setup.cluster.do({ kind: "revive", frameworkId: setup.id, roles: [] });
    expect(dueInverseOffers(setup.cluster)).toHaveLength(1);
  });

  it("are rescinded when the window changes, and earlier responses are discarded", () => {
    const setup = withInverseOffer();
    const { cluster, id, agentId } = setup;
    const effects = schedule(cluster, window(8n, HOST));
    expect(frameworkEvents(effects, id)).toEqual([{ kind: "rescind-inverse", offerId: setup.offer.offerId }]);
    respond(setup, 0);
    expect(cluster.state.maintenance.inverse.get(agentId)?.get(id)).toBeUndefined();
    expect(dueInverseOffers(cluster)).toHaveLength(1);
    schedule(cluster);
    expect([...cluster.state.maintenance.inverse]).toEqual([]);
  });

  it("are rescinded when the agent is removed, deactivated or disconnected, and resent when it returns", () => {
    const { cluster, id, agentId, offer } = withInverseOffer();
    const rescinded = { kind: "rescind-inverse", offerId: offer.offerId };
    expect(frameworkEvents(cluster.disconnectAgent(agentId), id)).toEqual([rescinded]);
    expect(dueInverseOffers(cluster)).toEqual([]);
    cluster.register(undefined, [[id, "t1", "TASK_RUNNING"]], agentId);
    expect(dueInverseOffers(cluster)).toHaveLength(1);
    const deactivated = frameworkEvents(cluster.do({ kind: "deactivate-agent", agentId }), id);
    expect(deactivated.map(({ kind }) => kind)).toEqual(["rescind-inverse"]);
    expect(dueInverseOffers(cluster)).toEqual([]);
  });

  it("from a previous stream or leader are dropped and made again", () => {
    const { cluster, id } = withInverseOffer();
    cluster.subscribe({ failoverTimeoutMs: 1e9 }, id);
    expect(dueInverseOffers(cluster)).toHaveLength(1);
    cluster.do({ kind: "lead", memberId: asId("m2"), term: asId<never>("2") });
    expect(dueInverseOffers(cluster)).toEqual([]);
    cluster.subscribe({ failoverTimeoutMs: 1e9 }, id);
    const [agent] = cluster.state.agents.keys();
    cluster.register(undefined, [[id, "t1", "TASK_RUNNING"]], agent);
    expect(dueInverseOffers(cluster)).toHaveLength(1);
  });
});
