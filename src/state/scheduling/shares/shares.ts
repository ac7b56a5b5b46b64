// The fair shares and the guarantees of the role tree, for one pass.
import { parentOf, type Resources, scalarOf, withAncestors } from "../../../allocator/index.ts";
import type { RoleName } from "../../../kernel/ids.ts";
import { frameworkOf } from "../../lookups.ts";
import type { Framework } from "../../model.ts";
import { regularDemands } from "../demand/demands.ts";
import type { Demand } from "../model.ts";
import { increase, type Ledger, type RoleNode } from "./ledger.ts";
import { protectsOtherTasks, wantedGuarantees } from "./lending.ts";

/** Whether the demand would take its role's guarantee back from a borrower. See claims.ts. */
type MayClaim = (framework: Framework, demand: Demand) => boolean;

export class Shares {
  readonly ledger: Ledger;
  /** The roles whose guarantee is not lent. Without preemption, none is. */
  readonly #wanted: readonly RoleName[];
  /** Those, and the roles with a guarantee and waiting work. */
  readonly #contested: readonly RoleName[];
  readonly #mayClaim: MayClaim;
  #claimed: readonly RoleName[] | undefined;
  /** The nodes that have an allocation or a demand. */
  readonly #competitors = new Set<RoleNode>();
  /** Their total weight, by parent. */
  readonly #weights = new Map<RoleName | null, number>();
  /** The scalars of tasks that cannot be preempted, by top-level role. */
  #pinned: Map<RoleName, Map<string, number>> | null = null;

  constructor(ledger: Ledger, mayClaim: MayClaim = () => true) {
    const { allocator, preemption, policy } = ledger.state;
    this.ledger = ledger;
    this.#mayClaim = mayClaim;
    this.#wanted = [...(policy.preemption ? wantedGuarantees(ledger.state) : allocator.quotas).keys()];
    for (const [role, { own }] of allocator.roles) {
      const isInUse = own.allocated.size > 0 && ledger.pathOf(role).every((node) => ledger.share(node) > 0);
      if (isInUse) this.#compete(role);
    }
    const waiting = new Set<RoleName>();
    for (const statement of preemption.statements.values())
      for (const { role } of regularDemands(statement)) waiting.add(role);
    for (const role of waiting) this.#compete(role);
    const asking = [...waiting].flatMap((role) => [...withAncestors(role)]);
    this.#contested = [...this.#wanted, ...asking.filter((role) => allocator.quotas.has(role))];
  }

  /** Returns the fraction of the cluster that is due to the node by its weight and those of its ancestors. */
  fairShare({ parent, weight }: RoleNode): number {
    const ofParent = parent === null ? 1 : this.fairShare(this.ledger.nodeOf(parent));
    return (ofParent * weight) / (this.#weights.get(parent) ?? weight);
  }

  /** Below this fraction of the cluster, the node may preempt for fair share. Small differences thus cost no work. */
  claimableShare(node: RoleNode): number {
    return this.fairShare(node) / 2;
  }

  /**
   * Returns how much of the resource must stay unused for the guarantees that are not lent, in thousandths.
   * @param role leaves out the guarantees that this role may use
   * @param isQueued for a gang or a holder, which borrows from no role that would preempt it at once
   */
  wantedHeadroom(name: string, role?: RoleName, isQueued = false): number {
    return this.#headroom(isQueued ? this.#claimedRoles() : this.#wanted, name, role);
  }

  /** Returns the part of the node's guarantee that is kept for other descendants than `role`, in thousandths. */
  keptForOthers(node: RoleNode, name: string, role: RoleName): number {
    const prefix = `${node.role}/`;
    return this.#headroom(
      this.#wanted.filter((each) => each.startsWith(prefix)),
      name,
      role,
    );
  }

  #headroom(wanted: readonly RoleName[], name: string, role: RoleName | undefined): number {
    if (wanted.length === 0) return 0;
    const own = role === undefined ? [] : this.ledger.pathOf(role);
    const needs = this.#topLevelNeeds(wanted, (node) => (own.includes(node) ? 0 : unsatisfied(node, name)));
    return needs.values().reduce((all, each) => all + each, 0);
  }

  /** Returns the roles whose guarantee is not lent, and those whose waiting work may claim it now. */
  #claimedRoles(): readonly RoleName[] {
    if (this.#claimed !== undefined) return this.#claimed;
    const { state } = this.ledger;
    const claimed = new Set(this.#wanted);
    const isLent = (node: RoleNode) => node.guarantees.keys().some((name) => unsatisfied(node, name) > 0);
    for (const { frameworkId, demands } of state.preemption.statements.values())
      for (const demand of demands) {
        const lent = this.ledger
          .pathOf(demand.role)
          .flatMap((node) =>
            node.role !== null && !claimed.has(node.role) && isLent(node) ? node.role : [],
          );
        if (lent.length > 0 && this.#mayClaim(frameworkOf(state, frameworkId), demand))
          for (const role of lent) claimed.add(role);
      }
    this.#claimed = [...claimed];
    return this.#claimed;
  }

  /** Returns the guarantees that a holder cannot borrow, in thousandths by top-level role. */
  contestedGuarantees(name: string): ReadonlyMap<RoleName, number> {
    return this.#topLevelNeeds(this.#contested, (node) => node.guarantees.get(name) ?? 0);
  }

  /** Returns what a top-level role uses beyond those. */
  surplus(top: RoleName, name: string): number {
    const guaranteed = this.contestedGuarantees(name).get(top) ?? 0;
    return Math.max(0, (this.ledger.nodeOf(top).consumedQuota.get(name) ?? 0) - guaranteed);
  }

  /**
   * Returns how much of `millis` the role cannot add to its tasks that cannot be preempted, because the guarantees of
   * the other roles could then no longer be reclaimed.
   */
  borrowed(role: RoleName, name: string, millis: number): number {
    const { growth, excess } = this.commitment(role, name, millis);
    return Math.min(growth, excess);
  }

  /** By how much such tasks would raise what cannot be reclaimed, and how far that would then exceed the cluster. */
  commitment(
    role: RoleName,
    name: string,
    millis: number,
  ): { readonly growth: number; readonly excess: number } {
    const { quotas, totals } = this.ledger.state.allocator;
    const guaranteed = this.#topLevelNeeds(quotas.keys(), (node) => node.guarantees.get(name) ?? 0);
    const [top, pinned] = [topOf(role), this.#pinnedByRole()];
    const committed = (each: RoleName, more = 0) =>
      Math.max(guaranteed.get(each) ?? 0, (pinned.get(each)?.get(name) ?? 0) + more);
    const others = [...new Set([...guaranteed.keys(), ...pinned.keys()])].filter((each) => each !== top);
    if (!others.some((each) => (guaranteed.get(each) ?? 0) > 0)) return { growth: 0, excess: 0 };
    const all = others.reduce((total, each) => total + committed(each), committed(top, millis));
    return { growth: committed(top, millis) - committed(top), excess: all - (totals.get(name) ?? 0) };
  }

  /** Records held resources of a framework that protects its tasks. */
  pin(role: RoleName, resources: Resources, sign: 1 | -1): void {
    for (const name of new Set(resources.map((each) => each.name)))
      this.#addPinned(role, name, sign * scalarOf(resources, name));
  }

  #addPinned(role: RoleName, name: string, millis: number): void {
    const pinned = this.#pinnedByRole();
    const amounts = pinned.get(topOf(role)) ?? new Map<string, number>();
    pinned.set(topOf(role), amounts);
    increase(amounts, name, millis);
  }

  #pinnedByRole(): Map<RoleName, Map<string, number>> {
    if (this.#pinned !== null) return this.#pinned;
    this.#pinned = new Map();
    const { state } = this.ledger;
    const ids = new Set(
      [...state.frameworks.values()].filter((each) => protectsOtherTasks(state, each)).map(({ id }) => id),
    );
    for (const { frameworkId, role, allocated } of state.allocator.clients.values())
      if (ids.has(frameworkId)) for (const [name, millis] of allocated) this.#addPinned(role, name, millis);
    for (const { frameworkId, role, resources, optimistic } of state.offers.values())
      if (ids.has(frameworkId) && optimistic !== true) this.pin(role, resources, -1);
    for (const { frameworkId, role, held } of state.preemption.active.values())
      if (ids.has(frameworkId)) this.pin(role, held, 1);
    return this.#pinned;
  }

  /** A role needs the larger of its own need and the sum of its children's. Only `roles` have needs of their own. */
  #topLevelNeeds(
    roles: Iterable<RoleName>,
    needOf: (node: RoleNode) => number,
  ): ReadonlyMap<RoleName, number> {
    const own = new Set(roles);
    const all = new Set([...own].flatMap((role) => [...withAncestors(role)]));
    const ofChildren = new Map<RoleName, number>();
    const top = new Map<RoleName, number>();
    for (const role of [...all].sort((a, b) => b.length - a.length)) {
      const need = Math.max(own.has(role) ? needOf(this.ledger.nodeOf(role)) : 0, ofChildren.get(role) ?? 0);
      const parent = parentOf(role);
      if (parent === null) top.set(role, need);
      else increase(ofChildren, parent, need);
    }
    return top;
  }

  #compete(role: RoleName): void {
    for (const node of this.ledger.pathOf(role)) {
      if (!this.#competitors.has(node)) increase(this.#weights, node.parent, node.weight);
      this.#competitors.add(node);
    }
  }
}

/** Returns how far the node is below its guarantee, in thousandths. */
export function unsatisfied({ guarantees, consumedQuota }: RoleNode, name: string, credit = 0): number {
  return Math.max(0, (guarantees.get(name) ?? 0) + credit - (consumedQuota.get(name) ?? 0));
}

export function topOf(role: RoleName): RoleName {
  const parent = parentOf(role);
  return parent === null ? role : topOf(parent);
}
