// The order of the queue. Roles take turns, the lowest weighted share first, and holders go before all others.
//
// While runs of several users wait, the queue is *contested*, and recent usage decides: first the team's, then, after
// priority, the user's. That alone would let a large run wait for weeks, so a *senior* run, which has waited clearly
// longer than the next one by usage, goes before it. `#nextSenior` has the exceptions. Nor does a run start before one
// that would preempt it (claims-first.ts).
import { add, NO_RESOURCES } from "../../../allocator/index.ts";
import type { Millis } from "../../../kernel/ids.ts";
import { partition, takeInTurns } from "../../../kernel/lists.ts";
import type { ClusterState } from "../../model.ts";
import { isRun, regularDemands, taskSizeKey, unitOf, wholeOf } from "../demand/demands.ts";
import { stalledAt } from "../demand/waits.ts";
import {
  NEWCOMER_USAGE_FACTOR,
  PREEMPTIONS_PER_PASS_MAX,
  SAME_SIZE_SENIORITY_MS,
  SENIORITY_MS,
  SENIORS_MAX,
  SIMILAR_USAGE_FACTOR,
} from "../limits.ts";
import type { Demand } from "../model.ts";
import { Claimant } from "./claimant.ts";
import { withClaimsFirst } from "./claims-first.ts";
import { compareInRole, compareUrgency } from "./order.ts";
import { RecentUsage, type User, userKey, userOf } from "./recent-usage.ts";
import type { Shares } from "./shares.ts";
import type { Waiting } from "./waiting.ts";

export function isContested({ preemption }: ClusterState): boolean {
  let first: Demand | undefined;
  for (const statement of preemption.statements.values()) {
    for (const demand of regularDemands(statement)) {
      if (!isRun(demand)) continue;
      first ??= demand;
      if (!haveSameOwner(first, demand)) return true;
    }
  }
  return false;
}

export function haveSameOwner(a: Demand, b: Demand): boolean {
  return a.role === b.role && a.owner === b.owner;
}

interface Entry {
  readonly waiting: Waiting;
  /** The tasks for which it has its place by usage. */
  readonly count: number;
  readonly user: User;
  readonly teamHours: number;
  readonly userHours: number;
  readonly stalledAt: Millis;
}

interface Senior {
  readonly entry: Entry;
  /** Its user already runs as much as it asks for. */
  readonly isServed: boolean;
}

export interface OrderContext {
  readonly now: Millis;
  /** A forecast supplies its own. */
  readonly usage?: RecentUsage;
}

export class QueueOrder {
  readonly isContested: boolean;
  readonly #shares: Shares;
  readonly #holdIdOf: (waiting: Waiting) => number | undefined;
  /** By key. Empty unless the queue is contested. */
  readonly #places = new Map<
    string,
    { readonly entry: Entry; readonly rank: number; readonly count: number }
  >();

  constructor(
    shares: Shares,
    { now, usage }: OrderContext,
    all: readonly Waiting[],
    holdIdOf: (waiting: Waiting) => number | undefined,
  ) {
    const { state } = shares.ledger;
    this.#shares = shares;
    this.#holdIdOf = holdIdOf;
    this.isContested = isContested(state);
    if (this.isContested) this.#rank(all, usage ?? new RecentUsage(state, now), now);
  }

  sorted<Item extends Waiting>(items: readonly Item[]): Item[] {
    const [holders, others] = partition(
      items,
      (each) => this.#holdIdOf(each) !== undefined && !this.ranks(each),
    );
    const rankOf = ({ key }: Item) => this.#places.get(key)?.rank ?? this.#places.size;
    holders.sort((a, b) => (this.#holdIdOf(a) ?? 0) - (this.#holdIdOf(b) ?? 0));
    return holders.concat(
      this.isContested
        ? others.sort((a, b) => rankOf(a) - rankOf(b))
        : this.#inTurns(others.sort(compareInRole), ({ demand }) => demand),
    );
  }

  /** Whether this is a run in a contested queue. Among those, this order also decides who gets a hold. */
  ranks({ key }: Pick<Waiting, "key">): boolean {
    const place = this.isContested ? this.#places.get(key) : undefined;
    return place !== undefined && isRun(place.entry.waiting.demand);
  }

  isBefore(a: Pick<Waiting, "key">, b: Pick<Waiting, "key">): boolean {
    return (this.#places.get(a.key)?.rank ?? 0) < (this.#places.get(b.key)?.rank ?? 0);
  }

  /** The tasks for which the run has its place. Seniority is good for one, and a guarantee for those that it covers. */
  countOf(waiting: Waiting): number {
    return (this.ranks(waiting) ? this.#places.get(waiting.key)?.count : undefined) ?? waiting.count;
  }

  /** Whether the run belongs to another user than the holder, with lower or similar usage. */
  mayDelay({ key, demand }: Waiting, holder: Pick<Waiting, "key">): boolean {
    const [own, other] = [this.#places.get(key)?.entry, this.#places.get(holder.key)?.entry];
    if (own === undefined || other === undefined || userKey(own.user) === userKey(other.user)) return false;
    const { role, priority } = other.waiting.demand;
    return (
      (demand.role !== role || demand.priority >= priority) && !exceeds(own, other, SIMILAR_USAGE_FACTOR)
    );
  }

  #rank(all: readonly Waiting[], usage: RecentUsage, now: Millis): void {
    const entries = all.map((waiting): Entry => {
      const { framework, demand } = waiting;
      const user = userOf(this.#shares.ledger.state, framework, demand.role, demand.owner);
      const hours = { teamHours: usage.ofTeam(user.team), userHours: usage.ofUser(user) };
      return { waiting, count: waiting.count, user, ...hours, stalledAt: stalledAt(demand, now) };
    });
    const byUsage = this.#inTurns(sortByUser(entries), ({ waiting }) => waiting.demand).sort(
      (a, b) => a.teamHours - b.teamHours,
    );
    if (this.#shares.ledger.state.allocator.quotas.size > 0)
      for (const own of Map.groupBy(byUsage, ({ waiting }) => waiting.demand.role).values())
        this.#appendGuaranteed(own, own[0] === byUsage[0]);
    const rest = byUsage.filter(({ waiting }) => !this.#places.has(waiting.key));
    this.#appendWithSeniors(withClaimsFirst(this.#shares, rest), usage);
  }

  #appendWithSeniors(byUsage: readonly Entry[], usage: RecentUsage): void {
    const seniors = new Map(seniorsAmong(byUsage, usage).map((each) => [each.entry, each]));
    const holders = byUsage.filter(({ waiting }) => this.#holdIdOf(waiting) !== undefined);
    for (const next of byUsage) {
      while (!this.#places.has(next.waiting.key)) {
        const entry = this.#nextSenior(next, seniors.values(), holders) ?? next;
        seniors.delete(entry);
        this.#append(entry, entry === next ? entry.count : 1);
      }
    }
  }

  /** Returns the run that goes before the next one by usage, if there is one. */
  #nextSenior(next: Entry, seniors: Iterable<Senior>, holders: readonly Entry[]): Entry | undefined {
    for (const { entry, isServed } of seniors) {
      const leadMs = next.stalledAt - entry.stalledAt;
      if (leadMs <= SENIORITY_MS) break;
      // A heavy user's backlog does not count as starving while a part of it runs.
      if (isServed && exceeds(entry, next, SIMILAR_USAGE_FACTOR)) continue;
      // Neither of two runs of one size is harder to place, so usage decides.
      if (sizeKey(entry) === sizeKey(next) && leadMs <= SAME_SIZE_SENIORITY_MS) break;
      const isNewcomer = (holder: Entry) =>
        !this.#places.has(holder.waiting.key) && exceeds(entry, holder, NEWCOMER_USAGE_FACTOR);
      return holders.some(isNewcomer) ? undefined : entry;
    }
    return undefined;
  }

  #append(entry: Entry, count: number): void {
    this.#places.set(entry.waiting.key, { entry, rank: this.#places.size, count });
  }

  /** Demand within its role's guarantee goes first, because it would preempt whatever started before it. */
  #appendGuaranteed(ofRole: readonly Entry[], isFirstByUsage: boolean): void {
    let taken = NO_RESOURCES;
    for (const entry of ofRole.slice(0, PREEMPTIONS_PER_PASS_MAX)) {
      const { framework, demand, count: wanted } = entry.waiting;
      let count = 0;
      for (; count < Math.min(wanted, PREEMPTIONS_PER_PASS_MAX); count += unitOf(demand)) {
        const resources = add(taken, wholeOf(demand).resources);
        if (!new Claimant(this.#shares, framework, { ...demand, resources }).rights.isGuaranteed) break;
        taken = resources;
      }
      if (count > 0) this.#append(entry, isFirstByUsage ? wanted : count);
      if (count < wanted) return;
    }
  }

  #inTurns<Item>(items: readonly Item[], demandOf: (item: Item) => Demand): Item[] {
    return [...Map.groupBy(items, (item) => demandOf(item).role)]
      .sort(([a], [b]) => this.#shares.ledger.compareShares(a, b))
      .flatMap(([, own]) => own.map((item, turn) => ({ item, turn })))
      .sort((a, b) => a.turn - b.turn)
      .map(({ item }) => item);
  }
}

/** Users with equal usage, such as none, take turns. */
function sortByUser(entries: readonly Entry[]): readonly Entry[] {
  const byAge = entries.toSorted((a, b) => compareInRole(a.waiting, b.waiting));
  return [...Map.groupBy(byAge, ({ user }) => userKey(user)).values()]
    .flatMap((own) => own.map((entry, turn) => ({ entry, turn })))
    .sort(
      ({ entry: a, turn }, { entry: b, turn: otherTurn }) =>
        compareUrgency(a.waiting.standing, b.waiting.standing) ||
        a.userHours - b.userHours ||
        turn - otherTurn,
    )
    .map(({ entry }) => entry);
}

/** Compares two teams, or two users of one team. */
function exceeds(a: Entry, b: Entry, factor: number): boolean {
  return a.user.team === b.user.team
    ? a.userHours > factor * b.userHours
    : a.teamHours > factor * b.teamHours;
}

function sizeKey({ waiting: { demand } }: Entry): string {
  return `${unitOf(demand)} ${taskSizeKey(demand)}`;
}

function firstByRole(entries: readonly Entry[]): ReadonlyMap<string, Waiting> {
  return new Map(entries.toReversed().map(({ waiting }) => [waiting.demand.role, waiting]));
}

/** Returns each user's first run of each size, oldest first. No run passes a higher priority in its role. */
function seniorsAmong(byUsage: readonly Entry[], usage: RecentUsage): readonly Senior[] {
  const runs = byUsage.filter(({ waiting }) => isRun(waiting.demand));
  const firsts = firstByRole(runs);
  const urgent = runs.filter(
    ({ waiting: { demand } }) => demand.priority === firsts.get(demand.role)?.demand.priority,
  );
  const oldest = [...Map.groupBy(urgent, (each) => `${sizeKey(each)} ${userKey(each.user)}`).values()]
    .flatMap((own) => own.slice(0, 1))
    .sort((a, b) => a.stalledAt - b.stalledAt);
  return takeInTurns(oldest, SENIORS_MAX, ({ user }) => userKey(user)).map((entry) => ({
    entry,
    isServed: usage.holds(entry.user, wholeOf(entry.waiting.demand).resources),
  }));
}

/** The shortest time limit goes first, but not before a higher priority of its role. @param items in the queue's order */
export function shortestFirst<Item extends Waiting>(items: readonly Item[]): readonly Item[] {
  const limits = new Map<Item, number>();
  for (const ofRole of Map.groupBy(items, ({ demand }) => demand.role).values()) {
    let longestMs = 0;
    for (const level of Map.groupBy(ofRole, ({ demand }) => demand.priority).values()) {
      const leastMs = longestMs;
      for (const item of level) {
        const ms = Math.max(leastMs, item.demand.timeLimitMs ?? Number.MAX_SAFE_INTEGER);
        limits.set(item, ms);
        longestMs = Math.max(longestMs, ms);
      }
    }
  }
  return items.toSorted((a, b) => (limits.get(a) ?? 0) - (limits.get(b) ?? 0));
}
