// Paces the searches for victims, so that demands that cannot be served do not occupy the leader. The schedule is not
// replicated: a new leader searches for every demand at once.

import { ConstraintCache } from "../../allocator/index.ts";
import type { AgentId, Millis } from "../../kernel/ids.ts";
import { minOf } from "../../kernel/lists.ts";
import { WORK_PER_CYCLE_MAX } from "../../placement/constraints/limits.ts";
import { shapeOf } from "./demand/demands.ts";
import {
  PASS_WORK_MAX,
  SEARCH_PAUSE_MS_MAX,
  SEARCH_PAUSE_MS_MIN,
  SEARCH_WORK_PER_PAUSE_MS,
} from "./limits.ts";
import type { Demand, UnusedGrant } from "./model.ts";
import type { PlanCursor } from "./queue-model.ts";
import type { AgentIndex } from "./shares/agent-index.ts";
import type { RecentUsage } from "./shares/recent-usage.ts";

export interface SearchProgress {
  searchedAt: number;
  dueAt: number;
  /** See `Search.next`. */
  next: number;
  /** Since when `waiting` tasks have fit into unused resources without being launched. */
  fits: { readonly since: Millis; readonly waiting: number } | null;
  readonly plan: PlanCursor;
  /** The round in which the current search of all agents began. In a large cluster, it takes several turns. */
  startedIn: number | null;
  /** The same for the last search that has ended. */
  settledIn: number | null;
  /** The last full turn, if it has left the demand blocked: the round in which it began, and what it searched for. */
  missed: { readonly round: number; readonly waiting: Searched } | null;
  /** How many of `Review.freed` its last turn has seen. */
  freedSeen: number;
}

/** The part of `Waiting` whose change needs a new search. */
interface Searched {
  readonly demand: Demand;
  readonly mayPreempt: boolean;
  readonly avoided: readonly UnusedGrant[];
}

/** What the passes retain from one review until the next. See queue-index/queue-index.ts. */
export interface Review {
  /** Its first round. */
  readonly round: number;
  readonly agents: AgentIndex;
  /** Orders the queue. The first pass sets it. */
  usage?: RecentUsage;
  /** The agent of each task or executor that has ended since. */
  readonly freed: AgentId[];
  /** With fewer holds than this, one has ended, and resting demand may get the next. */
  holds: number;
}

export class SearchSchedule {
  readonly constraints: ConstraintCache = new ConstraintCache({ workMax: WORK_PER_CYCLE_MAX });
  /** The last pass ended before it had served all that was due. */
  isBehind = false;
  /** A run behind the front of a long queue waits for its search until then. See `laterSearchAt`. */
  tailDueAt = 0;
  /** Of all passes. */
  work = 0;
  /** Increases whenever earlier searches may be outdated. */
  round = 0;
  /** The first pass of this round, in cluster time. */
  roundStartedAt: number = Number.POSITIVE_INFINITY;
  /** Whether offers were outstanding in a pass of this round. */
  hasSeenOffers = false;
  /** See `Planner.validUntil`. For all plans of this round. */
  plansValidUntil: number = Number.POSITIVE_INFINITY;
  /** Without it, a pass retains nothing, and every turn is a full one. */
  review: Review | undefined;
  /** Extends the time that frameworks get for ordinary offers and their responses, while the leader is overloaded. */
  graceMs = 0;
  #previous = new Map<string, SearchProgress>();
  #current = new Map<string, SearchProgress>();

  /** The number of demands in the last pass. */
  get size(): number {
    return this.#current.size;
  }

  /** Whether this round has had a pass, and a complete search for every demand. */
  get isSettled(): boolean {
    return (
      Number.isFinite(this.roundStartedAt) &&
      [...this.all()].every(({ settledIn }) => settledIn === this.round)
    );
  }

  /** The time before which a pass would only repeat the searches of this round. */
  get repeatsUntil(): number {
    if (!Number.isFinite(this.roundStartedAt)) return 0;
    const open = [...this.all()].filter(({ settledIn, fits }) => settledIn !== this.round || fits !== null);
    return Math.min(this.tailDueAt, minOf(open.map(({ dueAt }) => dueAt)));
  }

  /** Starts a new round. */
  wake(): void {
    this.round++;
    this.roundStartedAt = Number.POSITIVE_INFINITY;
    this.hasSeenOffers = false;
    this.plansValidUntil = Number.POSITIVE_INFINITY;
  }

  /** A shorter one may end timeouts that the last round has waited for. */
  setGrace(graceMs: number): void {
    if (graceMs < this.graceMs && this.size > 0) this.wake();
    this.graceMs = graceMs;
  }

  startReview(agents: AgentIndex): void {
    this.wake();
    this.review = { round: this.round, agents, freed: [], holds: 0 };
  }

  /** Without waiting demand, no review would ever empty the list. */
  onFreed(agentId: AgentId): void {
    if ((this.review?.freed.push(agentId) ?? 0) > PASS_WORK_MAX) this.review = undefined;
  }

  /** Whether the demand's next turn must be a full one. */
  needsSearch({ demand, mayPreempt, avoided }: Searched, { missed }: SearchProgress): boolean {
    if (missed === null || this.review === undefined || missed.round < this.review.round) return true;
    const before = missed.waiting;
    return (
      before.mayPreempt !== mayPreempt ||
      before.avoided.length !== avoided.length ||
      shapeOf(before.demand) !== shapeOf(demand)
    );
  }

  /** Forgets the demands that the last pass did not ask for. Returns whether that pass was behind. */
  startPass(now: Millis, hasOffers: boolean): boolean {
    this.roundStartedAt = Math.min(this.roundStartedAt, now);
    this.hasSeenOffers ||= hasOffers;
    const wasBehind = this.isBehind;
    this.isBehind = false;
    this.#previous = this.#current;
    this.#current = new Map();
    return wasBehind;
  }

  /** The demands of the last pass. */
  all(): Iterable<SearchProgress> {
    return this.#current.values();
  }

  /** Makes every demand due. */
  restart(): void {
    this.#current = new Map();
  }

  /** @param dueAt the first search for a new key */
  progressOf(key: string, dueAt: number): SearchProgress {
    const progress = this.#previous.get(key) ?? {
      searchedAt: -1,
      dueAt,
      next: 0,
      fits: null,
      plan: { next: 0, agentIds: [] },
      startedIn: null,
      settledIn: null,
      missed: null,
      freedSeen: 0,
    };
    this.#current.set(key, progress);
    return progress;
  }
}

/** The runs behind the front of a long queue rarely start, so they are searched less often. The front is then due too. */
export function laterSearchAt(now: Millis): number {
  return (Math.floor(now / SEARCH_PAUSE_MS_MAX) + 1) * SEARCH_PAUSE_MS_MAX;
}

/**
 * Returns when to repeat a search that saw all agents and started nothing. The times are aligned, so that demands are
 * served in the same pass, and thus in order.
 */
export function nextSearchAt(now: Millis, work: number): number {
  const pauseMs = Math.min(
    Math.max(work / SEARCH_WORK_PER_PAUSE_MS, SEARCH_PAUSE_MS_MIN),
    SEARCH_PAUSE_MS_MAX,
  );
  // A costly search gets its whole pause, which limits its share of the leader's time.
  const round = pauseMs > SEARCH_PAUSE_MS_MIN ? Math.ceil : Math.floor;
  return round((now + pauseMs) / SEARCH_PAUSE_MS_MIN) * SEARCH_PAUSE_MS_MIN;
}
