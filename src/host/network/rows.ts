// Computes the rows of the agents' table from the cluster state, incrementally: a change to a task costs time
// proportional to the backends of its own virtual addresses, whatever the size of the cluster.

import type { Member, NetworkChange, VirtualAddress, VirtualPort } from "../../contract/cluster-network.ts";
import type { HealthChange } from "../../dns/changes.ts";
import { DeclaredHealth } from "../../dns/zone/declared-health.ts";
import type { AgentId, FrameworkId, TaskId } from "../../kernel/ids.ts";
import { qualifiedName } from "../../kernel/namespaced-names.ts";
import type { ClusterState } from "../../state/model.ts";
import { type NetworkAgent, virtualAddressNames } from "../../state/network/model.ts";
import { namespaceOfAddress } from "../../state/network/task-namespace.ts";
import { deletePair, setPair } from "../../state/pairs.ts";
import { type Endpoint, readEndpoint, taskKey } from "./endpoints.ts";
import { BACKENDS_PER_ADDRESS_MAX } from "./limits.ts";

export type Row = Exclude<NetworkChange, { readonly kind: "begin" | "complete" }>;

/** Endpoints by a property and then by task key. */
type Index = Map<string, Map<string, Endpoint>>;

export class NetworkRows {
  readonly #state: ClusterState;
  readonly #health = new DeclaredHealth();
  readonly #endpoints = new Map<string, Endpoint>();
  readonly #byFramework: Index = new Map();
  readonly #byAgent: Index = new Map();
  readonly #byContainer: Index = new Map();
  readonly #byMemberAddress: Index = new Map();
  readonly #byVirtualAddress: Index = new Map();
  readonly #subnets = new Map<AgentId, string>();
  readonly #changedPeers = new Map<string, Pick<NetworkAgent, "address" | "publicKey"> | null>();
  readonly #changedMembers = new Set<string>();
  readonly #changedAddresses = new Set<string>();

  constructor(state: ClusterState) {
    this.#state = state;
  }

  refreshTask(frameworkId: FrameworkId, taskId: TaskId): void {
    const key = taskKey(frameworkId, taskId);
    const before = this.#endpoints.get(key);
    const after = readEndpoint(this.#state, this.#health, frameworkId, taskId);
    if (before !== undefined) {
      this.#markContainer(before);
      for (const [index, value] of this.#indexesOf(before)) deletePair(index, value, key);
      this.#endpoints.delete(key);
    }
    if (after === null) return;
    this.#endpoints.set(key, after);
    for (const [index, value] of this.#indexesOf(after)) setPair(index, value, key, after);
    this.#markContainer(after);
  }

  /** Yields after each task, so that the caller can pause. */
  *refreshAgent(id: AgentId): Generator<void> {
    const agent = this.#state.network.agents.get(id);
    const before = this.#subnets.get(id);
    this.#subnets.delete(id);
    // A freed subnet may already belong to another agent.
    if (before !== undefined && before !== agent?.subnet && ![...this.#subnets.values()].includes(before))
      this.#changedPeers.set(before, null);
    if (agent !== undefined) {
      this.#subnets.set(id, agent.subnet);
      this.#changedPeers.set(agent.subnet, agent);
    }
    yield* this.#refreshAll(this.#byAgent.get(id));
  }

  refreshFramework(id: FrameworkId): Generator<void> {
    return this.#refreshAll(this.#byFramework.get(id));
  }

  refreshVirtualAddress(name: string): void {
    this.#changedAddresses.add(name);
  }

  applyHealth(change: HealthChange): void {
    for (const taskId of this.#health.update(change))
      for (const frameworkId of [...this.#byFramework.keys()]) {
        const endpoint = this.#endpoints.get(taskKey(frameworkId as FrameworkId, taskId as TaskId));
        if (endpoint !== undefined) this.refreshTask(endpoint.frameworkId, endpoint.taskId);
      }
  }

  /** Yields the rows that may have changed since the last call. A member precedes the addresses that lead to it. */
  *takeChanges(): Generator<Row> {
    for (const [subnet, peer] of this.#changedPeers) {
      const { address = null, publicKey } = peer ?? {};
      yield { kind: "peer", subnet, address, ...(publicKey !== undefined && { publicKey }) };
    }
    for (const address of this.#changedMembers)
      yield { kind: "member", address, value: this.#member(address) };
    for (const name of this.#changedAddresses)
      yield { kind: "virtual-address", name, value: this.#virtualAddress(name) };
    for (const changed of [this.#changedPeers, this.#changedMembers, this.#changedAddresses]) changed.clear();
  }

  *#refreshAll(endpoints: ReadonlyMap<string, Endpoint> | undefined): Generator<void> {
    for (const { frameworkId, taskId } of [...(endpoints?.values() ?? [])])
      yield this.refreshTask(frameworkId, taskId);
  }

  #indexesOf({
    frameworkId,
    agentId,
    container,
    network,
    members,
  }: Endpoint): readonly (readonly [Index, string])[] {
    return [
      [this.#byFramework, frameworkId],
      [this.#byAgent, agentId],
      [this.#byContainer, container],
      ...members.map((address) => [this.#byMemberAddress, address] as const),
      ...virtualAddressNames(network).map((name) => [this.#byVirtualAddress, name] as const),
    ];
  }

  /** One task's readiness affects the other tasks of its pod. */
  #markContainer({ container }: Endpoint): void {
    for (const { members, network } of this.#byContainer.get(container)?.values() ?? []) {
      for (const address of members) this.#changedMembers.add(address);
      for (const name of virtualAddressNames(network)) this.#changedAddresses.add(name);
    }
  }

  #isReady({ container }: Endpoint): boolean {
    for (const { isReady } of this.#byContainer.get(container)?.values() ?? []) if (!isReady) return false;
    return true;
  }

  /** If an address was reused before its previous task's end was reported, the newer task has it. */
  #member(address: string): Member | null {
    const launchedAt = ({ frameworkId, taskId }: Endpoint) =>
      this.#state.frameworks.get(frameworkId)?.tasks.get(taskId)?.launchedAt ?? 0;
    const holders = [...(this.#byMemberAddress.get(address)?.values() ?? [])];
    const newest = holders.sort((a, b) => launchedAt(a) - launchedAt(b)).at(-1);
    if (newest === undefined) return null;
    const {
      adoptedBy,
      changedContainer,
      network: { networks },
    } = newest;
    const isReady = this.#isReady(newest);
    const changed = changedContainer === undefined ? {} : { changedContainer };
    if (adoptedBy === undefined) return { networks, isReady, ...changed };
    const added = networks.map((each) => ({ ...each, name: qualifiedName(adoptedBy, each.name) }));
    return { networks: [...networks, ...added], isReady, adoptedBy, ...changed };
  }

  #virtualAddress(name: string): VirtualAddress | null {
    const record = this.#state.network.addresses.get(name);
    if (record === undefined) return null;
    const ready = [...(this.#byVirtualAddress.get(name)?.values() ?? [])].filter((each) =>
      this.#isReady(each),
    );
    const backends = ready.flatMap(({ address, network }) =>
      address !== null && network.services.includes(name) ? [address] : [],
    );
    const namespace = namespaceOfAddress(this.#state, name);
    return {
      ...(namespace === undefined ? {} : { namespace }),
      address: record.address,
      backends: [...new Set(backends)].sort().slice(0, BACKENDS_PER_ADDRESS_MAX),
      ports: record.declared?.filter((each) => each.backends.length > 0) ?? virtualPorts(name, ready),
    };
  }
}

/** Sorted, so that equal rows compare equal. */
function virtualPorts(name: string, ready: readonly Endpoint[]): readonly VirtualPort[] {
  const targets = new Map<string, Omit<VirtualPort, "backends"> & { address: string; targetPort: number }>();
  for (const { address, network } of ready)
    for (const each of network.ports)
      if (address !== null && each.name === name)
        targets.set(`${each.protocol} ${each.port} ${address} ${each.targetPort}`, { ...each, address });
  const ports = new Map<string, VirtualPort & { backends: VirtualPort["backends"][number][] }>();
  const sorted = [...targets].sort(([a], [b]) => (a < b ? -1 : 1)).slice(0, BACKENDS_PER_ADDRESS_MAX);
  for (const [, { protocol, port, address, targetPort }] of sorted) {
    const entry = ports.get(`${protocol} ${port}`) ?? { protocol, port, backends: [] };
    entry.backends.push({ address, port: targetPort });
    ports.set(`${protocol} ${port}`, entry);
  }
  return [...ports.values()];
}
