// Computes the entries of the agents' table from the cluster state, incrementally: a change to a task costs the same,
// whatever the size of its service and of the cluster.

import type { Member } from "../../contract/cluster-network.ts";
import type { Entry } from "../../contract/network-table/frames.ts";
import { entriesOf } from "../../contract/network-table/rows.ts";
import type { HealthChange } from "../../dns/changes.ts";
import { DeclaredHealth } from "../../dns/zone/declared-health.ts";
import { subnetOf } from "../../kernel/cidr.ts";
import type { AgentId, FrameworkId, TaskId } from "../../kernel/ids.ts";
import { groupOfAddress, qualifiedName } from "../../kernel/namespaced-names.ts";
import type { ClusterState } from "../../state/model.ts";
import { SUBNET_PREFIX } from "../../state/network/limits.ts";
import { type NetworkAgent, virtualAddressNames } from "../../state/network/model.ts";
import { namespaceOfAddress } from "../../state/network/task-namespace.ts";
import { deletePair, setPair } from "../../state/pairs.ts";
import { Backends } from "./backends.ts";
import { type Endpoint, isOutdated, isReadyNow, isSamePlace, readEndpoint, taskKey } from "./endpoints.ts";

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
  readonly #byMemberName: Index = new Map();
  readonly #subnets = new Map<AgentId, string>();
  readonly #subnetOwners = new Map<string, AgentId>();
  /** The endpoints that a namespace can adopt. */
  readonly #unscoped = new Set<Endpoint>();
  readonly #backends = new Backends();
  readonly #changedContainers = new Set<string>();
  readonly #changedPeers = new Map<string, Pick<NetworkAgent, "address" | "publicKey"> | null>();
  readonly #changedMembers = new Set<string>();
  readonly #changedAddresses = new Set<string>();

  constructor(state: ClusterState) {
    this.#state = state;
  }

  /** The agent whose subnet has this container address. */
  ownerOf(address: string): AgentId | undefined {
    return this.#subnetOwners.get(subnetOf(`${address}/${SUBNET_PREFIX}`));
  }

  refreshTask(frameworkId: FrameworkId, taskId: TaskId): void {
    const key = taskKey(frameworkId, taskId);
    const before = this.#endpoints.get(key);
    const after = readEndpoint(this.#state, this.#health, frameworkId, taskId);
    if (before !== undefined && after !== null && isSamePlace(before, after)) {
      // Most statuses change nothing, or only the readiness. The indexes then stay.
      if (before.isReady !== after.isReady) this.#markContainer(before);
      Object.assign(before, after);
      return;
    }
    if (before !== undefined) {
      this.#markContainer(before);
      for (const [index, value] of this.#indexesOf(before)) deletePair(index, value, key);
      this.#endpoints.delete(key);
      this.#unscoped.delete(before);
    }
    if (after === null) return;
    this.#endpoints.set(key, after);
    if (after.network.namespace === undefined) this.#unscoped.add(after);
    for (const [index, value] of this.#indexesOf(after)) setPair(index, value, key, after);
    this.#markContainer(after);
  }

  /** Yields after each task, so that the caller can pause. */
  *refreshAgent(id: AgentId): Generator<void> {
    const agent = this.#state.network.agents.get(id);
    const before = this.#subnets.get(id);
    this.#subnets.delete(id);
    // A freed subnet may already belong to another agent.
    if (before !== undefined && this.#subnetOwners.get(before) === id) {
      this.#subnetOwners.delete(before);
      this.#changedPeers.set(before, null);
    }
    if (agent !== undefined) {
      this.#subnets.set(id, agent.subnet);
      this.#subnetOwners.set(agent.subnet, id);
      this.#changedPeers.set(agent.subnet, agent);
    }
    yield;
    for (const { frameworkId, taskId } of [...(this.#byAgent.get(id)?.values() ?? [])])
      yield this.refreshTask(frameworkId, taskId);
  }

  refreshFramework(id: FrameworkId): Generator<void> {
    return this.#refreshOutdated(this.#byFramework.get(id)?.values() ?? []);
  }

  /** @param names the namespaces that were created or deleted */
  *refreshNamespaces(names: ReadonlySet<string>): Generator<void> {
    if (names.size === 0) return;
    for (const name of this.#state.network.addresses.keys())
      yield names.has(groupOfAddress(name)) ? this.refreshVirtualAddress(name) : undefined;
    yield* this.#refreshOutdated(this.#unscoped);
  }

  refreshVirtualAddress(name: string): void {
    this.#changedAddresses.add(name);
  }

  applyHealth(change: HealthChange): void {
    for (const taskId of this.#health.update(change))
      for (const frameworkId of [...this.#byFramework.keys()]) {
        const endpoint = this.#endpoints.get(taskKey(frameworkId as FrameworkId, taskId as TaskId));
        if (endpoint === undefined) continue;
        const isReady = isReadyNow(this.#state, this.#health, endpoint);
        if (isReady !== endpoint.isReady) this.#markContainer(Object.assign(endpoint, { isReady }));
      }
  }

  /** Yields the entries that may have changed since the last call, in small groups. */
  *takeChanges(): Generator<readonly Entry[]> {
    for (const [subnet, peer] of this.#changedPeers) {
      const { address = null, publicKey } = peer ?? {};
      yield entriesOf({ kind: "peer", subnet, address, ...(publicKey !== undefined && { publicKey }) });
    }
    for (const address of this.#changedMembers)
      yield entriesOf({ kind: "member", address, value: this.#member(address) });
    for (const name of this.#changedAddresses) yield this.#takeVirtualAddress(name);
    for (const container of this.#changedContainers) {
      const tasks = [...(this.#byContainer.get(container)?.values() ?? [])];
      this.#backends.setContainer(container, this.#isReady({ container }) ? tasks : []);
      yield [];
    }
    for (const entry of this.#backends.takeChanges()) yield [entry];
    for (const changed of [
      this.#changedPeers,
      this.#changedMembers,
      this.#changedAddresses,
      this.#changedContainers,
    ])
      changed.clear();
  }

  *#refreshOutdated(endpoints: Iterable<Endpoint>): Generator<void> {
    for (const each of [...endpoints])
      yield isOutdated(this.#state, each) ? this.refreshTask(each.frameworkId, each.taskId) : undefined;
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
      ...(network.memberName === undefined ? [] : [[this.#byMemberName, network.memberName] as const]),
    ];
  }

  /** One task's readiness affects the other tasks of its pod. */
  #markContainer({ container }: Endpoint): void {
    this.#changedContainers.add(container);
    for (const { members, network } of this.#byContainer.get(container)?.values() ?? []) {
      for (const address of members) this.#changedMembers.add(address);
      for (const name of virtualAddressNames(network)) this.#changedAddresses.add(name);
    }
  }

  #isReady({ container }: Pick<Endpoint, "container">): boolean {
    for (const { isReady } of this.#byContainer.get(container)?.values() ?? []) if (!isReady) return false;
    return true;
  }

  #newestOf(holders: Iterable<Endpoint> = []): Endpoint | undefined {
    const launchedAt = ({ frameworkId, taskId }: Endpoint) =>
      this.#state.frameworks.get(frameworkId)?.tasks.get(taskId)?.launchedAt ?? 0;
    return [...holders]
      .sort((a, b) => launchedAt(a) - launchedAt(b) || (a.taskId < b.taskId ? -1 : 1))
      .at(-1);
  }

  /** If an address was reused before its previous task's end was reported, the newer task has it. */
  #member(address: string): Member | null {
    const newest = this.#newestOf(this.#byMemberAddress.get(address)?.values());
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

  /** Its backends are entries of their own. */
  #takeVirtualAddress(name: string): readonly Entry[] {
    const record = this.#state.network.addresses.get(name);
    if (this.#backends.setDeclared(name, record?.declared))
      for (const { container } of this.#byVirtualAddress.get(name)?.values() ?? [])
        this.#changedContainers.add(container);
    this.#backends.setMember(name, this.#newestOf(this.#byMemberName.get(name)?.values())?.address ?? null);
    const namespace = namespaceOfAddress(this.#state, name);
    const scope = namespace === undefined ? {} : { namespace };
    const value =
      record === undefined ? null : { ...scope, address: record.address, backends: [], ports: [] };
    return entriesOf({ kind: "virtual-address", name, value });
  }
}
