// Shared persistent volumes: any number of tasks and offers hold one at a time, and it counts once.
import { describe, expect, it } from "vitest";
import { allocatedOf, formatResources, type Resources } from "../../../../src/allocator/index.ts";
import { type AgentId, asId, type FrameworkId, type RoleName } from "../../../../src/kernel/ids.ts";
import { agentTotal } from "../../../../src/state/agent-resources.ts";
import type { Conversion } from "../../../../src/state/commands.ts";
import type { FrameworkCapability, Offer } from "../../../../src/state/model.ts";
import { decodeSnapshot, encodeSnapshot } from "../../../../src/state/snapshot.ts";
import { Cluster, frameworkEvents, scalars, sentStates, taskSpec } from "../support/cluster.ts";

const SHARING_CAPABILITIES: readonly FrameworkCapability[] = [
  "MULTI_ROLE",
  "PARTITION_AWARE",
  "SHARED_RESOURCES",
];
const RESERVED = meta({});
const VOLUME = meta({
  disk: { persistence: { id: "v" }, volume: { mode: "RW", container_path: "data" } },
  shared: {},
});

function meta(more: object): string {
  const reservations = [{ type: "DYNAMIC", role: "dev" }];
  return JSON.stringify({ name: "", type: "SCALAR", reservations, ...more });
}

function disk(amount: number, ofMeta: string): Resources {
  return scalars({ disk: amount }).map((resource) => ({ ...resource, meta: ofMeta }));
}

function convert(
  type: Conversion["type"],
  resources: Resources,
  operationId: string | null = null,
): Conversion {
  return { kind: "convert", type, operationId, resources, source: null, invalid: null };
}

function onVolume(id: string, agentId: AgentId, cpus = 0.5) {
  const resources = [...scalars({ cpus }), ...disk(10, VOLUME)];
  return taskSpec(id, agentId, { resources });
}

/** A framework with SHARED_RESOURCES and an agent with an unused 10 MB shared volume. */
function withVolume(): { cluster: Cluster; agentId: AgentId; frameworkId: FrameworkId } {
  const cluster = new Cluster();
  const frameworkId = cluster.subscribe({ capabilities: SHARING_CAPABILITIES });
  const agentId = cluster.agent(scalars({ cpus: 4, disk: 100, mem: 1000 }));
  cluster.acceptWith(
    [cluster.offer()],
    [convert("RESERVE", disk(10, RESERVED)), convert("CREATE", disk(10, VOLUME))],
  );
  return { cluster, agentId, frameworkId };
}

function hasVolume({ resources }: Offer): boolean {
  return resources.some(({ meta: own }) => own === VOLUME);
}

describe("a shared volume", () => {
  it("can be used by several tasks of one LAUNCH and is included in the next offer", () => {
    const { cluster, agentId, frameworkId } = withVolume();
    const tasks = ["a", "b", "c"].map((id) => onVolume(id, agentId));
    expect(sentStates(cluster.accept([cluster.offer()], tasks))).toEqual([]);
    expect(cluster.framework(frameworkId).tasks.size).toBe(3);
    expect(hasVolume(cluster.offer())).toBe(true);
  });

  it("is offered in one offer of a cycle, and to another framework of the role in the next", () => {
    const { cluster, agentId } = withVolume();
    cluster.accept([cluster.offer()], [onVolume("a", agentId)]);
    const other = cluster.subscribe({ capabilities: SHARING_CAPABILITIES });
    const offers = cluster.allocate();
    expect(offers.filter(hasVolume)).toHaveLength(1);
    for (const { frameworkId, id } of offers) {
      if (frameworkId !== other) cluster.decline(frameworkId, [id], 60_000);
    }
    const [otherOffer] = [...offers, ...cluster.allocate()].filter(
      ({ frameworkId }) => frameworkId === other,
    );
    if (otherOffer === undefined) throw new Error("no offer");
    expect(sentStates(cluster.accept([otherOffer], [onVolume("b", agentId)]))).toEqual([]);
    expect(cluster.framework(other).tasks.size).toBe(1);
  });

  it("is not offered to frameworks without SHARED_RESOURCES", () => {
    const { cluster, frameworkId } = withVolume();
    cluster.do({ kind: "teardown", frameworkId });
    cluster.subscribe();
    expect(hasVolume(cluster.offer())).toBe(false);
  });

  it("counts once for a framework and its role on an agent, however many tasks hold it", () => {
    const { cluster, agentId, frameworkId } = withVolume();
    const tasks = ["a", "b"].map((id) => onVolume(id, agentId));
    cluster.accept([cluster.offer()], tasks, 60_000);
    const role = asId<RoleName>("dev");
    expect(allocatedOf(cluster.state.allocator, { role }).get("disk")).toBe(10_000);
    expect(allocatedOf(cluster.state.allocator, { frameworkId, role }).get("disk")).toBe(10_000);
    cluster.status(frameworkId, "a", "TASK_FINISHED");
    expect(allocatedOf(cluster.state.allocator, { role }).get("disk")).toBe(10_000);
    cluster.status(frameworkId, "b", "TASK_FINISHED");
    expect(allocatedOf(cluster.state.allocator, { role }).get("disk")).toBeUndefined();
  });

  it("cannot be destroyed by a framework or an operator while a task uses it", () => {
    const { cluster, agentId, frameworkId } = withVolume();
    cluster.accept([cluster.offer()], [onVolume("a", agentId)]);
    const offer = cluster.offer();
    const effects = cluster.acceptWith([offer], [convert("DESTROY", disk(10, VOLUME), "op")]);
    expect(frameworkEvents(effects)).toEqual([
      { kind: "operation-error", operationId: "op", message: "Persistent volumes in use" },
    ]);
    const operation = convert("DESTROY", disk(10, VOLUME));
    const { decision } = cluster.try({ kind: "operate", agentId, operation });
    expect(decision).toMatchObject({ kind: "rejected", rejection: { code: "operation-invalid" } });
    cluster.status(frameworkId, "a", "TASK_FINISHED");
    cluster.do({ kind: "operate", agentId, operation });
    expect(formatResources(agentTotal(cluster.state.agents.get(agentId) as never))).not.toContain("SHARED");
  });

  it("cannot be destroyed after a launch on it in the same call", () => {
    const { cluster, agentId } = withVolume();
    const launch = { kind: "launch", operationId: null, tasks: [onVolume("a", agentId)] } as const;
    const destroy = convert("DESTROY", disk(10, VOLUME), "op");
    const effects = cluster.acceptWith([cluster.offer()], [launch, destroy]);
    expect(frameworkEvents(effects)).toMatchObject([
      { kind: "operation-error", message: "Persistent volumes in use" },
    ]);
  });

  it("has other frameworks' offers rescinded when it is destroyed", () => {
    const { cluster, agentId } = withVolume();
    const first = cluster.offer();
    const other = cluster.subscribe({ capabilities: SHARING_CAPABILITIES });
    cluster.accept([first], [onVolume("a", agentId, 1)]);
    cluster.status(first.frameworkId, "a", "TASK_FINISHED");
    const held = cluster.offer();
    cluster.agent(scalars({ cpus: 1 }));
    const [more] = [...cluster.state.offers.values()].filter(({ id }) => id !== held.id);
    expect(more).toBeUndefined();
    expect(hasVolume(held)).toBe(true);
    const operation = convert("DESTROY", disk(10, VOLUME));
    const effects = cluster.do({ kind: "operate", agentId, operation });
    expect(frameworkEvents(effects)).toEqual([{ kind: "rescind", offerId: held.id }]);
    expect(other).toBeDefined();
  });

  it("has other frameworks' offers rescinded even if the same call recreates it", () => {
    const { cluster, agentId, frameworkId } = withVolume();
    const [a, b] = [onVolume("a", agentId, 1), taskSpec("b", agentId, { cpus: 1 })];
    cluster.accept([cluster.offer()], [a, b]);
    const first = cluster.offer();
    cluster.status(frameworkId, "b", "TASK_FINISHED");
    const [second] = cluster.allocate();
    if (second === undefined) throw new Error("no offer");
    cluster.status(frameworkId, "a", "TASK_FINISHED");
    expect([first, second].every(hasVolume)).toBe(true);
    const again = [convert("DESTROY", disk(10, VOLUME)), convert("CREATE", disk(10, VOLUME))];
    const effects = cluster.acceptWith([first], again);
    expect(frameworkEvents(effects)).toEqual([{ kind: "rescind", offerId: second.id }]);
    expect(cluster.state.agents.get(agentId)?.volumes).toHaveLength(1);
  });

  it("survives a snapshot restore", () => {
    const { cluster, agentId } = withVolume();
    cluster.accept([cluster.offer()], [onVolume("a", agentId), onVolume("b", agentId)]);
    cluster.offer();
    const again = decodeSnapshot(encodeSnapshot(cluster.state));
    if (!again.ok) throw new Error(again.error.message);
    cluster.state = again.value;
    cluster.status(
      cluster.framework([...cluster.state.frameworks.keys()][0] as never).id,
      "a",
      "TASK_FINISHED",
    );
    expect(cluster.state.offers.size).toBe(1);
  });
});
