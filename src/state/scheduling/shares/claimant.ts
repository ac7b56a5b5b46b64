// The rights of one waiting task: whom it may preempt, and what quota it must free first. Two roles are compared at the
// level of the role tree where their paths diverge.
import { NO_RESOURCES, type Resources, scalarOf, without } from "../../../allocator/index.ts";
import type { RoleName } from "../../../kernel/ids.ts";
import type { Framework } from "../../model.ts";
import type { Demand, Protection, Reason } from "../model.ts";
import type { Ledger, RoleNode } from "./ledger.ts";
import { protectsOtherTasks } from "./lending.ts";
import { preemptingPriority } from "./priorities.ts";
import { type Shares, unsatisfied } from "./shares.ts";
import type { Withheld } from "./withheld.ts";

/** Quota that victims must free before the task may run, wherever it fits. */
export interface Debt {
  readonly cause: "limit" | "borrowing";
  /** Victims in this role's subtree count. Null stands for the whole cluster. */
  readonly scope: RoleNode | null;
  readonly resource: string;
  /** The debt is paid when the scope's usage is at most this. */
  readonly usageMax: number;
  /** How far the usage was above that. */
  readonly millis: number;
}

export interface Rights {
  /** By level: the reason against roles that diverge there. */
  readonly reasons: readonly (Reason | null)[];
  readonly isGuaranteed: boolean;
}

export interface ClaimOptions {
  /** The holds whose quota the task may not use. */
  readonly withheld?: Withheld | undefined;
  /** It has a hold, or is about to get one. */
  readonly isHolder?: boolean;
  /** What the role uses for a task that this one replaces. See restarts/moves.ts. */
  readonly credit?: Resources;
  /** A gang has the rights that it had as a whole, and is compared with victims by all that it has yet to place. */
  readonly gang?: { readonly rights: Rights; readonly unplaced: Resources } | undefined;
}

/** Valid until the ledger records a preemption. */
export class Claimant {
  readonly ledger: Ledger;
  readonly framework: Framework;
  readonly demand: Demand;
  readonly debts: readonly Debt[];
  readonly rights: Rights;
  /** In the demand's own role, only tasks below this priority may be preempted. */
  readonly priority: number;
  readonly #path: readonly RoleNode[];
  readonly #options: ClaimOptions;
  readonly #credit: Resources;

  constructor(shares: Shares, framework: Framework, demand: Demand, options: ClaimOptions = {}) {
    this.ledger = shares.ledger;
    this.framework = framework;
    this.demand = demand;
    this.priority = preemptingPriority(this.ledger.state, demand);
    this.#path = this.ledger.pathOf(demand.role);
    this.#options = options;
    this.#credit = options.credit ?? NO_RESOURCES;
    this.rights = options.gang?.rights ?? this.#findRights(shares);
    this.debts = [...this.#limitDebts(), ...(this.#borrows(shares) ? this.#borrowingDebts(shares) : [])];
  }

  /** Whether the task is beyond a limit but for its credit, so that the allocator offers nothing for it. */
  get needsCredit(): boolean {
    return this.#credit.length > 0 && this.#limitDebts(NO_RESOURCES).next().done !== true;
  }

  /** Whether the task may preempt other roles at some level. */
  get isEntitled(): boolean {
    return this.rights.reasons.some((reason) => reason !== null);
  }

  /** In the demand's own role, the reason holds only against tasks below `priority`. */
  reasonAgainst(role: RoleName): Reason | null {
    if (role === this.demand.role) return { kind: "priority", priority: this.demand.priority };
    return this.rights.reasons[this.#levelOf(role)] ?? null;
  }

  /**
   * Returns what keeps the role from losing the resources, or null.
   * @param lacking the names of the resources for which the victim is needed
   * @param isGang a guarantee does not protect a gang that is larger than all of it
   */
  protectionOf(
    role: RoleName,
    resources: Resources,
    lacking: readonly string[],
    isGang: boolean,
  ): Protection | null {
    if (role === this.demand.role) return null;
    const level = this.#levelOf(role);
    const nodes = this.ledger.pathOf(role).slice(level);
    const guarding = isGang ? nodes.filter((node) => !exceedsGuarantee(node, resources)) : nodes;
    if (guarding.some((node) => isWithinGuarantee(node, resources, lacking))) return "guarantee";
    const [own, other] = [this.#path[level], nodes[0]];
    if (this.rights.reasons[level]?.kind !== "fair-share" || own === undefined || other === undefined)
      return null;
    const ownShare =
      this.ledger.share(own, this.#options.gang?.unplaced ?? without(this.demand.resources, this.#credit)) /
      own.weight;
    const isLevel = ownShare >= this.ledger.share(other) / other.weight;
    return isLevel || ownShare > this.ledger.share(other, resources, -1) / other.weight ? "share" : null;
  }

  unpaidDebts(): readonly Debt[] {
    return this.debts.filter(({ scope, resource, usageMax }) => this.#usage(scope, resource) > usageMax);
  }

  /** Sorts the role that is furthest above its share first, and the demand's own role last. */
  compareRoles(a: RoleName, b: RoleName): number {
    if (a === b) return 0;
    if (a === this.demand.role || b === this.demand.role) return a === this.demand.role ? 1 : -1;
    return this.ledger.compareShares(b, a);
  }

  /** A move may never finish, so its credit gives it no part of other roles' guarantees. */
  #borrows(shares: Shares): boolean {
    if (this.#credit.length === 0) return !this.rights.isGuaranteed;
    return this.#path.every((node) => guaranteeReason(shares, node, this.demand, NO_RESOURCES) === null);
  }

  #findRights(shares: Shares): Rights {
    const guarantees = this.#path.map((node) => guaranteeReason(shares, node, this.demand, this.#credit));
    const reasons = this.#path.map(
      (node, level) =>
        guarantees.slice(level).findLast((each) => each !== null) ?? this.#fairShareReason(shares, node),
    );
    return { reasons, isGuaranteed: guarantees.some((each) => each !== null) };
  }

  #debt(cause: Debt["cause"], scope: RoleNode | null, resource: string, usageMax: number): readonly Debt[] {
    const millis = this.#usage(scope, resource) - usageMax;
    return millis > 0 ? [{ cause, scope, resource, usageMax, millis }] : [];
  }

  #heldQuota(scope: RoleName | null, name: string): number {
    return this.#options.withheld?.quota(scope, name) ?? 0;
  }

  #levelOf(role: RoleName): number {
    return this.ledger.pathOf(role).findIndex((node, level) => node !== this.#path[level]);
  }

  #usage(scope: RoleNode | null, name: string): number {
    return scope === null ? -this.ledger.unused(name) : (scope.consumedQuota.get(name) ?? 0);
  }

  #fairShareReason(shares: Shares, node: RoleNode): Reason | null {
    const fairShare = shares.fairShare(node);
    const hasCompetitors =
      fairShare < (node.parent === null ? 1 : shares.fairShare(this.ledger.nodeOf(node.parent)));
    const isFarBelow =
      hasCompetitors && this.ledger.share(node, this.#credit, -1) < shares.claimableShare(node);
    return isFarBelow ? { kind: "fair-share", role: node.role ?? this.demand.role } : null;
  }

  *#limitDebts(credit = this.#credit): Generator<Debt> {
    for (const scope of this.#path) {
      for (const [resource, limit] of scope.limits) {
        const needed = scalarOf(this.demand.resources, resource);
        const growth = needed - scalarOf(credit, resource);
        if (needed > 0)
          yield* this.#debt("limit", scope, resource, limit - growth - this.#heldQuota(scope.role, resource));
      }
    }
  }

  *#borrowingDebts(shares: Shares): Generator<Debt> {
    const { state } = this.ledger;
    if (state.allocator.quotas.size === 0) return;
    const { role, resources, preemptible } = this.demand;
    const isPinned = !preemptible && protectsOtherTasks(state, this.framework);
    const isQueued = this.#options.isHolder === true || this.#options.gang !== undefined;
    for (const { name: resource, value } of resources) {
      if (value.kind !== "scalar") continue;
      const wanted = shares.wantedHeadroom(resource, role, isQueued);
      if (wanted > 0)
        yield* this.#debt(
          "borrowing",
          null,
          resource,
          -(wanted + value.millis + this.#heldQuota(null, resource)),
        );
      const borrowed = isPinned ? shares.borrowed(role, resource, value.millis) : 0;
      const scope = this.ledger.nodeOf(role);
      yield* this.#debt("borrowing", scope, resource, this.#usage(scope, resource) - borrowed);
    }
  }
}

/** Returns a reason if the node guarantees some of the resources, and all of those fit within the guarantee. */
function guaranteeReason(
  shares: Shares,
  node: RoleNode,
  { role, resources }: Demand,
  credit: Resources,
): Reason | null {
  const names = [...node.guarantees.keys()].filter((name) => guaranteesPartOf(node, resources, name));
  const [resource] = names;
  if (node.role === null || resource === undefined) return null;
  const left = (name: string) =>
    unsatisfied(node, name, scalarOf(credit, name)) - shares.keptForOthers(node, name, role);
  if (names.some((name) => scalarOf(resources, name) > left(name))) return null;
  return { kind: "guarantee", role: node.role, resource, millis: left(resource) };
}

/**
 * A role keeps its guarantee of every contested resource. It also keeps a task that fits within its guarantee as a
 * whole, because that task could preempt in return.
 */
function isWithinGuarantee(node: RoleNode, resources: Resources, lacking: readonly string[]): boolean {
  if (node.guarantees.size === 0) return false;
  const names = [...node.guarantees.keys()].filter((name) => guaranteesPartOf(node, resources, name));
  const below = names.filter(
    (name) =>
      (node.consumedQuota.get(name) ?? 0) - scalarOf(resources, name) < (node.guarantees.get(name) ?? 0),
  );
  return below.length > 0 && (below.length === names.length || below.some((name) => lacking.includes(name)));
}

function exceedsGuarantee({ guarantees }: RoleNode, resources: Resources): boolean {
  return [...guarantees].some(([name, millis]) => millis > 0 && scalarOf(resources, name) > millis);
}

function guaranteesPartOf({ guarantees }: RoleNode, resources: Resources, name: string): boolean {
  return (guarantees.get(name) ?? 0) > 0 && scalarOf(resources, name) > 0;
}
