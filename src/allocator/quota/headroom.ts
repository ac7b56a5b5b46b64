// Enforces quota within one allocation cycle. A role never exceeds its own or an ancestor's limit, and beyond its
// guarantee it only gets resources that are not needed as headroom for other roles' guarantees.
//
// For each scalar resource, a role's unsatisfied guarantee is its guarantee minus its consumed quota. A subtree needs
// the larger of that and the sum of its children's needs. The required headroom is the sum over the top-level roles,
// and free resources beyond it are surplus.
import { asId, type RoleName } from "../../kernel/ids.ts";
import { pushAll } from "../../kernel/lists.ts";
import { countsAgainstQuota, isInRoleSubtree, type TraitsCache } from "../../placement/resources/metadata.ts";
import { NO_RESOURCES, type Resource, type Resources } from "../../placement/resources/resources.ts";
import { roleOf } from "../lookups.ts";
import type { AgentEntry, AllocateOptions, AllocatorState, Quota } from "../model.ts";
import type { Quantities } from "../resources/quantities.ts";
import { isHeldInSubtree } from "../resources/shared.ts";
import { parentOf, topRoles, withAncestors } from "../role-tree.ts";
import { consumedQuota } from "./quota.ts";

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
      readonly roles: readonly UnsatisfiedGuarantee[];
    };

export interface UnsatisfiedGuarantee {
  readonly role: RoleName;
  readonly guarantee: number;
  readonly consumed: number;
}

/** The path suffix of the virtual leaf that holds a parent role's own frameworks. */
const VIRTUAL_LEAF_SUFFIX = "/.";

interface QuotaNode {
  readonly role: RoleName;
  readonly quota: Quota | null;
  readonly consumed: Quantities;
  readonly parent: QuotaNode | null;
  readonly children: QuotaNode[];
  /** The subtree's unsatisfied guarantees by resource name. Zeros are omitted. */
  readonly needs: Quantities;
  /** The sum of the children's needs. */
  readonly childrenNeeds: Quantities;
}

/** The quota nodes of a sorter group. */
interface GroupNodes {
  /** The role's own node. Null if it has none or the group is a virtual leaf. */
  readonly own: QuotaNode | null;
  /** The node of the role or of its nearest ancestor that has one. */
  readonly nearest: QuotaNode | null;
}

export class QuotaHeadroom {
  readonly #s: AllocatorState;
  readonly #traits: TraitsCache;
  /** The roles that have a quota, and their ancestors. Any other role uses its nearest ancestor's node. */
  readonly #nodes: Map<RoleName, QuotaNode> = new Map();
  /** Lazy caches: the nearest node by role, and the groups by path. */
  readonly #nearest: Map<RoleName, QuotaNode | null> = new Map();
  readonly #groups: Map<string, GroupNodes> = new Map();
  readonly #roots: QuotaNode[] = [];
  /** The available headroom: free unreserved resources on active agents, in thousandths by name. */
  readonly #free: Quantities = new Map();
  /** The required headroom. */
  readonly #needs: Quantities = new Map();

  readonly #guaranteed: ReadonlySet<RoleName> | null;
  readonly #shareLimits: AllocateOptions["shareLimits"];

  /** @param guaranteed the roles whose guarantees count; null for all */
  constructor(
    s: AllocatorState,
    meta: TraitsCache,
    shareLimits?: AllocateOptions["shareLimits"],
    guaranteed: ReadonlySet<RoleName> | null = null,
  ) {
    this.#guaranteed = guaranteed;
    this.#shareLimits = shareLimits;
    this.#s = s;
    this.#traits = meta;
    const relevant = new Set([...s.quotas.keys()].flatMap((role) => [...withAncestors(role)]));
    for (const role of shareLimits?.keys() ?? []) relevant.add(role);
    for (const top of topRoles(s)) this.#addSubtree(s, top, null, relevant);
    for (const { needs } of this.#roots) addTo(this.#needs, needs);
    for (const [name, millis] of s.offerableSums) if (this.#needs.has(name)) this.#free.set(name, millis);
  }

  /** Whether any role has an unsatisfied guarantee. */
  get hasUnsatisfiedGuarantees(): boolean {
    return this.#needs.size > 0;
  }

  /**
   * Whether a role in the group can be allocated resources toward its own or an ancestor's guarantee.
   * @param path a role, or `role/.` for only its own frameworks
   */
  hasUnsatisfiedGuaranteesIn(path: string): boolean {
    const { own, nearest } = this.#groupOf(path);
    if (own !== null && own.needs.size > 0) return true;
    for (let node = nearest; node !== null; node = node.parent) {
      for (const name of node.needs.keys()) if (ownNeed(node, name) > 0) return true;
    }
    return false;
  }

  /**
   * Shrinks the resources to the role's quota: caps unreserved scalars, and drops an ancestor's reservations if they
   * would exceed a limit.
   * @param agent the agent that has the resources
   */
  shrinkToQuota(role: RoleName, resources: Resources, agent: AgentEntry): Resources {
    const node = this.#nodeOf(role);
    if (node === null && this.#needs.size === 0) return resources;
    return this.#shrink(role, resources, agent, (name) => this.#allowance(node, name));
  }

  /**
   * Returns the resources to allocate toward the role's guarantee, with guaranteed resources capped at the unsatisfied
   * quantity. Empty if none of the resources would count toward an unsatisfied guarantee.
   */
  shrinkToGuarantee(role: RoleName, resources: Resources, agent: AgentEntry): Resources {
    const node = this.#nodeOf(role);
    const countsTowardGuarantee = resources.some(
      ({ name, meta }) => claimableHeadroom(node, name) > 0 && this.#consumesQuota(meta),
    );
    if (!countsTowardGuarantee) return NO_RESOURCES;
    return this.#shrink(role, resources, agent, (name) => this.#guaranteeAllowance(node, name));
  }

  /** Returns the limits and headroom that withhold some or all of these scalars from the role. */
  bounds(role: RoleName, resources: Resources, agent: AgentEntry): readonly QuotaBound[] {
    const bounds: QuotaBound[] = [];
    const node = this.#nodeOf(role);
    for (const resource of resources) {
      const { name, meta, value } = resource;
      if (value.kind !== "scalar") continue;
      if (!this.#consumesQuota(meta)) {
        pushAll(bounds, this.#limitsExceeded(role, resource, agent));
        continue;
      }
      pushAll(bounds, limitsExceeded(node, name, value.millis));
      const needed = this.#needs.get(name) ?? 0;
      const free = this.#free.get(name) ?? 0;
      const isHeldBack =
        needed > 0 && Math.max(0, free - needed) + claimableHeadroom(node, name) < value.millis;
      if (isHeldBack)
        bounds.push({ kind: "headroom", name, free, needed, roles: this.#otherUnsatisfied(role, name) });
    }
    return bounds;
  }

  /** Returns the roles with an unsatisfied guarantee, other than this role and its ancestors. */
  #otherUnsatisfied(role: RoleName, name: string): readonly UnsatisfiedGuarantee[] {
    const unsatisfied: UnsatisfiedGuarantee[] = [];
    for (const node of this.#nodes.values()) {
      if (unsatisfiedGuarantee(node, name) === 0 || isInRoleSubtree(role, node.role)) continue;
      const [guarantee = 0, consumed = 0] = [node.quota?.guarantees.get(name), node.consumed.get(name)];
      unsatisfied.push({ role: node.role, guarantee, consumed });
    }
    return unsatisfied;
  }

  /**
   * Charges an allocation to the role.
   * @param agent the agent that has the resources, as it was before the cycle. With null, they are not among the free
   * ones, but a guarantee keeps its headroom for the part that it covers.
   */
  charge(role: RoleName, resources: Resources, agent: AgentEntry | null): void {
    for (const resource of resources) this.#chargeResource(role, resource, agent, 1);
  }

  #chargeResource(role: RoleName, resource: Resource, agent: AgentEntry | null, sign: 1 | -1): void {
    const { name, meta, value } = resource;
    if (value.kind !== "scalar") return;
    const { reservedTo, revocable } = this.#traits.traitsOf(meta);
    if (revocable) return;
    const millis = sign * value.millis;
    const needed = this.#needs.get(name) ?? 0;
    for (const ancestor of this.#rolesToCharge(role, resource, agent)) this.#consume(ancestor, name, millis);
    const taken = agent === null ? needed - (this.#needs.get(name) ?? 0) : millis;
    if (reservedTo === null) addQuantity(this.#free, name, -taken);
  }

  /** Yields the role and those ancestors that are not already charged for the resource. */
  *#rolesToCharge(role: RoleName, resource: Resource, agent: AgentEntry | null): Generator<RoleName> {
    const { reservedTo, shared } = this.#traits.traitsOf(resource.meta);
    for (const ancestor of withAncestors(role)) {
      // A reservation is charged to its role and ancestors even while unallocated. A shared resource is charged once.
      if (reservedTo !== null && isInRoleSubtree(reservedTo, ancestor)) return;
      if (shared && agent !== null && isHeldInSubtree(this.#s, agent, resource, ancestor)) return;
      yield ancestor;
    }
  }

  /** Whether an ancestor's reservation fits the limits of the roles in between. A reservation is never split. */
  #fits(role: RoleName, resource: Resource, agent: AgentEntry): boolean {
    return this.#limitsExceeded(role, resource, agent).next().done === true;
  }

  *#limitsExceeded(role: RoleName, resource: Resource, agent: AgentEntry): Generator<QuotaBound, void> {
    const { name, meta, value } = resource;
    if (value.kind !== "scalar" || this.#traits.traitsOf(meta).revocable) return;
    for (const ancestor of this.#rolesToCharge(role, resource, agent)) {
      const node = this.#nodes.get(ancestor);
      const limit = node?.quota?.limits.get(name);
      const consumed = node?.consumed.get(name) ?? 0;
      if (limit !== undefined && consumed + value.millis > limit) {
        yield { kind: "limit", role: ancestor, name, limit, consumed };
      }
    }
  }

  /** Caps each resource at the role's allowance. Resources with the same name draw on one allowance, in order. */
  #shrink(
    role: RoleName,
    resources: Resources,
    agent: AgentEntry,
    allowanceOf: (name: string) => number,
  ): Resources {
    const parts: Resource[] = [];
    const counted: Resource[] = [];
    let isWhole = true;
    for (const [index, resource] of resources.entries()) {
      const part = this.#partOf(role, resource, agent, allowanceOf);
      if (part !== null) parts.push(part);
      if (part !== resource) isWhole = false;
      if (part === null || resources[index + 1]?.name !== part.name) continue;
      this.#chargeResource(role, part, agent, 1);
      counted.push(part);
    }
    for (const part of counted) this.#chargeResource(role, part, agent, -1);
    if (isWhole) return resources;
    return parts.some(({ value }) => value.kind === "scalar") ? parts : NO_RESOURCES;
  }

  #partOf(
    role: RoleName,
    resource: Resource,
    agent: AgentEntry,
    allowanceOf: (name: string) => number,
  ): Resource | null {
    const { name, meta, value } = resource;
    if (!this.#consumesQuota(meta)) return this.#fits(role, resource, agent) ? resource : null;
    const allowance = value.kind === "scalar" ? allowanceOf(name) : Number.POSITIVE_INFINITY;
    return value.kind === "scalar" && allowance < value.millis ? capScalar(resource, allowance) : resource;
  }

  #consumesQuota(meta: string): boolean {
    return countsAgainstQuota(this.#traits.traitsOf(meta));
  }

  #allowance(node: QuotaNode | null, name: string): number {
    const limit = remainingLimit(node, name);
    const needs = this.#needs.get(name);
    if (needs === undefined) return limit;
    const surplus = Math.max(0, (this.#free.get(name) ?? 0) - needs);
    return Math.min(limit, surplus + claimableHeadroom(node, name));
  }

  #guaranteeAllowance(node: QuotaNode | null, name: string): number {
    return isGuaranteed(node, name)
      ? Math.min(remainingLimit(node, name), claimableHeadroom(node, name))
      : this.#allowance(node, name);
  }

  #consume(role: RoleName, name: string, millis: number): void {
    const node = this.#nodes.get(role);
    if (node === undefined) return;
    addQuantity(node.consumed, name, millis);
    this.#refreshNeeds(node, name);
  }

  #refreshNeeds(from: QuotaNode, name: string): void {
    for (let node: QuotaNode | null = from; node !== null; node = node.parent) {
      const before = node.needs.get(name) ?? 0;
      const now = Math.max(unsatisfiedGuarantee(node, name), childrenNeed(node, name));
      if (now === before) return;
      addQuantity(node.needs, name, now - before);
      addQuantity(node.parent?.childrenNeeds ?? this.#needs, name, now - before);
    }
  }

  /** @param relevant the roles that have a quota, and their ancestors */
  #addSubtree(
    s: AllocatorState,
    role: RoleName,
    parent: QuotaNode | null,
    relevant: ReadonlySet<RoleName>,
  ): void {
    if (!relevant.has(role)) return;
    const entry = roleOf(s, role);
    const node: QuotaNode = {
      role,
      quota: this.#effectiveQuota(role, entry.quota),
      consumed: consumedQuota(entry),
      parent,
      children: [],
      needs: new Map(),
      childrenNeeds: new Map(),
    };
    (parent?.children ?? this.#roots).push(node);
    this.#nodes.set(role, node);
    for (const child of entry.children.keys()) this.#addSubtree(s, child, node, relevant);
    for (const { needs } of node.children) addTo(node.childrenNeeds, needs);
    for (const name of namesOf(node)) {
      const need = Math.max(unsatisfiedGuarantee(node, name), childrenNeed(node, name));
      if (need > 0) node.needs.set(name, need);
    }
  }

  #effectiveQuota(role: RoleName, quota: Quota | null): Quota | null {
    const shared = this.#shareLimits?.get(role);
    if (quota === null) return shared === undefined ? null : { guarantees: new Map(), limits: shared };
    return {
      guarantees: this.#guaranteed?.has(role) === false ? new Map() : quota.guarantees,
      limits: shared === undefined ? quota.limits : new Map([...shared, ...quota.limits]),
    };
  }

  #groupOf(path: string): GroupNodes {
    const cached = this.#groups.get(path);
    if (cached !== undefined) return cached;
    const isOwn = path.endsWith(VIRTUAL_LEAF_SUFFIX);
    const role = asId<RoleName>(isOwn ? path.slice(0, -VIRTUAL_LEAF_SUFFIX.length) : path);
    const group = { own: isOwn ? null : (this.#nodes.get(role) ?? null), nearest: this.#nodeOf(role) };
    this.#groups.set(path, group);
    return group;
  }

  #nodeOf(role: RoleName): QuotaNode | null {
    const cached = this.#nearest.get(role);
    if (cached !== undefined) return cached;
    const found = this.#findNode(role);
    this.#nearest.set(role, found);
    return found;
  }

  #findNode(role: RoleName): QuotaNode | null {
    for (let ancestor: RoleName | null = role; ancestor !== null; ancestor = parentOf(ancestor)) {
      const node = this.#nodes.get(ancestor);
      if (node !== undefined) return node;
    }
    return null;
  }
}

function namesOf({ quota, childrenNeeds }: QuotaNode): ReadonlySet<string> {
  return new Set([...(quota?.guarantees.keys() ?? []), ...childrenNeeds.keys()]);
}

function unsatisfiedGuarantee({ quota, consumed }: QuotaNode, name: string): number {
  return Math.max(0, (quota?.guarantees.get(name) ?? 0) - (consumed.get(name) ?? 0));
}

function childrenNeed({ childrenNeeds }: QuotaNode, name: string): number {
  return childrenNeeds.get(name) ?? 0;
}

/** Returns the role's unsatisfied guarantee beyond the needs of its children. */
function ownNeed(node: QuotaNode, name: string): number {
  return Math.max(0, unsatisfiedGuarantee(node, name) - childrenNeed(node, name));
}

/** Returns how much can be allocated to the role while still reducing the required headroom. */
function claimableHeadroom(node: QuotaNode | null, name: string): number {
  let claimable = 0;
  for (let ancestor = node; ancestor !== null; ancestor = ancestor.parent)
    claimable += ownNeed(ancestor, name);
  return claimable;
}

function isGuaranteed(node: QuotaNode | null, name: string): boolean {
  for (let ancestor = node; ancestor !== null; ancestor = ancestor.parent) {
    if (ancestor.quota?.guarantees.has(name) === true) return true;
  }
  return false;
}

function remainingLimit(node: QuotaNode | null, name: string): number {
  let allowance = Number.POSITIVE_INFINITY;
  for (let ancestor = node; ancestor !== null; ancestor = ancestor.parent) {
    const limit = ancestor.quota?.limits.get(name);
    if (limit !== undefined) allowance = Math.min(allowance, limit - (ancestor.consumed.get(name) ?? 0));
  }
  return allowance;
}

/** Returns the limits that another `millis` would exceed. */
function limitsExceeded(node: QuotaNode | null, name: string, millis: number): readonly QuotaBound[] {
  const exceeded: QuotaBound[] = [];
  for (let ancestor = node; ancestor !== null; ancestor = ancestor.parent) {
    const limit = ancestor.quota?.limits.get(name);
    const consumed = ancestor.consumed.get(name) ?? 0;
    if (limit !== undefined && consumed + millis > limit) {
      exceeded.push({ kind: "limit", role: ancestor.role, name, limit, consumed });
    }
  }
  return exceeded;
}

function capScalar(resource: Resource, millis: number): Resource | null {
  return millis <= 0 ? null : { ...resource, value: { kind: "scalar", millis } };
}

function addTo(quantities: Quantities, more: Quantities): void {
  for (const [name, millis] of more) addQuantity(quantities, name, millis);
}

function addQuantity(quantities: Quantities, name: string, millis: number): void {
  const sum = (quantities.get(name) ?? 0) + millis;
  if (sum === 0) quantities.delete(name);
  else quantities.set(name, sum);
}
