// Fault domains: which agents a leader admits, which are remote, and how remote agents are offered.
import { describe, expect, it } from "vitest";
import { why } from "../../../../src/explain/cluster/why.ts";
import { asId, asMillis, asTerm } from "../../../../src/kernel/ids.ts";
import type { Settings } from "../../../../src/state/commands.ts";
import type { FrameworkCapability } from "../../../../src/state/model.ts";
import { decodeSnapshot, encodeSnapshot } from "../../../../src/state/snapshot.ts";
import { agentSpec, Cluster, propertiesIn } from "../support/cluster.ts";

const EU = { region: "eu", zone: "eu-1" };
const US = { region: "us", zone: "us-1" };

function clusterLedWith(overrides: Partial<Settings>): Cluster {
  const cluster = new Cluster();
  lead(cluster, overrides);
  return cluster;
}

function lead(cluster: Cluster, overrides: Partial<Settings>): void {
  cluster.do({ kind: "lead", memberId: asId("m2"), term: asTerm(2) }, overrides);
}

function subscribe(cluster: Cluster, ...more: FrameworkCapability[]) {
  return cluster.subscribe({ capabilities: ["MULTI_ROLE", ...more], failoverTimeoutMs: 1e9 });
}

function registrationRejection(cluster: Cluster, region: string | null, overrides: Partial<Settings> = {}) {
  const properties = region === null ? {} : { facts: propertiesIn(region) };
  const command = {
    kind: "register-agent",
    agentId: null,
    spec: { ...agentSpec(), ...properties },
    connectionId: "x",
    tasks: [],
    executors: [],
  } as const;
  const { decision } = cluster.try(command, overrides);
  return decision.kind === "rejected" ? decision.rejection : null;
}

describe("an agent with a domain", () => {
  it("is not admitted by a leader without a domain, but may retry", () => {
    const rejection = registrationRejection(new Cluster(), "eu");
    expect(rejection?.code).toBe("agent-not-admitted");
    expect(rejection?.message).toContain("the leading master has none");
    expect(registrationRejection(clusterLedWith({ domain: US }), "eu")).toBeNull();
  });

  it("in a different region from the leader is offered only to region-aware frameworks", () => {
    const cluster = clusterLedWith({ domain: EU });
    const remote = cluster.register(undefined, [], null, [], "us").agentId;
    const local = cluster.register(undefined, [], null, [], "eu").agentId;
    const unaware = subscribe(cluster);
    expect(cluster.allocate().map(({ agentId, frameworkId }) => [agentId, frameworkId])).toEqual([
      [local, unaware],
    ]);
    const aware = subscribe(cluster, "REGION_AWARE");
    expect(cluster.allocate().map(({ agentId, frameworkId }) => [agentId, frameworkId])).toEqual([
      [remote, aware],
    ]);
  });

  it("is explained by why when it is not offered", () => {
    const cluster = clusterLedWith({ domain: EU });
    cluster.register(undefined, [], null, [], "us");
    const id = subscribe(cluster);
    const report = why(cluster.state, asMillis(cluster.now), { frameworkId: id });
    expect(report?.agents[0]?.verdict).toMatchObject({
      kind: "closed",
      own: [{ role: "dev", reason: { kind: "remote-region", region: "us" } }],
    });
  });

  it("that reregisters in another region has its offers rescinded and is reclassified", () => {
    const cluster = clusterLedWith({ domain: EU });
    const { agentId } = cluster.register(undefined, [], null, [], "eu");
    const id = subscribe(cluster);
    expect(cluster.allocate()).toHaveLength(1);
    cluster.register(undefined, [], agentId, [], "us");
    expect(cluster.framework(id).offers.size).toBe(0);
    expect(cluster.allocate()).toEqual([]);
    cluster.register(undefined, [], agentId, [], "eu");
    expect(cluster.allocate()).toHaveLength(1);
  });
});

describe("an agent without a domain", () => {
  it("is local whether or not the leader has a domain", () => {
    for (const cluster of [new Cluster(), clusterLedWith({ domain: EU })]) {
      cluster.agent();
      subscribe(cluster);
      expect(cluster.allocate()).toHaveLength(1);
    }
  });

  it("is not admitted if the masters require a domain", () => {
    const overrides = { requireAgentDomain: true };
    expect(registrationRejection(clusterLedWith({ domain: EU }), null, overrides)?.code).toBe(
      "agent-not-admitted",
    );
    expect(registrationRejection(clusterLedWith({ domain: EU }), "eu", overrides)).toBeNull();
  });
});

describe("a new leader", () => {
  it("in another region changes which agents are remote, also in a restored state", () => {
    const cluster = clusterLedWith({ domain: EU });
    const agentId = cluster.register(undefined, [], null, [], "eu").agentId;
    lead(cluster, { domain: US });
    expect(cluster.state.allocator.agents.get(agentId)?.remote).toBe(true);
    const restored = decodeSnapshot(encodeSnapshot(cluster.state));
    expect(restored.ok && restored.value.allocator.agents.get(agentId)?.remote).toBe(true);
    expect(restored.ok && restored.value.leader?.domain).toEqual(US);
  });

  it("without a domain treats every agent as local, then rejects those that reregister with a domain", () => {
    const cluster = clusterLedWith({ domain: EU });
    const agentId = cluster.register(undefined, [], null, [], "us").agentId;
    lead(cluster, {});
    expect(cluster.state.allocator.agents.get(agentId)?.remote).toBe(false);
    expect(cluster.state.agents.get(agentId)?.connection.kind).toBe("disconnected");
    expect(() => cluster.register(undefined, [], agentId, [], "us")).toThrow("the leading master has none");
  });
});
