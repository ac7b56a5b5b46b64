// The holds during one pass: whom each of them binds, whose turn it is to get one, and the events that change them.
//
// A *hold* keeps resources for a blocked demand, its *holder*, as other tasks free them. It starts and kills nothing.
// A demand's turn (../turn.ts) uses this file in three steps:
//
//   1. `accessOf` says which held resources the demand must leave alone in its search for room.
//   2. If the demand gets a grant, `onStarted` releases its hold.
//   3. If it is blocked, `renew` plans where and when it can start (plan.ts), and records that plan as its hold.
//
// Two relations decide who goes first:
//
//   - A demand's *seniors* are the holds that bind it. They limit the resources that it may use or plan with. The demand
//     *passes* some older holds, for example with a higher priority or a guarantee, and those are not its seniors.
//   - Its *rivals* are the demands whose turn comes first. They limit the agents on which it may get a hold.
//
// A role has one hold for each set of agents. Holds are served oldest first, and a role's next hold is the youngest, so
// roles take turns, and no two holds wait for each other. In a contested queue, all runs share one hold for each set of
// agents, which belongs to the first of them in the queue's order. A hold for each team would keep more resources idle.
// Such runs are *ranked* (../shares/queue-order.ts).
//
// In the example of ../pass.ts, the hold of "train" starts at 100 s, and is a senior of "long" and "short". `accessOf`
// withholds it from "long". It withholds nothing from "short", whose time limit ends in time, and sets `until` to 100 s.

import type { AgentEntry, ConstraintCache } from "../../../allocator/index.ts";
import type { AgentId, Millis } from "../../../kernel/ids.ts";
import { maxOf, minOf, partition } from "../../../kernel/lists.ts";
import { endsWithin } from "../../../placement/feasible.ts";
import type { Context } from "../../commands.ts";
import type { ClusterState } from "../../model.ts";
import { opaqueEqual } from "../../opaque.ts";
import { isRun, wholeOf } from "../demand/demands.ts";
import { DemandFit } from "../demand/fit.ts";
import { hasLaunchedWithin, stalledAt } from "../demand/waits.ts";
import {
  AGENTS_PER_WORK,
  BACKFILL_MARGIN_MS,
  DISCONNECTED_HOLD_MS,
  DISTANT_START_MS,
  HOLDS_MAX,
  HOLDS_PER_TOP_ROLE_MAX,
  RIVALRY_MS,
  RIVALS_MAX,
} from "../limits.ts";
import type { Preemption } from "../model.ts";
import type { PlanCursor, QueueEvent, QueueHold } from "../queue-model.ts";
import { Claimant } from "../shares/claimant.ts";
import { Occupancy } from "../shares/occupancy.ts";
import { compareInRole, hasFairShare } from "../shares/order.ts";
import { type OrderContext, QueueOrder } from "../shares/queue-order.ts";
import { type Shares, topOf } from "../shares/shares.ts";
import { type Waiting, waitingKey } from "../shares/waiting.ts";
import { Withheld } from "../shares/withheld.ts";
import { delaysTolerably, passesIdleHold } from "./exceptions.ts";
import { type HoldPlan, Planner } from "./plan.ts";

/** What one demand may use of the held resources. */
export interface Access {
  /** The holds that it must leave alone. */
  readonly withheld: Withheld;
  /** Set if it may use others only because its time limit ends before this time. */
  readonly until: Millis | null;
}

/** The agents that some rivals can use and do not avoid, and the other active ones. */
interface Division {
  readonly taken: ReadonlySet<AgentId>;
  readonly rest: readonly (readonly [AgentId, AgentEntry])[];
  /** The divisions with one more rival. */
  readonly next: Map<string, Division>;
}

/** Whether the task could run on the agent if that were empty. */
function canUse(placement: DemandFit, [agentId, agent]: Division["rest"][number]): boolean {
  return placement.fitsInto(agent.total) && placement.allows(agentId, agent);
}

/** Returns the holds whose demand has launched a task, is gone, or backs off. */
export function staleHolds(
  state: ClusterState,
  waiting: readonly Waiting[],
  now: Millis,
): readonly QueueHold[] {
  const { holds, statements } = state.preemption;
  if (holds.size === 0) return [];
  const turns = new Map(waiting.map(({ key, standing }) => [key, standing.turn]));
  const mayReturn = ({ frameworkId, key }: QueueHold) =>
    statements
      .get(frameworkId)
      ?.dropped?.some(
        ({ demand, at }) => now - at < DISCONNECTED_HOLD_MS && waitingKey(frameworkId, demand) === key,
      );
  return [...holds.values()].filter((hold) =>
    turns.has(hold.key) ? turns.get(hold.key) !== hold.standing.turn : mayReturn(hold) !== true,
  );
}

/**
 * A working copy of the state's holds, which is valid for one pass or one report. It never changes the cluster state.
 * Only the constructor, `onStarted` and `renew` change the copy, and later calls see their changes.
 */
export class Holds {
  /** The changes so far, in order. They take effect only if the caller commits them. */
  readonly events: QueueEvent[] = [];
  readonly order: QueueOrder;
  /** The cost of the searches so far, which counts against PASS_WORK_MAX. */
  work = 0;
  /** See `Planner.validUntil`. For all plans so far. */
  validUntil: number = Number.POSITIVE_INFINITY;
  readonly #shares: Shares;
  readonly #context: Pick<Context, "now" | "wall">;
  readonly #cache: ConstraintCache;
  readonly #waiting: readonly Waiting[];
  readonly #occupancy: Occupancy;
  readonly #byKey: Map<string, QueueHold>;
  /** The demands that have started tasks in this pass. */
  readonly #served = new Set<Waiting>();
  /** By the ids of the holds. */
  readonly #withheld = new Map<string, Withheld>();
  #undivided: Division | undefined;
  readonly #claimants = new Map<Waiting, Claimant>();
  /** The candidates for `rivalsOf`, until a hold changes or a demand is served. */
  #rivals: readonly Waiting[] | undefined;

  /**
   * Releases the stale holds.
   * @param waiting all waiting demands, even those that get no turn, because the hold of a missing one is stale
   */
  constructor(
    shares: Shares,
    context: Pick<Context, "wall"> & OrderContext,
    cache: ConstraintCache,
    waiting: readonly Waiting[],
  ) {
    const { state, victims } = shares.ledger;
    this.#shares = shares;
    this.#context = context;
    this.#cache = cache;
    this.#waiting = waiting;
    this.#occupancy = new Occupancy(state, context.now, victims);
    this.#byKey = new Map([...state.preemption.holds.values()].map((hold) => [hold.key, hold]));
    for (const hold of staleHolds(state, waiting, context.now)) this.#release(hold);
    this.order = new QueueOrder(shares, context, waiting, (each) => this.of(each)?.id);
  }

  /** Returns the demand's own hold. */
  of({ key }: Waiting): QueueHold | undefined {
    return this.#byKey.get(key);
  }

  get size(): number {
    return this.#byKey.size;
  }

  /** What ordinary offers leave out. */
  get all(): Withheld {
    return this.#withheldBy([...this.#byKey.values()]);
  }

  /** For a search that ignores the holds. */
  get none(): Withheld {
    return this.#withheldBy([]);
  }

  /** Ids rise with time, so no current hold has a higher one. Meaningful only if there is a hold. */
  get youngestId(): number {
    return maxOf([...this.#byKey.values()].map(({ id }) => id));
  }

  /**
   * Withholds the demand's seniors, except those that it may delay (exceptions.ts) and those that start after its time limit
   * ends. Call it again after `onStarted` or `renew`.
   */
  accessOf(waiting: Waiting): Access {
    const seniors = this.seniorsOf(waiting).filter(
      (hold) => !delaysTolerably(this.order, waiting, hold, this.#context.now),
    );
    const lends = ({ startAt }: QueueHold) =>
      startAt !== null && endsWithin(waiting.demand, startAt - this.#context.now - BACKFILL_MARGIN_MS);
    const until = minOf(seniors.filter(lends).flatMap(({ startAt }) => startAt ?? []));
    return {
      withheld: this.#withheldBy(seniors.filter((hold) => !lends(hold))),
      until: Number.isFinite(until) ? (until as Millis) : null,
    };
  }

  /**
   * Returns the holds that bind the demand, whether or not it could be their backfill. Its own hold is never among them,
   * and a younger one only if both are ranked.
   */
  seniorsOf(waiting: Waiting): readonly QueueHold[] {
    const ownId = this.of(waiting)?.id ?? Number.POSITIVE_INFINITY;
    return [...this.#byKey.values()].filter((hold) => {
      const mayBind = this.#areRanked(waiting, hold) ? hold.id !== ownId : hold.id < ownId;
      return mayBind && !this.#passes(waiting, hold);
    });
  }

  /** Whether a run before this one has the hold for all agents that this one can use, so that it can only be backfill. */
  isBehindHolder(waiting: Waiting): boolean {
    if (this.#byKey.size === 0 || !isRun(waiting.demand) || this.of(waiting) !== undefined) return false;
    const holders = this.rivalsOf(waiting).filter((each) => this.of(each) !== undefined);
    if (holders.length === 0) return false;
    const { rest } = this.#divide(holders.map((each) => ({ ...each, avoided: [] })));
    return rest.length === 0 || !this.#canUseAny(this.#placementOf(waiting), rest);
  }

  /** Whether `onStarted` was called for the demand. */
  isServed(waiting: Waiting): boolean {
    return this.#served.has(waiting);
  }

  /**
   * Ends the demand's turn and releases its hold. Later plans count the granted resources as occupied.
   * @param started the demand's new grants
   */
  onStarted(waiting: Waiting, started: readonly Preemption[]): void {
    for (const preemption of started) this.#occupancy.add(preemption);
    this.#served.add(waiting);
    this.#claimants.clear();
    this.#changed();
    const hold = this.of(waiting);
    if (hold !== undefined) this.#release(hold);
  }

  /**
   * Places, moves or releases the hold of a demand that is blocked. A hold that moves keeps its id, and thus its age, and an
   * unchanged hold causes no event.
   * @param cursor is advanced, so that the next pass continues the search of a large cluster
   */
  renew(waiting: Waiting, cursor: PlanCursor): void {
    const { key, framework, demand, standing } = waiting;
    if (demand.wait === undefined) return;
    this.#releaseIfOvertaken(waiting);
    const previous = this.of(waiting);
    const plan = this.#hasRoomFor(waiting) ? this.#planBesideRivals(waiting, cursor) : null;
    if (plan === "undecided") return;
    if (plan === null) {
      if (previous !== undefined) this.#release(previous);
      return;
    }
    const hold: QueueHold = {
      id: previous?.id ?? this.#nextId(),
      key,
      frameworkId: framework.id,
      role: demand.role,
      name: demand.name,
      standing,
      isGuaranteed: this.#claimantOf(waiting).rights.isGuaranteed,
      stalledAt: stalledAt(demand, this.#context.now),
      timeLimitMs: demand.timeLimitMs ?? null,
      ...plan,
    };
    if (opaqueEqual(hold, previous)) return;
    this.#byKey.set(key, hold);
    this.events.push({ kind: "HoldPlaced", hold });
    this.#changed();
  }

  /**
   * Finds where and when the demand can start after its seniors, and places no hold.
   * @param excluded the agents that the plan must not use
   * @returns null if it finds no plan, or "undecided" while the demand's constraints are still being evaluated
   */
  plan(waiting: Waiting, cursor: PlanCursor, excluded: ReadonlySet<AgentId>): HoldPlan | null | "undecided" {
    const { demand } = waiting;
    const { state } = this.#shares.ledger;
    if (excluded.size === state.allocator.agents.size) return null;
    const previous = this.of(waiting);
    const placement = this.#placementOf(waiting);
    const planner = new Planner({
      shares: this.#shares,
      occupancy: this.#occupancy,
      placement,
      demand,
      claimant: this.#claimantOf(waiting),
      holdId: previous?.id ?? this.#nextId(),
      seniors: this.seniorsOf(waiting),
      excluded,
      previous,
      cursor,
      wall: this.#context.wall,
    });
    const plan = planner.plan();
    this.work += planner.work;
    if (plan !== null) this.validUntil = Math.min(this.validUntil, planner.validUntil);
    return placement.isBehind ? "undecided" : plan;
  }

  /** Returns the demands that go first on the agents that they can use, so that this one gets no hold there. */
  rivalsOf(waiting: Waiting): readonly Waiting[] {
    const { role, priority } = waiting.demand;
    const { ledger } = this.#shares;
    this.#rivals ??= this.#waiting.filter(
      (each) =>
        this.of(each) !== undefined ||
        this.#served.has(each) ||
        each.heldOn.length > 0 ||
        hasLaunchedWithin(each.demand, RIVALRY_MS, this.#context.now),
    );
    const goesFirst = (other: Waiting): boolean => {
      const { demand } = other;
      const hold = this.of(other);
      if (demand.role === role && demand.priority > priority) return true;
      // A role that waits for its quota leaves the agents to the others.
      if (demand.role !== role && hold?.awaitsQuota === true) return false;
      if (this.#areRanked(waiting, other))
        return hold !== undefined && this.order.isBefore(other, waiting) && !this.#passes(waiting, hold);
      if (demand.role === role) return hold !== undefined && compareInRole(other, waiting) < 0;
      const isAhead =
        hasFairShare(this.#shares, role, demand.role) && ledger.compareShares(demand.role, role) < 0;
      return isAhead && this.of(waiting) === undefined;
    };
    this.work += this.#rivals.length / AGENTS_PER_WORK;
    return this.#rivals.filter(goesFirst).slice(0, RIVALS_MAX);
  }

  /**
   * Runs bind each other in the queue's order, and all other holds by age. If a younger run overtakes this one across such
   * a hold, the three would wait for each other, so this hold goes to the back.
   */
  #releaseIfOvertaken(waiting: Waiting): void {
    const own = this.of(waiting);
    if (own === undefined || !this.order.ranks(waiting)) return;
    const lastId = maxOf(this.seniorsOf(waiting).map(({ id }) => id));
    const isBetween = (hold: QueueHold) => own.id < hold.id && hold.id < lastId && !this.order.ranks(hold);
    if (this.#byKey.values().some(isBetween)) this.#release(own);
  }

  /** Plans without the agents that the demand avoids, and those that go to its rivals. */
  #planBesideRivals(waiting: Waiting, cursor: PlanCursor): HoldPlan | null | "undecided" {
    const avoided = waiting.avoided.map(({ agentId }) => agentId);
    const rivals = this.rivalsOf(waiting);
    if (rivals.length === 0) return this.plan(waiting, cursor, new Set(avoided));
    const { taken, rest } = this.#divide(rivals);
    if (rest.length === 0) return null;
    const placement = this.#placementOf(waiting);
    if (!this.#canUseAny(placement, rest)) return placement.isBehind ? "undecided" : null;
    return this.plan(waiting, cursor, avoided.length === 0 ? taken : new Set([...taken, ...avoided]));
  }

  /** Most demands have the same rivals, so the result is cached. */
  #divide(rivals: readonly Waiting[]): Division {
    const { agents } = this.#shares.ledger.state.allocator;
    // After the loss of a zone, every demand would otherwise try all of its agents.
    this.#undivided ??= {
      taken: new Set(),
      rest: [...agents].filter(([, { active }]) => active),
      next: new Map(),
    };
    let division = this.#undivided;
    for (const rival of rivals) {
      if (division.rest.length === 0) break;
      const key = `${rival.avoided.length} ${rival.key}`;
      const next = division.next.getOrInsertComputed(key, () => this.#withRival(division, rival));
      division = next;
    }
    return division;
  }

  #withRival(division: Division, rival: Waiting): Division {
    const placement = this.#placementOf(rival);
    const avoided = new Set(rival.avoided.map(({ agentId }) => agentId));
    const [own, rest] = partition(division.rest, (each) => !avoided.has(each[0]) && canUse(placement, each));
    this.work += division.rest.length / AGENTS_PER_WORK;
    if (own.length === 0) return division;
    return { taken: new Set([...division.taken, ...own.map(([agentId]) => agentId)]), rest, next: new Map() };
  }

  #canUseAny(placement: DemandFit, agents: Division["rest"]): boolean {
    const at = agents.findIndex((each) => canUse(placement, each));
    this.work += (at < 0 ? agents.length : at) / AGENTS_PER_WORK;
    return at >= 0;
  }

  #placementOf({ framework, demand }: Waiting): DemandFit {
    return new DemandFit(this.#shares.ledger.state, framework, demand, this.#cache, this.#context.now);
  }

  /** Whether the limits on the number of holds allow one for this demand. */
  #hasRoomFor(waiting: Waiting): boolean {
    if (this.of(waiting) === undefined && this.#byKey.size >= HOLDS_MAX) return false;
    const top = topOf(waiting.demand.role);
    return this.seniorsOf(waiting).filter(({ role }) => topOf(role) === top).length < HOLDS_PER_TOP_ROLE_MAX;
  }

  #areRanked(waiting: Waiting, other: Pick<Waiting, "key">): boolean {
    return this.order.ranks(waiting) && this.order.ranks(other);
  }

  /**
   * Whether the demand may ignore the hold. Unless the hold is idle, the order decides within a role. Across roles, a guarantee,
   * essential work and the queue's order pass a hold without a guarantee, and a role below its fair share passes a distant one.
   */
  #passes(waiting: Waiting, hold: QueueHold): boolean {
    const { demand, standing } = waiting;
    if (passesIdleHold(this.#shares.ledger.state, waiting, hold)) return true;
    const isRanked = this.#areRanked(waiting, hold);
    const isFirst = isRanked && this.order.isBefore(waiting, hold);
    if (demand.role === hold.role) return isRanked ? isFirst : compareInRole(waiting, hold) < 0;
    if (isFirst && (!hold.isGuaranteed || this.#claimantOf(waiting).rights.isGuaranteed)) return true;
    if (!hold.isGuaranteed) {
      if (standing.isEssential && !hold.standing.isEssential) return true;
      if (
        this.#shares.ledger.state.allocator.quotas.size > 0 &&
        this.#claimantOf(waiting).rights.isGuaranteed
      )
        return true;
    }
    // A run with a time limit has backfill and the holder's slack instead.
    if (isRanked && demand.timeLimitMs !== undefined) return false;
    const { now } = this.#context;
    const isDistant = (hold.startAt ?? now) - now > Math.max(DISTANT_START_MS, now - hold.stalledAt);
    return isDistant && !hasFairShare(this.#shares, demand.role, hold.role);
  }

  #claimantOf(waiting: Waiting): Claimant {
    return this.#claimants.getOrInsertComputed(
      waiting,
      () =>
        new Claimant(this.#shares, waiting.framework, wholeOf(waiting.demand), {
          isHolder: true,
          credit: waiting.credit,
        }),
    );
  }

  /** Returns the same object for the same holds until something changes, so callers may compare by identity. */
  #withheldBy(holds: readonly QueueHold[]): Withheld {
    const ids = holds.map(({ id }) => id).join();
    return this.#withheld.getOrInsertComputed(ids, () => new Withheld(this.#occupancy, holds));
  }

  #nextId(): number {
    return this.#shares.ledger.state.eventCount + this.events.length;
  }

  #release({ id, key }: QueueHold): void {
    this.#byKey.delete(key);
    this.events.push({ kind: "HoldReleased", id });
    this.#changed();
  }

  #changed(): void {
    this.#withheld.clear();
    this.#rivals = undefined;
  }
}
