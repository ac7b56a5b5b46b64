// Enforces quota within one allocation cycle. A role never exceeds its own or an ancestor's limit, and beyond its
// guarantee it only gets resources that are not needed as headroom for other roles' guarantees.
//
// For each scalar resource, a role's unsatisfied guarantee is its guarantee minus its consumed quota. A subtree needs
// the larger of that and the sum of its children's needs. The required headroom is the sum over the top-level roles,
// and free resources beyond it are surplus.
import { asId, type RoleName } from "../kernel/ids.ts";
import { pushAll } from "../kernel/lists.ts";
import type { Amounts } from "./amounts.ts";
import { roleOf } from "./lookups.ts";
import { countsAgainstQuota, isWithin, type MetaReader } from "./meta.ts";
import type { AgentEntry, AllocatorState, Quota } from "./model.ts";
import { consumedOf } from "./quota.ts";
import { NO_RESOURCES, type Resource, type Resources } from "./resources.ts";
import { parentOf, topRoles, withAncestors } from "./role-tree.ts";
import { isHeldWithin } from "./shared.ts";

/** Why a role cannot get more of a resource. Quantities are in thousandths. */
export type QuotaBound =
  /** The client's role or an ancestor has reached its limit, or an indivisible resource would exceed it. */
  | {
      readonly kind: "limit";
      readonly role: RoleName;
      readonly name: string;
      readonly limit: number;
      readonly consumed: number;
    }
  /** `needed` of the `free` quantity is held back as headroom for other roles' unsatisfied guarantees. */
  | {
      readonly kind: "headroom";
      readonly name: string;
      readonly free: number;
      readonly needed: number;
      readonly roles: readonly Wanting[];
    };

export interface Wanting {
  readonly role: RoleName;
  readonly guarantee: number;
  readonly consumed: number;
}

/** The path suffix of the virtual leaf that holds a parent role's own frameworks. */
const OWN_FRAMEWORKS = "/.";

interface Node {
  readonly role: RoleName;
  readonly quota: Quota | null;
  readonly consumed: Amounts;
  readonly above: Node | null;
  readonly children: Node[];
  /** The subtree's unsatisfied guarantees by resource name. Zeros are omitted. */
  readonly needs: Amounts;
  /** The sum of the children's needs. */
  readonly childrenNeeds: Amounts;
}

/** The quota nodes of a sorter group. */
interface Group {
  /** The role's own node. Null if it has none or the group is a virtual leaf. */
  readonly whole: Node | null;
  /** The node of the role or of its nearest ancestor that has one. */
  readonly nearest: Node | null;
}

export class QuotaRoom {
  readonly #s: AllocatorState;
  readonly #meta: MetaReader;
  /** The roles that have a quota, and their ancestors. Any other role uses its nearest ancestor's node. */
  readonly #nodes: Map<RoleName, Node> = new Map();
  /** Lazy caches: the nearest node by role, and the groups by path. */
  readonly #nearest: Map<RoleName, Node | null> = new Map();
  readonly #groups: Map<string, Group> = new Map();
  readonly #tops: Node[] = [];
  /** The available headroom: free unreserved resources on active agents, in thousandths by name. */
  readonly #free: Amounts = new Map();
  /** The required headroom. */
  readonly #needs: Amounts = new Map();

  constructor(s: AllocatorState, meta: MetaReader) {
    this.#s = s;
    this.#meta = meta;
    const concerned = new Set([...s.quotas.keys()].flatMap((role) => [...withAncestors(role)]));
    for (const top of topRoles(s)) this.#add(s, top, null, concerned);
    for (const { needs } of this.#tops) addTo(this.#needs, needs);
    for (const [name, millis] of s.offerableSums) if (this.#needs.has(name)) this.#free.set(name, millis);
  }

  /** Whether any role has an unsatisfied guarantee. */
  get hasWanting(): boolean {
    return this.#needs.size > 0;
  }

  /**
   * Whether a role in the group can be allocated resources toward its own or an ancestor's guarantee.
   * @param path a role, or `role/.` for only its own frameworks
   */
  hasWantingWithin(path: string): boolean {
    const { whole, nearest } = this.#groupOf(path);
    if (whole !== null && whole.needs.size > 0) return true;
    for (let node = nearest; node !== null; node = node.above) {
      for (const name of node.needs.keys()) if (ownNeed(node, name) > 0) return true;
    }
    return false;
  }

  /**
   * Shrinks the resources to the role's quota: caps unreserved scalars, and drops an ancestor's reservations if they
   * would exceed a limit.
   * @param agent the agent that has the resources
   */
  within(role: RoleName, resources: Resources, agent: AgentEntry): Resources {
    const node = this.#nodeOf(role);
    if (node === null && this.#needs.size === 0) return resources;
    return this.#chopped(role, resources, agent, (name) => this.#room(node, name));
  }

  /**
   * Returns the resources to allocate toward the role's guarantee, with guaranteed resources capped at the unsatisfied
   * quantity. Empty if none of the resources would count toward an unsatisfied guarantee.
   */
  guaranteed(role: RoleName, resources: Resources, agent: AgentEntry): Resources {
    const node = this.#nodeOf(role);
    const helps = resources.some(({ name, meta }) => lackOf(node, name) > 0 && this.#counts(meta));
    if (!helps) return NO_RESOURCES;
    return this.#chopped(role, resources, agent, (name) => this.#guaranteedRoom(node, name));
  }

  /** Returns the limits and headroom that withhold some or all of these scalars from the role. */
  bounds(role: RoleName, resources: Resources, agent: AgentEntry): readonly QuotaBound[] {
    const bounds: QuotaBound[] = [];
    const node = this.#nodeOf(role);
    for (const resource of resources) {
      const { name, meta, value } = resource;
      if (value.kind !== "scalar") continue;
      if (!this.#counts(meta)) {
        pushAll(bounds, this.#limitsExceeded(role, resource, agent));
        continue;
      }
      pushAll(bounds, limitsExceeded(node, name, value.millis));
      const needed = this.#needs.get(name) ?? 0;
      const free = this.#free.get(name) ?? 0;
      const isHeldBack = needed > 0 && Math.max(0, free - needed) + lackOf(node, name) < value.millis;
      if (isHeldBack)
        bounds.push({ kind: "headroom", name, free, needed, roles: this.#othersWanting(role, name) });
    }
    return bounds;
  }

  /** Returns the roles with an unsatisfied guarantee, other than this role and its ancestors. */
  #othersWanting(role: RoleName, name: string): readonly Wanting[] {
    const wanting: Wanting[] = [];
    for (const node of this.#nodes.values()) {
      if (ownLack(node, name) === 0 || isWithin(role, node.role)) continue;
      const [guarantee = 0, consumed = 0] = [node.quota?.guarantees.get(name), node.consumed.get(name)];
      wanting.push({ role: node.role, guarantee, consumed });
    }
    return wanting;
  }

  /**
   * Charges an allocation to the role.
   * @param agent the agent that has the resources, as it was before the cycle
   */
  give(role: RoleName, resources: Resources, agent: AgentEntry): void {
    for (const resource of resources) this.#count(role, resource, agent, 1);
  }

  #count(role: RoleName, resource: Resource, agent: AgentEntry, times: 1 | -1): void {
    const { name, meta, value } = resource;
    if (value.kind !== "scalar") return;
    const { reservedTo, revocable } = this.#meta.factsOf(meta);
    if (revocable) return;
    const millis = times * value.millis;
    if (reservedTo === null) addAmount(this.#free, name, -millis);
    for (const each of this.#chargedWith(role, resource, agent)) this.#consume(each, name, millis);
  }

  /** Yields the role and those ancestors that are not already charged for the resource. */
  *#chargedWith(role: RoleName, resource: Resource, agent: AgentEntry): Generator<RoleName> {
    const { reservedTo, shared } = this.#meta.factsOf(resource.meta);
    for (const each of withAncestors(role)) {
      // A reservation is charged to its role and ancestors even while unallocated. A shared resource is charged once.
      if (reservedTo !== null && isWithin(reservedTo, each)) return;
      if (shared && isHeldWithin(this.#s, agent, resource, each)) return;
      yield each;
    }
  }

  /** Whether an ancestor's reservation fits the limits of the roles in between. A reservation is never split. */
  #fits(role: RoleName, resource: Resource, agent: AgentEntry): boolean {
    return this.#limitsExceeded(role, resource, agent).next().done === true;
  }

  *#limitsExceeded(role: RoleName, resource: Resource, agent: AgentEntry): Generator<QuotaBound, void> {
    const { name, meta, value } = resource;
    if (value.kind !== "scalar" || this.#meta.factsOf(meta).revocable) return;
    for (const each of this.#chargedWith(role, resource, agent)) {
      const node = this.#nodes.get(each);
      const limit = node?.quota?.limits.get(name);
      const consumed = node?.consumed.get(name) ?? 0;
      if (limit !== undefined && consumed + value.millis > limit) {
        yield { kind: "limit", role: each, name, limit, consumed };
      }
    }
  }

  /** Caps each resource at the role's allowance. Resources with the same name draw on one allowance, in order. */
  #chopped(
    role: RoleName,
    resources: Resources,
    agent: AgentEntry,
    roomOf: (name: string) => number,
  ): Resources {
    const kept: Resource[] = [];
    const counted: Resource[] = [];
    let isWhole = true;
    for (const [at, resource] of resources.entries()) {
      const part = this.#partOf(role, resource, agent, roomOf);
      if (part !== null) kept.push(part);
      if (part !== resource) isWhole = false;
      if (part === null || resources[at + 1]?.name !== part.name) continue;
      this.#count(role, part, agent, 1);
      counted.push(part);
    }
    for (const part of counted) this.#count(role, part, agent, -1);
    if (isWhole) return resources;
    return kept.some(({ value }) => value.kind === "scalar") ? kept : NO_RESOURCES;
  }

  #partOf(
    role: RoleName,
    resource: Resource,
    agent: AgentEntry,
    roomOf: (name: string) => number,
  ): Resource | null {
    const { name, meta, value } = resource;
    if (!this.#counts(meta)) return this.#fits(role, resource, agent) ? resource : null;
    const room = value.kind === "scalar" ? roomOf(name) : Number.POSITIVE_INFINITY;
    return value.kind === "scalar" && room < value.millis ? atMost(resource, room) : resource;
  }

  #counts(meta: string): boolean {
    return countsAgainstQuota(this.#meta.factsOf(meta));
  }

  #room(node: Node | null, name: string): number {
    const limit = limitRoom(node, name);
    const needs = this.#needs.get(name);
    if (needs === undefined) return limit;
    const surplus = Math.max(0, (this.#free.get(name) ?? 0) - needs);
    return Math.min(limit, surplus + lackOf(node, name));
  }

  #guaranteedRoom(node: Node | null, name: string): number {
    return isGuaranteed(node, name)
      ? Math.min(limitRoom(node, name), lackOf(node, name))
      : this.#room(node, name);
  }

  #consume(role: RoleName, name: string, millis: number): void {
    const node = this.#nodes.get(role);
    if (node === undefined) return;
    addAmount(node.consumed, name, millis);
    this.#refreshNeeds(node, name);
  }

  #refreshNeeds(from: Node, name: string): void {
    for (let node: Node | null = from; node !== null; node = node.above) {
      const before = node.needs.get(name) ?? 0;
      const now = Math.max(ownLack(node, name), childrenNeed(node, name));
      if (now === before) return;
      addAmount(node.needs, name, now - before);
      addAmount(node.above?.childrenNeeds ?? this.#needs, name, now - before);
    }
  }

  /** @param relevant the roles that have a quota, and their ancestors */
  #add(s: AllocatorState, role: RoleName, above: Node | null, concerned: ReadonlySet<RoleName>): void {
    if (!concerned.has(role)) return;
    const entry = roleOf(s, role);
    const node: Node = {
      role,
      quota: entry.quota,
      consumed: consumedOf(entry),
      above,
      children: [],
      needs: new Map(),
      childrenNeeds: new Map(),
    };
    (above?.children ?? this.#tops).push(node);
    this.#nodes.set(role, node);
    for (const child of entry.children.keys()) this.#add(s, child, node, concerned);
    for (const { needs } of node.children) addTo(node.childrenNeeds, needs);
    for (const name of namesOf(node)) {
      const need = Math.max(ownLack(node, name), childrenNeed(node, name));
      if (need > 0) node.needs.set(name, need);
    }
  }

  #groupOf(path: string): Group {
    const known = this.#groups.get(path);
    if (known !== undefined) return known;
    const isOwn = path.endsWith(OWN_FRAMEWORKS);
    const role = asId<RoleName>(isOwn ? path.slice(0, -OWN_FRAMEWORKS.length) : path);
    const group = { whole: isOwn ? null : (this.#nodes.get(role) ?? null), nearest: this.#nodeOf(role) };
    this.#groups.set(path, group);
    return group;
  }

  #nodeOf(role: RoleName): Node | null {
    const known = this.#nearest.get(role);
    if (known !== undefined) return known;
    const found = this.#findNode(role);
    this.#nearest.set(role, found);
    return found;
  }

  #findNode(role: RoleName): Node | null {
    for (let each: RoleName | null = role; each !== null; each = parentOf(each)) {
      const node = this.#nodes.get(each);
      if (node !== undefined) return node;
    }
    return null;
  }
}

function namesOf({ quota, childrenNeeds }: Node): ReadonlySet<string> {
  return new Set([...(quota?.guarantees.keys() ?? []), ...childrenNeeds.keys()]);
}

function ownLack({ quota, consumed }: Node, name: string): number {
  return Math.max(0, (quota?.guarantees.get(name) ?? 0) - (consumed.get(name) ?? 0));
}

function childrenNeed({ childrenNeeds }: Node, name: string): number {
  return childrenNeeds.get(name) ?? 0;
}

/** Returns the role's unsatisfied guarantee beyond the needs of its children. */
function ownNeed(node: Node, name: string): number {
  return Math.max(0, ownLack(node, name) - childrenNeed(node, name));
}

/** Returns how much can be allocated to the role while still reducing the required headroom. */
function lackOf(node: Node | null, name: string): number {
  let lack = 0;
  for (let each = node; each !== null; each = each.above) lack += ownNeed(each, name);
  return lack;
}

function isGuaranteed(node: Node | null, name: string): boolean {
  for (let each = node; each !== null; each = each.above) {
    if (each.quota?.guarantees.has(name) === true) return true;
  }
  return false;
}

function limitRoom(node: Node | null, name: string): number {
  let room = Number.POSITIVE_INFINITY;
  for (let each = node; each !== null; each = each.above) {
    const limit = each.quota?.limits.get(name);
    if (limit !== undefined) room = Math.min(room, limit - (each.consumed.get(name) ?? 0));
  }
  return room;
}

/** Returns the limits that another `millis` would exceed. */
function limitsExceeded(node: Node | null, name: string, millis: number): readonly QuotaBound[] {
  const exceeded: QuotaBound[] = [];
  for (let each = node; each !== null; each = each.above) {
    const limit = each.quota?.limits.get(name);
    const consumed = each.consumed.get(name) ?? 0;
    if (limit !== undefined && consumed + millis > limit) {
      exceeded.push({ kind: "limit", role: each.role, name, limit, consumed });
    }
  }
  return exceeded;
}

function atMost(resource: Resource, millis: number): Resource | null {
  return millis <= 0 ? null : { ...resource, value: { kind: "scalar", millis } };
}

function addTo(amounts: Amounts, more: Amounts): void {
  for (const [name, millis] of more) addAmount(amounts, name, millis);
}

function addAmount(amounts: Amounts, name: string, millis: number): void {
  const sum = (amounts.get(name) ?? 0) + millis;
  if (sum === 0) amounts.delete(name);
  else amounts.set(name, sum);
}
