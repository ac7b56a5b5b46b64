// The cluster as a swarm: every agent is a worker node.
import { hostname, machine } from "node:os";
import { isDeepStrictEqual } from "node:util";
import type { AgentSummary, EngineBase } from "../engine.ts";
import { filtersParam } from "../http/query.ts";
import type { Call, Reply } from "../http/route.ts";
import { DOCKER_VERSION } from "../http/versions.ts";
import { findByReference, matchesPrefixes, timeOf } from "./find.ts";
import { DOWN_NODE_RETENTION_MS } from "./limits.ts";

export interface Node extends AgentSummary {
  readonly name: string;
  readonly createdAt: number;
  /** When the masters stopped listing the agent. */
  readonly missingSince?: number;
}

/** Includes the agents that the masters listed earlier. */
export async function listNodes({ agents, table, clock }: EngineBase): Promise<readonly Node[]> {
  const listed = await agents.list();
  const known = table<Node>("nodes");
  const now = clock.wallMs();
  const nodes: Node[] = listed.map((agent) => ({
    ...agent,
    name: agent.hostname,
    createdAt: known.get("", agent.id)?.createdAt ?? now,
  }));
  const [ids, addresses] = [
    new Set(listed.map(({ id }) => id)),
    new Set(listed.map(({ address }) => address)),
  ];
  const writes: Promise<void>[] = [];
  for (const node of known.list("").filter(({ id }) => !ids.has(id))) {
    const { missingSince = now } = node;
    if (addresses.has(node.address) || now - missingSince > DOWN_NODE_RETENTION_MS)
      writes.push(known.delete("", node.id));
    else nodes.push({ ...node, isActive: false, missingSince });
  }
  for (const node of nodes)
    if (!isDeepStrictEqual(node, known.get("", node.id))) writes.push(known.put("", node.id, node));
  await Promise.all(writes);
  return nodes;
}

/** The node that clients call `self` is the agent on the API's host, or else the first. */
export function selfOf<Agent extends AgentSummary>(
  agents: readonly Agent[],
  host = hostname(),
): Agent | undefined {
  return agents.find((agent) => agent.hostname === host) ?? agents[0];
}

/** Scripts expect `self` to be the leader, and the CLI prints a join token only with its address. */
function viewOf(node: Node, self: Node | undefined): object {
  const Addr = node.address.replace(/:\d+$/, "");
  return {
    ID: node.id,
    Version: { Index: 1 },
    CreatedAt: timeOf(node.createdAt),
    UpdatedAt: timeOf(node.missingSince ?? node.createdAt),
    Spec: { Labels: node.attributes, Role: "worker", Availability: "active" },
    Description: {
      Hostname: node.hostname,
      Platform: { Architecture: machine(), OS: "linux" },
      Resources: { NanoCPUs: Math.round(node.cpus * 1e9), MemoryBytes: Math.round(node.memoryMb * 2 ** 20) },
      Engine: { EngineVersion: DOCKER_VERSION, Plugins: [] },
      TLSInfo: {},
    },
    Status: { State: node.isActive ? "ready" : "down", Addr },
    ManagerStatus:
      node === self ? { Leader: true, Reachability: "reachable", Addr: `${Addr}:2377` } : undefined,
  };
}

export async function getNodes({ engine, query }: Call): Promise<Reply> {
  const filters = filtersParam(query, ["id", "name", "label", "node.label", "role", "membership"]);
  const hasLabel = ({ attributes }: Node, label: string) =>
    Object.entries(attributes).some(([key, value]) => label === key || label === `${key}=${value}`);
  const all = await listNodes(engine);
  const self = selfOf(all);
  const nodes = all.filter(
    (node) =>
      matchesPrefixes(filters, node) &&
      filters.matchesLabels(node.attributes) &&
      filters.values("node.label").every((label) => hasLabel(node, label)) &&
      filters.matches("role", (role) => role === "worker") &&
      filters.matches("membership", (membership) => membership === "accepted"),
  );
  return { status: 200, body: nodes.map((node) => viewOf(node, self)) };
}

export async function inspectNode({ engine, params }: Call): Promise<Reply> {
  const nodes = await listNodes(engine);
  return { status: 200, body: viewOf(findByReference("node", nodes, params.id ?? ""), selfOf(nodes)) };
}

/** The masters have none of Swarm's settings. */
const SWARM_SPEC = {
  Name: "default",
  Labels: {},
  Orchestration: { TaskHistoryRetentionLimit: 1 },
  Raft: {
    SnapshotInterval: 0,
    KeepOldSnapshots: 0,
    LogEntriesForSlowFollowers: 0,
    ElectionTick: 0,
    HeartbeatTick: 0,
  },
  Dispatcher: { HeartbeatPeriod: 0 },
  CAConfig: { NodeCertExpiry: 0 },
  TaskDefaults: {},
  EncryptionConfig: { AutoLockManagers: false },
};

export function swarmOf(engine: EngineBase): object {
  return {
    ID: engine.frameworkId() ?? "",
    Version: { Index: 1 },
    CreatedAt: timeOf(0),
    UpdatedAt: timeOf(0),
    Spec: SWARM_SPEC,
    TLSInfo: {},
    RootRotationInProgress: false,
    DefaultAddrPool: [],
    SubnetSize: 0,
    DataPathPort: 0,
  };
}

/** For GET /info. */
export function swarmInfo(engine: EngineBase, agents: readonly AgentSummary[], host: string): object {
  const self = selfOf(agents, host);
  return {
    NodeID: self?.id ?? "",
    NodeAddr: self?.address.replace(/:\d+$/, "") ?? "",
    LocalNodeState: "active",
    ControlAvailable: true,
    Error: "",
    RemoteManagers: [],
    Nodes: agents.length,
    Managers: engine.masters.length,
    Cluster: swarmOf(engine),
  };
}
