// RESERVE, UNRESERVE, CREATE and DESTROY, by frameworks and by operators.
import { describe, expect, it } from "vitest";
import {
  type ConversionType,
  formatResources,
  type Resources,
  sum,
} from "../../../../src/allocator/index.ts";
import { type AgentId, asId, type FrameworkId, type RoleName } from "../../../../src/kernel/ids.ts";
import { agentTotal } from "../../../../src/state/agent-resources.ts";
import type { Conversion } from "../../../../src/state/commands.ts";
import { CONVERSIONS_PER_ACCEPT_MAX, MESSAGE_CHARACTERS_MAX } from "../../../../src/state/limits.ts";
import type { FrameworkSpec } from "../../../../src/state/model.ts";
import { decodeSnapshot, encodeSnapshot } from "../../../../src/state/snapshot.ts";
import { agentSpec, Cluster, frameworkEvents, scalars, sentStates, taskSpec } from "../support/cluster.ts";

const DECLARED = scalars({ cpus: 2, disk: 100, mem: 4096 });

interface MetaOptions {
  readonly stack?: readonly object[];
  readonly disk?: object;
  readonly more?: object;
}

const DYNAMIC = { type: "DYNAMIC", role: "dev", principal: "op" };
const VOLUME = {
  persistence: { id: "v1", principal: "op" },
  volume: { mode: "RW", container_path: "data" },
};

function resourcesWith(amounts: Readonly<Record<string, number>>, options: MetaOptions = {}): Resources {
  const { stack = [DYNAMIC], disk, more } = options;
  const meta = JSON.stringify({
    name: "",
    type: "SCALAR",
    ...(stack.length === 0 ? {} : { reservations: stack }),
    ...(disk === undefined ? {} : { disk }),
    ...more,
  });
  return scalars(amounts).map((resource) => ({ ...resource, meta }));
}

function operation(type: ConversionType, resources: Resources, more: Partial<Conversion> = {}): Conversion {
  return { kind: "convert", type, operationId: null, resources, source: null, invalid: null, ...more };
}

function withAgent(options: Partial<FrameworkSpec> = {}): { cluster: Cluster; agentId: AgentId } {
  const cluster = new Cluster();
  cluster.subscribe(options);
  return { cluster, agentId: cluster.agent(DECLARED) };
}

function operate(cluster: Cluster, agentId: AgentId, ...args: Parameters<typeof operation>) {
  return cluster.try({ kind: "operate", agentId, operation: operation(...args) });
}

function formatTotal(cluster: Cluster, agentId: AgentId): string {
  const agent = cluster.state.agents.get(agentId);
  return agent === undefined ? "none" : formatResources(agentTotal(agent));
}

describe("operations of ACCEPT", () => {
  it("run in order, each on the results of the previous ones", () => {
    const { cluster, agentId } = withAgent();
    const offer = cluster.offer();
    const volume = resourcesWith({ disk: 64 }, { disk: VOLUME });
    const task = taskSpec("t", agentId, {
      resources: sum([resourcesWith({ cpus: 0.5 }), volume, scalars({ mem: 32 })]),
    });
    const effects = cluster.acceptWith(
      [offer],
      [
        operation("RESERVE", resourcesWith({ cpus: 1, disk: 64 })),
        operation("CREATE", volume),
        { kind: "launch", operationId: null, tasks: [task] },
      ],
    );
    expect(sentStates(effects)).toEqual([]);
    expect(cluster.framework(offer.frameworkId).tasks.size).toBe(1);
    expect(formatTotal(cluster, agentId)).toBe(
      "cpus:1; cpus(reservations: [(DYNAMIC,dev,op)]):1; disk:36; " +
        "disk(reservations: [(DYNAMIC,dev,op)])[v1:data]:64; mem:4096",
    );
  });

  it("cancel each other out completely", () => {
    const { cluster, agentId } = withAgent();
    const volume = resourcesWith({ disk: 64 }, { disk: VOLUME });
    const reserved = resourcesWith({ cpus: 1, disk: 64 });
    cluster.acceptWith([cluster.offer()], [operation("RESERVE", reserved), operation("CREATE", volume)]);
    expect(cluster.state.agents.get(agentId)?.conversions).toBeDefined();
    cluster.acceptWith([cluster.offer()], [operation("DESTROY", volume), operation("UNRESERVE", reserved)]);
    expect(cluster.state.agents.get(agentId)?.conversions).toBeUndefined();
    expect(formatTotal(cluster, agentId)).toBe(formatResources(DECLARED));
  });

  it("are limited per call, with error messages of bounded length", () => {
    const { cluster, agentId } = withAgent();
    const labels = { labels: [{ key: "k", value: "x".repeat(10_000) }] };
    const large = resourcesWith({ cpus: 1 }, { stack: [{ ...DYNAMIC, labels }] });
    const reserve = operation("RESERVE", large);
    const bad = (id: string) => operation("UNRESERVE", resourcesWith({ cpus: 1 }), { operationId: id });
    const many = Array.from({ length: CONVERSIONS_PER_ACCEPT_MAX }, (_, at) => bad(`op-${at}`));
    const launch = { kind: "launch", operationId: null, tasks: [taskSpec("t", agentId)] } as const;
    const effects = cluster.acceptWith([cluster.offer()], [reserve, ...many, launch]);
    const messages = frameworkEvents(effects).flatMap((event) =>
      event.kind === "operation-error" ? [event.message] : [],
    );
    expect(messages).toHaveLength(CONVERSIONS_PER_ACCEPT_MAX);
    for (const message of messages) expect(message.length).toBeLessThanOrEqual(MESSAGE_CHARACTERS_MAX);
    expect(messages[0]).toContain("cpus(allocated: dev):1; cpus(allocated: dev)(reservations");
    expect(messages.at(-1)).toContain(`${CONVERSIONS_PER_ACCEPT_MAX} operations`);
    expect(messages.at(-2)).not.toContain(`${CONVERSIONS_PER_ACCEPT_MAX} operations`);
    expect(cluster.task(cluster.state.frameworks.keys().next().value as FrameworkId, "t").id).toBe("t");
  });

  it("filter the unused resources but not the converted ones", () => {
    const { cluster } = withAgent();
    cluster.acceptWith([cluster.offer()], [operation("RESERVE", resourcesWith({ cpus: 1 }))], 60_000);
    expect(formatResources(cluster.offer().resources)).toBe(
      "cpus:1; cpus(reservations: [(DYNAMIC,dev,op)]):1; disk:100; mem:4096",
    );
  });

  it("report success or an error if they have an id, and fail silently otherwise", () => {
    const { cluster, agentId } = withAgent();
    const effects = cluster.acceptWith(
      [cluster.offer()],
      [
        operation("RESERVE", resourcesWith({ cpus: 1 }), { operationId: "good" }),
        operation("RESERVE", resourcesWith({ cpus: 2 }), { operationId: "bad" }),
        operation("RESERVE", resourcesWith({ cpus: 2 })),
      ],
    );
    expect(frameworkEvents(effects)).toEqual([
      { kind: "operation-finished", operationId: "good", agentId, uuid: expect.any(String) as string },
      {
        kind: "operation-error",
        operationId: "bad",
        message:
          "cpus(allocated: dev):1; cpus(allocated: dev)(reservations: [(DYNAMIC,dev,op)]):1; " +
          "disk(allocated: dev):100; mem(allocated: dev):4096 does not contain cpus(allocated: dev):2",
      },
    ]);
  });

  it.each([
    [
      "a role that is not the offer's",
      { stack: [{ type: "DYNAMIC", role: "web" }] },
      /cannot be reserved for role 'web'/,
    ],
    ["a static reservation", { stack: [{ type: "STATIC", role: "dev" }] }, /is not dynamically reserved/],
    ["nothing reserved", { stack: [] }, /^Resource cpus:1 is not dynamically reserved$/],
    [
      "another principal",
      { stack: [{ ...DYNAMIC, principal: "x" }] },
      /principal 'x', but the framework's principal is 'op'/,
    ],
    ["no principal", { stack: [{ type: "DYNAMIC", role: "dev" }] }, /has no principal/],
    [
      "a refinement without the capability",
      { stack: [{ type: "STATIC", role: "d" }, DYNAMIC] },
      /reserved for dev within/,
    ],
    ["revocable resources", { more: { revocable: {} } }, /is revocable/],
  ] as const)("RESERVE rejects %s", (_name, options, message) => {
    const { cluster } = withAgent({ principal: "op" });
    const effects = cluster.acceptWith(
      [cluster.offer()],
      [operation("RESERVE", resourcesWith({ cpus: 1 }, options), { operationId: "x" })],
    );
    expect(frameworkEvents(effects)).toMatchObject([
      { kind: "operation-error", message: expect.stringMatching(message) },
    ]);
  });

  it.each([
    ["unreserved disk", { stack: [], disk: VOLUME }, /is not reserved/],
    ["a disk without persistence", {}, /is not a persistent volume/],
    ["a read-only volume", { disk: { ...VOLUME, volume: { mode: "RO", container_path: "d" } } }, /mode RW/],
    ["a host path", { disk: { ...VOLUME, volume: { ...VOLUME.volume, host_path: "/" } } }, /host_path/],
    [
      "a path outside the container",
      { disk: { ...VOLUME, volume: { mode: "RW", container_path: "../d" } } },
      /point outside/,
    ],
    [
      "an invalid persistence id",
      { disk: { ...VOLUME, persistence: { id: "a/b", principal: "op" } } },
      /not a valid directory name/,
    ],
    ["a shared volume without the capability", { disk: VOLUME, more: { shared: {} } }, /SHARED_RESOURCES/],
    [
      "a duplicate persistence id",
      { disk: { ...VOLUME, persistence: { id: "v0", principal: "op" } } },
      /^Persistence ID 'v0' is not unique$/,
    ],
  ] as const)("CREATE rejects %s", (_name, options, message) => {
    const { cluster } = withAgent({ principal: "op" });
    const taken = resourcesWith(
      { disk: 10 },
      { disk: { ...VOLUME, persistence: { id: "v0", principal: "op" } } },
    );
    const effects = cluster.acceptWith(
      [cluster.offer()],
      [
        operation("RESERVE", resourcesWith({ disk: 50 })),
        operation("CREATE", taken),
        operation("CREATE", resourcesWith({ disk: 10 }, options), { operationId: "x" }),
      ],
    );
    expect(frameworkEvents(effects)).toMatchObject([
      { kind: "operation-error", message: expect.stringMatching(message) },
    ]);
  });

  it("use volumes as a whole", () => {
    const { cluster, agentId } = withAgent();
    const effects = cluster.acceptWith(
      [cluster.offer()],
      [
        operation("RESERVE", resourcesWith({ disk: 50 })),
        operation("CREATE", resourcesWith({ disk: 50 }, { disk: VOLUME })),
        {
          kind: "launch",
          operationId: null,
          tasks: [taskSpec("t", agentId, { resources: resourcesWith({ disk: 10 }, { disk: VOLUME }) })],
        },
        operation("DESTROY", resourcesWith({ disk: 10 }, { disk: VOLUME }), { operationId: "x" }),
      ],
    );
    expect(sentStates(effects)).toEqual(["TASK_ERROR"]);
    expect(frameworkEvents(effects).at(-1)).toMatchObject({ message: "Persistent volumes not found" });
  });

  it("refine a reservation of an ancestor role", () => {
    const cluster = new Cluster();
    cluster.subscribe({
      roles: [asId<RoleName>("dev/eu")],
      capabilities: ["MULTI_ROLE", "RESERVATION_REFINEMENT"],
    });
    const outer = { type: "STATIC", role: "dev" };
    const agentId = cluster.agent(
      sum([resourcesWith({ cpus: 2 }, { stack: [outer] }), scalars({ mem: 64 })]),
    );
    const refined = resourcesWith({ cpus: 1 }, { stack: [outer, { type: "DYNAMIC", role: "dev/eu" }] });
    cluster.acceptWith([cluster.offer()], [operation("RESERVE", refined)]);
    expect(formatTotal(cluster, agentId)).toContain("(reservations: [(STATIC,dev),(DYNAMIC,dev/eu)]):1");
    cluster.acceptWith([cluster.offer()], [operation("UNRESERVE", refined)]);
    expect(formatTotal(cluster, agentId)).toBe("cpus(reservations: [(STATIC,dev)]):2; mem:64");
  });
});

describe("operations of an operator", () => {
  it("rescind only the offers that they need, with a 5-second filter", () => {
    const { cluster, agentId } = withAgent();
    const other = cluster.agent(DECLARED);
    cluster.allocate();
    const { effects } = operate(cluster, agentId, "RESERVE", resourcesWith({ cpus: 1 }));
    expect(frameworkEvents(effects).map(({ kind }) => kind)).toEqual(["rescind"]);
    expect([...cluster.state.offers.values()].map((offer) => offer.agentId)).toEqual([other]);
    cluster.decline(cluster.offer().frameworkId, [...cluster.state.offers.keys()], 0);
    const reserved = cluster.allocate().filter((offer) => offer.agentId === agentId);
    expect(reserved.map(({ resources }) => formatResources(resources)).join()).toContain("(DYNAMIC,dev,op)");
  });

  it("rescind nothing if the resources are free", () => {
    const { cluster, agentId } = withAgent();
    expect(operate(cluster, agentId, "RESERVE", resourcesWith({ cpus: 1 })).events).toHaveLength(1);
  });

  it("rescind nothing when they fail, and report the available resources", () => {
    const { cluster, agentId } = withAgent();
    cluster.allocate();
    const { decision } = operate(cluster, agentId, "RESERVE", resourcesWith({ cpus: 200 }));
    expect(decision).toMatchObject({
      rejection: {
        code: "operation-conflict",
        message: "cpus:2; disk:100; mem:4096 does not contain cpus:200",
      },
    });
    expect(cluster.state.offers.size).toBe(1);
  });

  it("cannot use resources that tasks hold", () => {
    const { cluster, agentId } = withAgent();
    cluster.accept([cluster.offer()], [taskSpec("t", agentId, { cpus: 1.5 })]);
    const { decision } = operate(cluster, agentId, "RESERVE", resourcesWith({ cpus: 1 }));
    expect(decision).toMatchObject({ rejection: { code: "operation-conflict" } });
    expect(operate(cluster, agentId, "RESERVE", resourcesWith({ cpus: 0.5 })).decision.kind).toBe("accepted");
  });

  it("change the reservation of the given source", () => {
    const { cluster, agentId } = withAgent();
    operate(cluster, agentId, "RESERVE", resourcesWith({ cpus: 1 }));
    const ops = resourcesWith({ cpus: 1 }, { stack: [{ type: "DYNAMIC", role: "ops" }] });
    const moved = operate(cluster, agentId, "RESERVE", ops, { source: resourcesWith({ cpus: 1 }) });
    expect(moved.decision.kind).toBe("accepted");
    expect(formatTotal(cluster, agentId)).toContain("cpus(reservations: [(DYNAMIC,ops)]):1");
    const more = operate(cluster, agentId, "RESERVE", ops, { source: scalars({ cpus: 0.5 }) });
    expect(more.decision).toMatchObject({ rejection: { code: "operation-invalid" } });
  });

  it("are rejected for an unknown agent", () => {
    const { cluster } = withAgent();
    expect(operate(cluster, asId("nope"), "RESERVE", []).decision).toMatchObject({
      rejection: { code: "agent-unknown", message: "No agent found with specified ID" },
    });
  });
});

describe("an agent that reregisters", () => {
  it("declares its base resources and gets its conversions back", () => {
    const { cluster, agentId } = withAgent();
    operate(cluster, agentId, "RESERVE", resourcesWith({ cpus: 1 }));
    cluster.disconnectAgent(agentId);
    cluster.register(DECLARED, [], agentId);
    expect(formatTotal(cluster, agentId)).toContain("(DYNAMIC,dev,op)]):1");
    cluster.register(scalars({ cpus: 3, disk: 100, mem: 4096 }), [], agentId);
    expect(formatTotal(cluster, agentId)).toMatch(/^cpus:2; cpus\(reservations/);
  });

  it("is rejected if its resources no longer cover its conversions", () => {
    const { cluster, agentId } = withAgent();
    operate(cluster, agentId, "RESERVE", resourcesWith({ cpus: 1.5 }));
    cluster.disconnectAgent(agentId);
    const { decision } = cluster.try({
      kind: "register-agent",
      agentId,
      spec: agentSpec(scalars({ cpus: 1, disk: 100, mem: 4096 })),
      connectionId: "again",
      tasks: [],
      executors: [],
    });
    expect(decision).toMatchObject({
      rejection: {
        code: "agent-refused",
        message: expect.stringContaining("less than its reserved resources"),
      },
    });
  });

  it("is restored from a snapshot with its conversions", () => {
    const { cluster, agentId } = withAgent();
    operate(cluster, agentId, "RESERVE", resourcesWith({ cpus: 1 }));
    const restored = decodeSnapshot(encodeSnapshot(cluster.state));
    expect(restored).toMatchObject({ ok: true });
    if (restored.ok) expect(restored.value).toEqual(cluster.state);
  });
});
