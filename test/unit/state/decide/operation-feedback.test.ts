// Operation feedback: retries until acknowledged (also across leader changes), reconciliation, and volume resizing.
import { describe, expect, it } from "vitest";
import { formatResources, type Resources } from "../../../../src/allocator/index.ts";
import { type AgentId, asId, asTerm, type FrameworkId } from "../../../../src/kernel/ids.ts";
import { agentTotal } from "../../../../src/state/agent-resources.ts";
import type { Conversion } from "../../../../src/state/commands.ts";
import type { FrameworkEvent } from "../../../../src/state/effects.ts";
import {
  OPERATION_RETRY_MS_MAX,
  OPERATION_RETRY_MS_MIN,
  OPERATIONS_PER_FRAMEWORK_MAX,
} from "../../../../src/state/limits.ts";
import { numberOfStatus, uuidOf } from "../../../../src/state/operation-uuids.ts";
import { decodeSnapshot, encodeSnapshot } from "../../../../src/state/snapshot.ts";
import { Cluster, frameworkEvents, scalars } from "../support/cluster.ts";

const RESERVED = meta({});
const VOLUME = meta({ disk: { persistence: { id: "v" }, volume: { mode: "RW", container_path: "data" } } });

function meta(overrides: object): string {
  const reservations = [{ type: "DYNAMIC", role: "dev" }];
  return JSON.stringify({ name: "", type: "SCALAR", reservations, ...overrides });
}

function disk(amount: number, ofMeta: string): Resources {
  return scalars({ disk: amount }).map((resource) => ({ ...resource, meta: ofMeta }));
}

function convert(
  type: Conversion["type"],
  resources: Resources,
  overrides: Partial<Conversion> = {},
): Conversion {
  return { kind: "convert", type, operationId: null, resources, source: null, invalid: null, ...overrides };
}

function withAgent(): { cluster: Cluster; agentId: AgentId; frameworkId: FrameworkId } {
  const cluster = new Cluster();
  const frameworkId = cluster.subscribe();
  return { cluster, frameworkId, agentId: cluster.agent(scalars({ cpus: 4, disk: 100, mem: 1000 })) };
}

function reserve(cluster: Cluster, operationId: string, millis = 1): readonly FrameworkEvent[] {
  const operation = convert("RESERVE", disk(millis, RESERVED), { operationId });
  return frameworkEvents(cluster.acceptWith([cluster.offer()], [operation]));
}

function uuidIn([event]: readonly FrameworkEvent[]): string {
  if (event?.kind !== "operation-finished" || event.uuid === null)
    throw new Error("expected a finished operation");
  return event.uuid;
}

describe("the status of an operation with an id", () => {
  it("is sent with a unique uuid", () => {
    const { cluster, agentId } = withAgent();
    const finished = { kind: "operation-finished", operationId: "op", agentId };
    const events = [...reserve(cluster, "op"), ...reserve(cluster, "op")];
    expect(events).toMatchObject([finished, finished]);
    expect(new Set(events.map((event) => uuidIn([event]))).size).toBe(2);
  });

  it("is retried with backoff until it is acknowledged", () => {
    const { cluster, frameworkId } = withAgent();
    const uuid = uuidIn(reserve(cluster, "op"));
    const retryTimes: number[] = [];
    const start = cluster.now;
    while (retryTimes.length < 12) {
      cluster.wait(1_000);
      if (frameworkEvents(cluster.do({ kind: "expire" })).length > 0) retryTimes.push(cluster.now - start);
    }
    const waits = retryTimes.map((at, n) => at - (retryTimes[n - 1] ?? 0));
    expect(waits.slice(0, 3)).toEqual([1, 2, 4].map((times) => times * OPERATION_RETRY_MS_MIN));
    expect(Math.max(...waits)).toBe(OPERATION_RETRY_MS_MAX);
    cluster.do({ kind: "acknowledge-operation", frameworkId, operationId: "op", uuid });
    cluster.wait(OPERATION_RETRY_MS_MAX);
    expect(frameworkEvents(cluster.do({ kind: "expire" }))).toEqual([]);
    expect(cluster.state.operations.size).toBe(0);
  });

  it("is resent to a resubscribing framework, also after a leader change or a restore", () => {
    const { cluster, agentId, frameworkId } = withAgent();
    const [first] = reserve(cluster, "op");
    cluster.do({ kind: "lead", memberId: asId("m2"), term: asTerm(2) });
    const again = decodeSnapshot(encodeSnapshot(cluster.state));
    if (!again.ok) throw new Error(again.error.message);
    cluster.state = again.value;
    const { effects } = cluster.try({
      kind: "subscribe",
      frameworkId,
      spec: cluster.framework(frameworkId).spec,
      suppressedRoles: [],
      streamId: cluster.newStream(),
    });
    expect(frameworkEvents(effects).filter(({ kind }) => kind === "operation-finished")).toEqual([first]);
    expect(first).toMatchObject({ operationId: "op", agentId });
  });

  it("is not acknowledged by a different framework, id or uuid", () => {
    const { cluster, frameworkId } = withAgent();
    const uuid = uuidIn(reserve(cluster, "op"));
    const other = cluster.subscribe();
    const kind = "acknowledge-operation";
    cluster.do({ kind, frameworkId: other, operationId: "op", uuid });
    cluster.do({ kind, frameworkId, operationId: "other", uuid });
    cluster.do({ kind, frameworkId, operationId: "op", uuid: "0".repeat(32) });
    expect(cluster.state.operations.size).toBe(1);
    cluster.do({ kind, frameworkId, operationId: "op", uuid });
    expect(cluster.state.operations.size).toBe(0);
  });

  it("is dropped when the framework or the agent is removed", () => {
    const { cluster, agentId, frameworkId } = withAgent();
    reserve(cluster, "op");
    cluster.do({ kind: "unregister-agent", agentId });
    expect(cluster.state.operations.size).toBe(0);
    cluster.agent(scalars({ cpus: 1, disk: 10, mem: 100 }));
    reserve(cluster, "op");
    expect(cluster.state.operations.size).toBe(1);
    cluster.do({ kind: "teardown", frameworkId });
    expect(cluster.state.operations.size).toBe(0);
  });

  it("must be acknowledged before a drain finishes", () => {
    const { cluster, agentId, frameworkId } = withAgent();
    const uuid = uuidIn(reserve(cluster, "op"));
    cluster.do({ kind: "drain-agent", agentId, config: { maxGraceNanos: null, markGone: false } });
    const drain = () => cluster.state.agents.get(agentId)?.deactivation?.drain?.state;
    cluster.do({ kind: "expire" });
    expect(drain()).toBe("draining");
    cluster.do({ kind: "acknowledge-operation", frameworkId, operationId: "op", uuid });
    cluster.do({ kind: "expire" });
    expect(drain()).toBe("drained");
  });

  it("is limited: an operation over the limit is rejected before it is applied", () => {
    const { cluster, agentId } = withAgent();
    const one = (n: number) => convert("RESERVE", disk(0.001, RESERVED), { operationId: `op-${n}` });
    const all = Array.from({ length: OPERATIONS_PER_FRAMEWORK_MAX + 1 }, (_each, n) => one(n));
    const events = frameworkEvents(cluster.acceptWith([cluster.offer()], all));
    expect(events.filter(({ kind }) => kind === "operation-finished")).toHaveLength(
      OPERATIONS_PER_FRAMEWORK_MAX,
    );
    expect(events.at(-1)).toMatchObject({ kind: "operation-error" });
    const agent = cluster.state.agents.get(agentId);
    expect(agent === undefined ? "" : formatResources(agentTotal(agent))).toContain("disk:99");
  });
});

describe("reconciliation of operations", () => {
  it("returns all pending operations, without uuids, if none is named", () => {
    const { cluster, agentId, frameworkId } = withAgent();
    reserve(cluster, "a");
    reserve(cluster, "b");
    const events = frameworkEvents(cluster.do({ kind: "reconcile-operations", frameworkId, operations: [] }));
    const finished = { kind: "operation-finished", agentId, uuid: null };
    expect(events).toEqual([
      { ...finished, operationId: "a" },
      { ...finished, operationId: "b" },
    ]);
  });

  it("reports unknown operations according to their agent's status", () => {
    const { cluster, agentId, frameworkId } = withAgent();
    const unreachableId = cluster.agent(scalars({ cpus: 1 }));
    cluster.disconnectAgent(unreachableId);
    cluster.wait(80_000);
    cluster.do({ kind: "expire" });
    const operations = [null, agentId, unreachableId, asId<AgentId>("nobody")].map((on) => ({
      operationId: "x",
      agentId: on,
    }));
    const events = frameworkEvents(cluster.do({ kind: "reconcile-operations", frameworkId, operations }));
    expect(events.map((event) => ("state" in event ? event.state : event.kind))).toEqual([
      "OPERATION_UNKNOWN",
      "OPERATION_UNKNOWN",
      "OPERATION_UNREACHABLE",
      "OPERATION_UNKNOWN",
    ]);
  });
});

describe("a volume", () => {
  function withVolume() {
    const all = withAgent();
    const operations = [convert("RESERVE", disk(30, RESERVED)), convert("CREATE", disk(10, VOLUME))];
    all.cluster.acceptWith([all.cluster.offer()], operations);
    return all;
  }
  const grow = convert("GROW_VOLUME", disk(25, VOLUME), {
    source: [...disk(15, RESERVED), ...disk(10, VOLUME)],
    operationId: "grow",
  });
  const shrink = convert("SHRINK_VOLUME", [...disk(6, RESERVED), ...disk(4, VOLUME)], {
    source: disk(10, VOLUME),
    operationId: "shrink",
  });
  const sizes = (cluster: Cluster, agentId: AgentId) => {
    const total = agentTotal(cluster.state.agents.get(agentId) as never);
    return [VOLUME, RESERVED].map((of) => {
      const value = total.find((resource) => resource.meta === of)?.value;
      return value?.kind === "scalar" ? value.millis / 1_000 : 0;
    });
  };

  it("grows through an offer by disk with the same reservation", () => {
    const { cluster, agentId } = withVolume();
    const effects = cluster.acceptWith([cluster.offer()], [grow]);
    expect(frameworkEvents(effects)).toMatchObject([{ kind: "operation-finished", operationId: "grow" }]);
    expect(sizes(cluster, agentId)).toEqual([25, 5]);
  });

  it("shrinks through an operator call and returns the reserved disk", () => {
    const { cluster, agentId } = withVolume();
    cluster.do({ kind: "operate", agentId, operation: { ...shrink, operationId: null } });
    expect(sizes(cluster, agentId)).toEqual([4, 26]);
  });

  it("is unchanged if its stated size is wrong or too little disk is free", () => {
    const { cluster, agentId } = withVolume();
    const wrong = {
      ...shrink,
      source: disk(9, VOLUME),
      resources: [...disk(5, RESERVED), ...disk(4, VOLUME)],
    };
    const tooMuch = {
      ...grow,
      source: [...disk(25, RESERVED), ...disk(10, VOLUME)],
      resources: disk(35, VOLUME),
    };
    const effects = cluster.acceptWith([cluster.offer()], [wrong, tooMuch]);
    expect(frameworkEvents(effects).map(({ kind }) => kind)).toEqual(["operation-error", "operation-error"]);
    expect(sizes(cluster, agentId)).toEqual([10, 20]);
  });

  it("cannot be resized if it is shared or not a persistent volume", () => {
    const { cluster, agentId } = withVolume();
    const shared = VOLUME.replace("}}}", '}},"shared":{}}');
    const all = [
      { ...shrink, source: disk(10, shared), resources: [...disk(6, RESERVED), ...disk(4, shared)] },
      { ...shrink, source: disk(20, RESERVED), resources: disk(4, RESERVED) },
    ];
    for (const operation of all) {
      const { decision } = cluster.try({ kind: "operate", agentId, operation });
      expect(decision).toMatchObject({ kind: "rejected", rejection: { code: "operation-invalid" } });
    }
  });
});

describe("the uuid of a status", () => {
  it("yields its operation number, which no other uuid does", () => {
    for (const number of [0, 7, 2 ** 40]) expect(numberOfStatus(uuidOf("status", number))).toBe(number);
    expect(numberOfStatus(uuidOf("operation", 7))).toBeNull();
    expect(numberOfStatus("ff")).toBeNull();
  });
});
