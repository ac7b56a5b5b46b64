// Copy-on-write tracking for the allocator's state. Each method preserves the parts that an allocator function is about
// to change.

import type { AllocatorState, Client, ClientNumber, OfferFilter } from "../../allocator/model.ts";
import { withAncestors } from "../../allocator/role-tree.ts";
import type { AgentId, FrameworkId, Millis, RoleName } from "../../kernel/ids.ts";
import { isPlain, traitsOf } from "../../placement/resources/metadata.ts";
import type { Resources } from "../../placement/resources/resources.ts";
import { type BeforeImages, SECTIONS } from "./before-images.ts";
import {
  copyAgentEntry,
  copyBucket,
  copyClient,
  copyExpiries,
  copyFrameworkEntry,
  copyRole,
  entriesOf,
  keysOf,
} from "./copy.ts";

export class AllocatorCopyOnWrite {
  readonly #state: AllocatorState;
  readonly #images: BeforeImages;

  constructor(state: AllocatorState, images: BeforeImages) {
    this.#state = state;
    this.#images = images;
  }

  /** Call before an agent is added or removed, or its total changes. */
  agents(): void {
    this.#images.preserveList(SECTIONS.allocatorAgents, this.#state.agents, entriesOf);
    this.#images.preserveList(SECTIONS.allocator, this.#state.totals, entriesOf);
  }

  /** Call before the agent's allocations, free resources or filters change. */
  agent(agentId: AgentId): void {
    this.#images.preserveList(SECTIONS.allocator, this.#state.withFree, keysOf);
    const entry = this.#state.agents.get(agentId);
    if (entry === undefined) return;
    this.#images.preserveObject(SECTIONS.allocatorAgents, entry, copyAgentEntry);
    this.reserved(entry.total);
  }

  /** Call before the free amount of these resources changes. Preserves the roles they are reserved for. */
  reserved(resources: Resources): void {
    if (isPlain(resources)) return;
    this.#images.preserveList(SECTIONS.allocator, this.#state.roles, entriesOf);
    for (const { meta } of resources) {
      const { reservedTo } = traitsOf(meta);
      if (reservedTo !== null) this.role(reservedTo);
    }
  }

  /** Call before allocateTo, hold or recover changes the framework's allocation in this role on the agent. */
  allocation(frameworkId: FrameworkId, role: RoleName, agentId: AgentId): void {
    this.agent(agentId);
    if (this.#images.isRead(SECTIONS.allocator)) return;
    this.clients(frameworkId);
    this.role(role);
    const number = this.#state.frameworks.get(frameworkId)?.clients.get(role);
    if (number !== undefined) this.client(number);
  }

  /** Call before the framework's clients, and with them roles, are added or removed. */
  clients(frameworkId: FrameworkId): void {
    const { frameworks, clients, roles } = this.#state;
    this.#images.preserveList(SECTIONS.allocator, frameworks, entriesOf);
    this.#images.preserveList(SECTIONS.allocator, clients, entriesOf);
    this.#images.preserveList(SECTIONS.allocator, roles, entriesOf);
    const entry = frameworks.get(frameworkId);
    if (entry !== undefined) this.#images.preserveObject(SECTIONS.allocator, entry, copyFrameworkEntry);
  }

  /** Call before the framework's spec changes. Does not preserve filters. */
  frameworkSpec(frameworkId: FrameworkId, roles: readonly RoleName[]): void {
    this.clients(frameworkId);
    for (const role of roles) this.role(role);
    for (const [role, number] of this.#state.frameworks.get(frameworkId)?.clients ?? []) {
      this.role(role);
      this.client(number);
      for (const agentId of this.#state.clients.get(number)?.filtered.keys() ?? []) this.agent(agentId);
    }
  }

  /** Call before clearFilters removes the framework's filters in all its roles. */
  filtersOfFramework(frameworkId: FrameworkId): void {
    for (const number of this.#state.frameworks.get(frameworkId)?.clients.values() ?? []) {
      for (const agentId of this.#state.clients.get(number)?.filtered.keys() ?? []) {
        this.#filters(agentId, number);
      }
    }
  }

  /** Call before addFilter adds a filter for the framework and role on the agent. */
  filtersOfRole(frameworkId: FrameworkId, role: RoleName, agentId: AgentId, until: Millis): void {
    const number = this.#state.frameworks.get(frameworkId)?.clients.get(role);
    if (number === undefined) return;
    this.#filters(agentId, number);
    this.#bucket(until);
  }

  /** Call before expireFilters. */
  expired(now: Millis): void {
    for (const [until, { agentIds, clients }] of this.#state.expiries.buckets) {
      if (until > now) continue;
      for (const [index, agentId] of agentIds.entries()) {
        const number = clients[index];
        if (number !== undefined) this.#filters(agentId, number);
      }
    }
  }

  /** Call before removeAgent drops the agent with its allocations and filters. */
  agentRemoved(agentId: AgentId): void {
    this.agents();
    this.filtersOnAgent(agentId);
    const entry = this.#state.agents.get(agentId);
    for (const number of entry?.allocations.keys() ?? []) {
      const client = this.#state.clients.get(number);
      if (client !== undefined) this.allocation(client.frameworkId, client.role, agentId);
    }
  }

  /** Call before clearFiltersOfAgent. */
  filtersOnAgent(agentId: AgentId): void {
    const filters = this.#state.agents.get(agentId)?.filters;
    for (const number of filters?.keys() ?? []) this.#filters(agentId, number);
  }

  /** Call before the roles' weights or quotas change, which may add or remove roles. */
  policies(roles: readonly RoleName[]): void {
    this.#images.preserveList(SECTIONS.allocator, this.#state.roles, entriesOf);
    this.#images.preserveList(SECTIONS.allocator, this.#state.quotas, keysOf);
    for (const role of roles) this.role(role);
  }

  /** Also preserves the role's ancestors, whose sums include it. */
  role(role: RoleName): void {
    for (const each of withAncestors(role)) {
      const entry = this.#state.roles.get(each);
      if (entry !== undefined) this.#images.preserveObject(SECTIONS.allocator, entry, copyRole);
    }
  }

  client(number: ClientNumber): void {
    const client = this.#state.clients.get(number);
    if (client !== undefined) this.#images.preserveObject(SECTIONS.allocator, client, copyClient);
  }

  #filters(agentId: AgentId, number: ClientNumber): void {
    this.agent(agentId);
    if (this.#images.isRead(SECTIONS.allocator)) return;
    this.#expiries();
    const client = this.#state.clients.get(number);
    if (client !== undefined) this.#filtered(client);
    for (const { until } of this.#filtersOn(agentId, number)) this.#bucket(until);
  }

  #filtersOn(agentId: AgentId, number: ClientNumber): readonly OfferFilter[] {
    return this.#state.agents.get(agentId)?.filters.get(number) ?? [];
  }

  #filtered(client: Client): void {
    this.#images.preserveList(SECTIONS.allocator, client.filtered, keysOf);
  }

  #expiries(): void {
    const { expiries } = this.#state;
    this.#images.preserveObject(SECTIONS.allocator, expiries, copyExpiries);
    this.#images.preserveList(SECTIONS.allocator, expiries.buckets, entriesOf);
  }

  #bucket(until: Millis): void {
    const bucket = this.#state.expiries.buckets.get(until);
    if (bucket !== undefined) this.#images.preserveObject(SECTIONS.allocator, bucket, copyBucket);
  }
}
