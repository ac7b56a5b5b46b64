// The master grants only the agents on which a framework would launch the task. Demand goes through the SDK and the API.

import { describe, expect, it } from "vitest";
import { parseResources } from "../../../../src/allocator/index.ts";
import { requestCommand } from "../../../../src/api/scheduler/request.ts";
import type { Attribute } from "../../../../src/contract/types.ts";
import { needsOf } from "../../../../src/frameworks/sdk/placement/needs.ts";
import type { Demand } from "../../../../src/frameworks/sdk/scheduler/demand.ts";
import { toRequestCall } from "../../../../src/frameworks/sdk/scheduler/request-call.ts";
import { type AgentId, asId } from "../../../../src/kernel/ids.ts";
import { CLUSTER_NETWORK } from "../../../../src/kernel/network-names.ts";
import type { Result } from "../../../../src/kernel/result.ts";
import { REFUSED_IMAGE_MS } from "../../../../src/state/images/limits.ts";
import { frameworkOf } from "../../../../src/state/lookups.ts";
import { checkAgentFor } from "../../../../src/state/placement/sites.ts";
import { agentSpec } from "../support/cluster.ts";
import { digestOf, newImage, tagOf } from "../support/images.ts";
import { joinNetwork, networkReport } from "../support/network.ts";
import { PreemptingCluster } from "../support/preempting-cluster.ts";

function must<Value>(result: Result<Value, string>): Value {
  if (!result.ok) throw new Error(result.error);
  return result.value;
}

function setUp() {
  const cluster = new PreemptingCluster();
  const frameworkId = cluster.subscribe({
    roles: [asId("a")],
    capabilities: ["MULTI_ROLE", "GPU_RESOURCES"],
  });
  const addAgent = (
    hostname: string,
    resources = "cpus:1",
    attributes: readonly Attribute[] = [],
    architecture?: string,
    emulates?: readonly string[],
  ) => {
    const facts = {
      hostname,
      region: null,
      zone: null,
      attributes: attributes.map(({ name }) => ({ name, text: null })),
    };
    const spec = { ...agentSpec(must(parseResources(resources))), hostname, facts, wire: { attributes } };
    cluster.do({
      kind: "register-agent",
      agentId: null,
      spec: { ...spec, ...(architecture && { architecture }), ...(emulates && { emulates }) },
      connectionId: hostname,
      tasks: [],
      executors: [],
    });
    return [...cluster.state.agents.keys()].at(-1) as AgentId;
  };
  /** Its task has the agent's name. The youngest task is the preferred victim. */
  const addBusyAgent = (...args: Parameters<typeof addAgent>) => {
    const agentId = addAgent(...args);
    cluster.run(frameworkId, agentId, { [args[0]]: 1 });
    return agentId;
  };
  const state = (more: Partial<Demand>) => {
    const call = toRequestCall(
      [{ resources: { cpus: 1 }, priority: 1, ...more }],
      { budgets: [] },
      ["a"],
      undefined,
    );
    cluster.do(must(requestCommand(call, frameworkOf(cluster.state, frameworkId), cluster.state)));
    cluster.tick();
    return cluster.victims();
  };
  const granted = () => [...cluster.state.preemption.active.values()].map(({ agentId }) => agentId);
  const maintain = (hostname: string, inMs: number) => {
    const unavailability = { start: BigInt(cluster.state.wall + inMs) * 1_000_000n, duration: null };
    cluster.do({
      kind: "update-maintenance-schedule",
      windows: [{ machines: [{ hostname }], unavailability }],
    });
  };
  return { cluster, frameworkId, addAgent, addBusyAgent, state, granted, maintain };
}

it("a replica of a task on the younger agent preempts on the older one", () => {
  const { cluster, frameworkId, addBusyAgent, state } = setUp();
  addBusyAgent("older");
  const replicas = { group: "web", agentIds: [addBusyAgent("younger"), "removed"] };
  expect(state({ replicas })).toEqual(["older"]);
  state({ replicas, batch: true });
  const [demand = {}] = cluster.state.preemption.statements.get(frameworkId)?.demands ?? [];
  expect(["replicas" in demand, "isBatch" in demand]).toEqual([true, true]);
});

const rack = (value: number): Attribute => ({ name: "rack", type: "SCALAR", scalar: { value } });
const inRack = (equals: string) => ({ constraints: [[{ attribute: "rack", equals }]] });

describe("the needs of a demand", () => {
  it("grants a gang the agent whose numeric attribute matches", () => {
    const { addAgent, state, granted } = setUp();
    const [, second] = [1, 2].map((n) => addAgent(`a${n}`, "cpus:2", [rack(n)]));
    state({ ...inRack("2"), id: "g", gang: true, count: 2 });
    expect(granted()).toEqual([second, second]);
  });

  const hosts = Array.from({ length: 100 }, (_, at) => `${at}\\.example\\.com`).join("|");
  it.each<[string, (right: AgentId) => Partial<Demand>]>([
    ["a number", () => inRack("2")],
    ["a set", () => ({ constraints: [[{ attribute: "disks", equals: "{a,b}" }]] })],
    ["a long regex", () => ({ constraints: [[{ agent: "hostname", matches: `${hosts}|right` }]] })],
    ["a list of agents", (right) => ({ agentIds: [right, "another"] })],
    ["a network", () => ({ networks: [CLUSTER_NETWORK] })],
    ["dynamic ports", () => ({ dynamicPorts: 2 })],
    ["unreserved memory", () => ({ resources: { cpus: 1, mem: 1 }, acceptedRoles: ["*"] })],
    ["unreserved disk for a volume", () => ({ resources: { cpus: 1, disk: 1 }, volumeDiskMb: 1 })],
    ["time before maintenance", () => ({ maintenanceLeadSeconds: 700 })],
  ])("kills only where the task can start, if it needs %s", (_, needs) => {
    const { cluster, addBusyAgent, state, maintain } = setUp();
    const disks = (...item: string[]): Attribute => ({ name: "disks", type: "SET", set: { item } });
    const right = addBusyAgent("right", "cpus:1;mem:1;disk:1;ports:[1000-1001]", [rack(2), disks("b", "a")]);
    addBusyAgent("wrong", "cpus:1;mem(a):1;disk(a):1;ports:[1000-1000]", [rack(1), disks("a")]);
    joinNetwork(cluster, right, networkReport("10.0.0.1"));
    maintain("wrong", 600_000);
    expect(state(needs(right))).toEqual(["right"]);
  });

  it.each([
    ["web:1", "amd64", "arm64", "older"],
    [`other@${digestOf(1_000_001)}`, "amd64", "arm64", "older"],
    ["unknown:1", "amd64", "arm64", "younger"],
    ["web:1", "arm64", "arm64", "younger"],
    ["web:1", "s390x", "arm64", "younger"],
    ["web:1", "amd64", undefined, "younger"],
  ])("for the amd64 image %s and agents of %s and %s, kills the %s task", (image, first, second, victim) => {
    const { cluster, frameworkId, addBusyAgent, state } = setUp();
    addBusyAgent("older", "cpus:1", [], first);
    addBusyAgent("younger", "cpus:1", [], second);
    const owner = frameworkOf(cluster.state, frameworkId).spec.principal ?? "";
    cluster.do({
      kind: "add-images",
      owner,
      images: [newImage(1, ["web:1"], { config: '{"architecture":"amd64"}' })],
    });
    expect(state({ containerImages: [image] })).toEqual([victim]);
    const [demand] = cluster.state.preemption.statements.get(frameworkId)?.demands ?? [];
    expect(demand?.containerImages !== undefined).toBe((second ?? first) !== first);
  });

  it("an agent with an emulator runs the images that others of its architecture cannot", () => {
    const { cluster, frameworkId, addAgent } = setUp();
    const agentId = addAgent("plain", "cpus:1", [], "arm64");
    addAgent("emulating", "cpus:1", [], "arm64", ["amd64"]);
    addAgent("native", "cpus:1", [], "amd64");
    const owner = frameworkOf(cluster.state, frameworkId).spec.principal ?? "";
    const images = [newImage(1, ["web:1"], { config: '{"architecture":"amd64"}' })];
    cluster.do({ kind: "add-images", owner, images });
    cluster.do({ kind: "refuse-image", agentId, owner, name: tagOf("web:1") });
    const needs = needsOf({ role: "a", resources: {}, containerImages: ["web:1"] });
    const refusals = [...cluster.state.agents.values()].map((agent) =>
      checkAgentFor(cluster.state, frameworkId, needs, agent, { wallMs: 0, matches: () => null }),
    );
    expect(refusals).toMatchObject([{ kind: "architecture" }, null, null]);
  });

  it("records every field", () => {
    const { cluster, frameworkId, state } = setUp();
    const all = {
      role: "a",
      resources: { cpus: 1, disk: 1 },
      id: "x",
      gang: true,
      timeLimitSeconds: 5,
      backfill: true,
      agentIds: ["x", "y"],
      dynamicPorts: 1,
      networks: ["n"],
      acceptedRoles: ["*"],
      reservationOwner: "db",
      usesGpuReserve: true,
      maintenanceLeadSeconds: 3,
      volumeDiskMb: 1,
    };
    state(all);
    const rest = { name: "", id: "x", count: 1, priority: 1, preemptible: false, wait: expect.anything() };
    expect(cluster.state.preemption.statements.get(frameworkId)?.demands).toEqual([
      { ...needsOf(all), ...rest },
    ]);
  });
});

it("applies an agent's refusal of an image to its architecture and the image's owner, for a limited time", () => {
  const { cluster, frameworkId, addAgent } = setUp();
  const agentId = addAgent("a", "cpus:1", [], "arm64");
  for (const [at, architecture] of ["arm64", "amd64", undefined].entries())
    addAgent(`a${at}`, "cpus:1", [], architecture);
  const needs = needsOf({ role: "a", resources: {}, containerImages: ["web:1"] });
  const refusals = () =>
    [...cluster.state.agents.values()].map(
      (agent) =>
        checkAgentFor(cluster.state, frameworkId, needs, agent, { wallMs: 0, matches: () => null })?.kind ??
        "",
    );
  const refuse = (owner: string) =>
    cluster.do({ kind: "refuse-image", agentId, owner, name: tagOf("web:1") });
  refuse("namespace:other");
  expect(refusals()).toEqual(["", "", "", ""]);
  refuse(frameworkOf(cluster.state, frameworkId).spec.principal ?? "");
  expect(refusals()).toEqual(["architecture", "architecture", "", ""]);
  cluster.tick(REFUSED_IMAGE_MS);
  cluster.do({ kind: "add-images", owner: "other", images: [newImage(1)] });
  expect(refusals()).toEqual(["", "", "", ""]);
});

it("frees a dynamic port, and holds it", () => {
  const { cluster, frameworkId, addAgent, state } = setUp();
  const agentId = addAgent("host", "cpus:2;ports:[1000-1000]");
  const resources = must(parseResources("cpus:1;ports:[1000-1000]"));
  cluster.run(frameworkId, agentId, { server: 1 }, { resources });
  cluster.run(frameworkId, agentId, { younger: 1 });
  expect(state({ dynamicPorts: 1 })).toEqual(["server"]);
  expect([...cluster.state.preemption.active.values()]).toMatchObject([{ held: resources }]);
});

it("spares a victim if maintenance is about to begin, and does not choose it again", () => {
  const { cluster, addBusyAgent, state, maintain } = setUp();
  addBusyAgent("host");
  expect(state({})).toEqual(["host"]);
  maintain("host", 30_000);
  cluster.tick(2_000);
  expect([cluster.victims(), cluster.liveTasks()[0]?.kill]).toEqual([[], null]);
});

it("grants a gang an agent with GPUs only as a last resort", () => {
  const { addAgent, state, granted } = setUp();
  const [gpu, plain] = [addAgent("gpu", "cpus:16;gpus:1"), addAgent("plain", "cpus:2")];
  state({ id: "g", gang: true, count: 3 });
  expect(granted()).toEqual([plain, plain, gpu]);
});

it("spreads the grants for replicas over agents", () => {
  const { cluster, addAgent, state, granted } = setUp();
  const agents = [addAgent("one", "cpus:4"), addAgent("two", "cpus:4")];
  cluster.quota("a", { cpus: 2 });
  state({ count: 2 });
  expect(granted()).toEqual(agents);
});
