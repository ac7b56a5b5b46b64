// Persistent volumes in the state: the list sent to the agent, and how a task's volume is identified.
import { describe, expect, it } from "vitest";
import type { ConversionType, Resources } from "../../../src/allocator/index.ts";
import { sum } from "../../../src/allocator/index.ts";
import type { AgentId } from "../../../src/kernel/ids.ts";
import type { Conversion, Operation } from "../../../src/state/commands.ts";
import type { Effect } from "../../../src/state/effects.ts";
import { withKnownVolumes } from "../../../src/state/volumes.ts";
import {
  agentMessages,
  allAgentMessages,
  Cluster,
  frameworkEvents,
  scalars,
  taskSpec,
} from "./support/cluster.ts";

const DECLARED = scalars({ cpus: 2, disk: 100, mem: 4096 });
const RESERVED = [{ type: "DYNAMIC", role: "dev" }];

interface VolumeOptions {
  readonly path?: string;
  readonly mode?: string;
  readonly source?: object;
  readonly principal?: string;
}

function disk(megabytes: number, id?: string, options: VolumeOptions = {}): Resources {
  const { path = "data", mode = "RW", source, principal } = options;
  const persistence = { id, ...(principal === undefined ? {} : { principal }) };
  const parts = {
    ...(id === undefined ? {} : { persistence, volume: { mode, container_path: path } }),
    ...(source === undefined ? {} : { source }),
  };
  const meta = {
    name: "",
    type: "SCALAR",
    reservations: RESERVED,
    ...(Object.keys(parts).length === 0 ? {} : { disk: parts }),
  };
  return scalars({ disk: megabytes }).map((resource) => ({ ...resource, meta: JSON.stringify(meta) }));
}

function operation(type: ConversionType, resources: Resources): Conversion {
  return { kind: "convert", type, operationId: null, resources, source: null, invalid: null };
}

function withAgent(): { readonly cluster: Cluster; readonly agentId: AgentId } {
  const cluster = new Cluster();
  cluster.subscribe({ capabilities: ["MULTI_ROLE", "RESERVATION_REFINEMENT"] });
  return { cluster, agentId: cluster.agent(DECLARED) };
}

function accept(cluster: Cluster, ...operations: readonly Operation[]): readonly Effect[] {
  return cluster.acceptWith([cluster.offer()], operations);
}

function sentVolumes(effects: readonly Effect[]) {
  return allAgentMessages(effects).flatMap((message) => (message.kind === "volumes" ? [message] : []));
}

describe("an agent receives its volume list", () => {
  it("in full after each CREATE or DESTROY, and before a task that uses a volume", () => {
    const { cluster, agentId } = withAgent();
    const task = taskSpec("t", agentId, { resources: sum([scalars({ cpus: 1, mem: 32 }), disk(10, "a")]) });
    const effects = accept(
      cluster,
      operation("RESERVE", disk(30)),
      operation("CREATE", disk(10, "a")),
      operation("CREATE", disk(10, "b")),
      { kind: "launch", operationId: null, tasks: [task] },
    );
    expect(agentMessages(effects).map(({ kind }) => kind)).toEqual(["volumes", "volumes", "run"]);
    // The agent also records reservations, for its inventory after a restore.
    const [reserved, first, second] = sentVolumes(effects);
    expect(reserved?.volumes).toEqual([]);
    expect(first?.volumes.map(({ role, id, source }) => [role, id, source])).toEqual([["dev", "a", null]]);
    expect(second?.volumes.map(({ id }) => id)).toEqual(["a", "b"]);
    const later = accept(cluster, operation("DESTROY", disk(10, "b")));
    expect(sentVolumes(later).map(({ volumes }) => volumes.map(({ id }) => id))).toEqual([["a"]]);
  });

  it("with a stamp that distinguishes volumes with the same id", () => {
    const { cluster } = withAgent();
    accept(cluster, operation("RESERVE", disk(30)));
    const make = operation("CREATE", disk(10, "a"));
    const [before] = sentVolumes(accept(cluster, make));
    const effects = accept(cluster, operation("DESTROY", disk(10, "a")), make);
    const [none, after] = sentVolumes(effects);
    expect(none?.volumes).toEqual([]);
    expect(after?.volumes[0]?.since).toBeGreaterThan(before?.volumes[0]?.since ?? Number.NaN);
  });

  it("with each volume's disk source", () => {
    const { cluster } = withAgent();
    const source = { type: "MOUNT", mount: { root: "/mnt/d" } };
    const own = disk(10, undefined, { source }).map((each) => ({
      ...each,
      meta: JSON.stringify({ name: "", type: "SCALAR", disk: { source } }),
    }));
    cluster.agent(sum([scalars({ cpus: 1, mem: 64 }), own]));
    const offer = cluster
      .allocate()
      .find(({ resources }) => resources.some(({ meta }) => meta.includes("MOUNT")));
    if (offer === undefined) throw new Error("the disk is not offered");
    const effects = cluster.acceptWith(
      [offer],
      [operation("RESERVE", disk(10, undefined, { source })), operation("CREATE", disk(10, "a", { source }))],
    );
    expect(sentVolumes(effects).at(-1)?.volumes[0]?.source).toEqual({ type: "MOUNT", root: "/mnt/d" });
  });

  it("on reregistration, even if empty, because the cluster may have lost some", () => {
    const { cluster, agentId } = withAgent();
    cluster.disconnectAgent(agentId);
    const [first] = sentVolumes(cluster.register(DECLARED, [], agentId).effects);
    expect(first).toMatchObject({ volumes: [], asOf: 0 });
    accept(cluster, operation("RESERVE", disk(10)), operation("CREATE", disk(10, "a")));
    cluster.disconnectAgent(agentId);
    const whileDisconnected = cluster.try({
      kind: "operate",
      agentId,
      operation: operation("DESTROY", disk(10, "a")),
    });
    expect(whileDisconnected.decision.kind).toBe("accepted");
    const [message] = sentVolumes(cluster.register(DECLARED, [], agentId).effects);
    expect(message).toMatchObject({
      agentId,
      volumes: [],
      asOf: cluster.state.agents.get(agentId)?.volumesAt,
    });
    expect(message?.asOf).toBeGreaterThan(0);
  });
});

describe("a volume is identified by role and id, not by mount settings", () => {
  it("a task may mount it read-only under another path, and holds the offered volume", () => {
    const { cluster, agentId } = withAgent();
    accept(cluster, operation("RESERVE", disk(10)), operation("CREATE", disk(10, "a", { principal: "op" })));
    const offer = cluster.offer();
    const resources = sum([scalars({ cpus: 1, mem: 32 }), disk(10, "a", { path: "other", mode: "RO" })]);
    const effects = cluster.acceptWith(
      [offer],
      [{ kind: "launch", operationId: null, tasks: [taskSpec("t", agentId, { resources })] }],
    );
    expect(frameworkEvents(effects)).toEqual([]);
    const held = cluster.task(offer.frameworkId, "t").resources;
    expect(held).toEqual(sum([scalars({ cpus: 1, mem: 32 }), disk(10, "a", { principal: "op" })]));
  });

  it("it may be destroyed under another path", () => {
    const { cluster, agentId } = withAgent();
    accept(cluster, operation("RESERVE", disk(10)), operation("CREATE", disk(10, "a")));
    accept(cluster, operation("DESTROY", disk(10, "a", { path: "other" })));
    expect(cluster.state.agents.get(agentId)?.volumes).toEqual([]);
  });

  it("it does not match with a different size, id, role or source", () => {
    const known = disk(10, "a");
    for (const other of [disk(10, "b"), disk(10, "a", { source: { type: "PATH", path: { root: "/x" } } })]) {
      expect(withKnownVolumes(other, known)).toEqual(other);
    }
    expect(withKnownVolumes(disk(5, "a", { path: "other" }), known)).toEqual(disk(5, "a"));
  });
});
