// The turn of one demand in the scheduling pass. See pass.ts for the overview.

import { type ConstraintCache, multiply, type Resources, scalarOf, sum } from "../../allocator/index.ts";
import type { AgentId, FrameworkId, Millis } from "../../kernel/ids.ts";
import { minOf, pushAll } from "../../kernel/lists.ts";
import { isRun } from "./demand/demands.ts";
import { gangRetryAt } from "./demand/unused-grants.ts";
import { hasLaunchedWithin, stalledAt } from "./demand/waits.ts";
import type { Grants } from "./grants/grants.ts";
import type { Holds } from "./holds/holds.ts";
import { ORDINARY_OFFER_WAIT_MS, PASS_WORK_MAX, PROGRESS_MS, UNSERVED_MS_MAX } from "./limits.ts";
import type { Preemption } from "./model.ts";
import type { Grant } from "./queue-model.ts";
import type { Kept } from "./restarts/kept.ts";
import { nextSearchAt, type Review, type SearchProgress } from "./schedule.ts";
import { Claimant } from "./shares/claimant.ts";
import type { Shares } from "./shares/shares.ts";
import { shortfallOf, type Waiting } from "./shares/waiting.ts";
import type { Misses } from "./victims/misses.ts";
import { findRoom, fittingTasks, type Room, type RoomRequest } from "./victims/room.ts";
import { type Chosen, Search } from "./victims/search.ts";

/** What the turns of one pass share. Each turn sees the grants and holds of the earlier ones. */
export interface Pass {
  readonly now: Millis;
  /** False without a schedule: the pass then searches all agents, and does not wait for ordinary offers. */
  readonly isPaced: boolean;
  /** See `SearchSchedule.graceMs`. */
  readonly graceMs: number;
  /** See `SearchSchedule.round`. */
  readonly round: number;
  readonly review: Review | undefined;
  readonly cache: ConstraintCache;
  readonly shares: Shares;
  readonly holds: Holds;
  readonly grants: Grants;
  readonly misses: Misses;
  recentOffersFor(grantee: FrameworkId | null): ReadonlyMap<AgentId, Resources>;
  searchWork: number;
}

export interface Due extends Waiting {
  readonly progress: SearchProgress;
  /** False between two reviews, once a full turn has left it blocked. It then preempts no tasks, and only evicts them. */
  readonly needsSearch: boolean;
}

/** What a turn's end is compared with. */
interface Start {
  readonly holdsWork: number;
  /** See `PlanCursor.seen`. */
  readonly planned: number;
}

interface Result {
  readonly isGranted: boolean;
  readonly isUnfinished: boolean;
  /** The cost of its search, or of the search that stands for it. */
  readonly work: number;
  /** See `Search.next`. */
  readonly next: number;
}

/** The tasks that are left to the allocator's offers. */
interface Ordinary {
  readonly tasks: readonly Chosen[];
  /** No further task fits into the resources that the allocator offers. */
  readonly isExhaustive: boolean;
  /** An offer is expected to launch a task soon. */
  readonly isPromising: boolean;
}

const NO_ORDINARY: Ordinary = { tasks: [], isExhaustive: false, isPromising: false };

export class Turn {
  readonly #pass: Pass;
  readonly #waiting: Due;
  readonly #kept: readonly Kept[];
  readonly #granted: Preemption[];
  /** The resources in offers that are left to their frameworks. */
  readonly #offers: ReadonlyMap<AgentId, Resources>;
  readonly #isHolder: boolean;
  readonly #start: Start;
  #started: Search | undefined;
  /** As it was before the turn placed a task. Set with the search. */
  #isEntitled = false;

  /** Runs a turn in which the demand may use its own restart holds. */
  static take<Value>(pass: Pass, waiting: Due, use: (turn: Turn) => Value): Value {
    return pass.shares.ledger.restarts.lend(waiting, (granted) => use(new Turn(pass, waiting, granted)));
  }

  private constructor(pass: Pass, waiting: Due, granted: Preemption[]) {
    this.#kept = pass.shares.ledger.restarts.of(waiting);
    this.#granted = granted;
    this.#pass = pass;
    this.#waiting = waiting;
    const usesOffers = waiting.demand.gang === undefined && waiting.reclaims === undefined;
    this.#offers = pass.recentOffersFor(usesOffers ? waiting.framework.id : null);
    this.#isHolder = pass.holds.of(waiting) !== undefined || this.#kept.length > 0;
    this.#start = startTurn(pass, waiting);
  }

  /** Most turns in a long queue need none. */
  get #search(): Search {
    if (this.#started !== undefined) return this.#started;
    this.#started = searchFor(this.#pass, this.#waiting);
    this.#isEntitled = this.#waiting.mayPreempt && this.#started.claimant.isEntitled;
    return this.#started;
  }

  /**
   * Grants as many tasks as the demand's restart holds cover, on their agents or else on any. These tasks take no more
   * than their predecessors had, so they pass the holds of the queue. Returns false if it has granted none.
   */
  restart(): boolean {
    const { grants, holds } = this.#pass;
    const count = grants.allowedCount(this.#waiting, coveredCount(this.#waiting, this.#kept));
    const chosen: Chosen[] = [];
    this.#search.restrict(holds.accessOf(this.#waiting).withheld);
    const homes = this.#search.homesAmong(
      this.#kept.flatMap(({ agentId }) => agentId ?? []),
      count,
    );
    this.#search.restrict(holds.none);
    for (const agentId of homes) if (chosen.length < count) pushAll(chosen, this.#search.placeOn(agentId));
    const room = findRoom(this.#search, {
      count: count - chosen.length,
      withheld: holds.none,
      offers: this.#offers,
      victims: null,
    });
    this.#pass.searchWork += this.#search.work;
    return this.#grant([...chosen, ...this.#select(room, [])], { until: null, backfillOf: null });
  }

  /** Leaves the demand's tasks to ordinary offers, or else grants them room, or else holds resources for them. */
  serve(): "served" | "blocked" {
    const count = this.#pass.grants.allowedCount(this.#waiting, this.#isHolder ? 1 : this.#dueCount());
    const { holds, misses } = this.#pass;
    const { withheld } = holds.accessOf(this.#waiting);
    const ordinary = this.#leaveToOffers(count);
    const isGranted = this.#grantRoom(count, ordinary);
    const isBlocked = count > 0 && !isGranted && !ordinary.isPromising;
    const isUnfinished = this.#isUnfinished();
    const { next, fits } = this.#waiting.progress;
    if (!this.#isHolder && isBlocked && !isUnfinished && next === 0 && fits === null)
      misses.add(asSearched(this.#waiting), withheld, this.#search.work);
    if (isBlocked) renewHold(this.#pass, this.#waiting);
    else if (isGranted && this.#isHolder && this.#pass.holds.order.ranks(this.#waiting))
      this.#grantUnused(this.#dueCount() - count);
    this.#end(isGranted, isUnfinished);
    if (!isBlocked && this.#waiting.needsSearch) this.#waiting.progress.missed = null;
    return isBlocked ? "blocked" : "served";
  }

  /** Grants unused resources, or else places a hold. It is cheaper than `serve`, because it looks for no victims. */
  serveFromUnused(): boolean {
    const isGranted = this.#grantUnused(this.#dueCount());
    if (!isGranted && !this.#isHolder) renewHold(this.#pass, this.#waiting);
    // It may have come from the tail of the queue.
    const { progress } = this.#waiting;
    const work = this.#started?.work ?? 0;
    progress.dueAt = Math.min(progress.dueAt, nextSearchAt(this.#pass.now, work));
    this.#pass.searchWork += work;
    return isGranted;
  }

  /** Frees a guarantee for a framework that states no demand. The allocator then offers it. */
  reclaim(): void {
    const { grants, holds } = this.#pass;
    const room = findRoom(this.#search, {
      count: grants.allowedCount(this.#waiting, this.#waiting.count),
      withheld: holds.none,
      offers: this.#offers,
      isUnusedTaken: true,
      victims: this.#victimSearch(),
    });
    const isGranted = this.#grant(room.freed, { until: null, backfillOf: null });
    this.#end(isGranted, this.#isUnfinished());
  }

  /** Grants room, but places no hold. */
  retry(): boolean {
    const isGranted = this.#grantRoom(
      this.#pass.grants.allowedCount(this.#waiting, this.#waiting.count),
      NO_ORDINARY,
    );
    this.#pass.searchWork += this.#search.work;
    return isGranted;
  }

  /** Grants held resources, on the condition that the tasks are preempted when a holder can start. */
  backfill(): void {
    const { grants, holds } = this.#pass;
    const count = grants.allowedCount(this.#waiting, this.#waiting.count);
    const room = findRoom(this.#search, { count, withheld: holds.none, offers: this.#offers, victims: null });
    this.#grant(this.#select(room, []), { until: null, backfillOf: holds.youngestId });
    this.#pass.searchWork += this.#search.work;
  }

  #dueCount(): number {
    return this.#pass.holds.order.countOf(this.#waiting);
  }

  #grantUnused(wanted: number): boolean {
    if (wanted <= 0 || this.#pass.shares.ledger.lacksRoom(this.#waiting.demand)) return false;
    const { grants, holds } = this.#pass;
    const { withheld, until } = holds.accessOf(this.#waiting);
    const count = grants.allowedCount(this.#waiting, wanted);
    const room = findRoom(this.#search, { count, withheld, offers: this.#offers, victims: null });
    return this.#grant(this.#select(room, []), { until, backfillOf: null });
  }

  /**
   * A gang, a holder, a move at a limit and a run in a contested queue need a grant. So does a demand that may preempt, once
   * it has waited too long for an offer.
   */
  #leaveToOffers(count: number): Ordinary {
    const usesOffers =
      this.#waiting.demand.gang === undefined &&
      !this.#isHolder &&
      !this.#search.claimant.needsCredit &&
      !this.#pass.holds.order.ranks(this.#waiting);
    this.#search.restrict(this.#pass.holds.all);
    const tasks = usesOffers ? this.#search.placeInUnused(count) : [];
    const unservedMs = this.#unservedMs(tasks.length > 0) - this.#pass.graceMs;
    const isOverdue = this.#isEntitled && (!this.#pass.isPaced || unservedMs >= ORDINARY_OFFER_WAIT_MS);
    if (usesOffers && !isOverdue)
      return { tasks, isExhaustive: true, isPromising: tasks.length > 0 && unservedMs < UNSERVED_MS_MAX };
    this.#search.undo(tasks);
    return NO_ORDINARY;
  }

  /** Returns for how long ordinary offers have failed to launch a task that fits. */
  #unservedMs(fits: boolean): number {
    const { progress, demand } = this.#waiting;
    const { now } = this.#pass;
    // A replica that launches for another demand is progress too.
    const count = this.#waiting.count - (demand.replicas?.agentIds.length ?? 0);
    const isUnchanged =
      progress.fits !== null &&
      progress.fits.waiting <= count &&
      !hasLaunchedWithin(demand, PROGRESS_MS, now);
    progress.fits = fits
      ? { since: (isUnchanged ? progress.fits?.since : null) ?? now, waiting: count }
      : null;
    return now - (progress.fits?.since ?? now);
  }

  #grantRoom(count: number, ordinary: Ordinary): boolean {
    const { holds } = this.#pass;
    const { withheld, until } = holds.accessOf(this.#waiting);
    const room = findRoom(this.#search, {
      count: count - ordinary.tasks.length,
      withheld,
      offers: this.#offers,
      isUnusedTaken: ordinary.isExhaustive && withheld === holds.all,
      victims: this.#victimSearch(),
    });
    return this.#grant(this.#select(room, ordinary.tasks), { until, backfillOf: null });
  }

  /** A holder evicts backfill and tasks past their time limit even without `--preemption`. */
  #victimSearch(): RoomRequest["victims"] {
    const { mayPreempt, progress } = asSearched(this.#waiting);
    if (!(mayPreempt || this.#isHolder) || this.#search.claimant.demand.resources.length === 0) return null;
    return { from: progress.next, workMax: this.#pass.isPaced ? PASS_WORK_MAX : Number.POSITIVE_INFINITY };
  }

  /**
   * Returns the placements to grant, and takes back the others. Recent offers are rescinded only where tasks are killed
   * anyway. Resources that victims free are granted at once, or the victims' framework could take them back.
   */
  #select({ free, offered, freed }: Room, ordinary: readonly Chosen[]): readonly Chosen[] {
    const isVacated = ({ agentId }: Chosen) => this.#pass.grants.hasVictimsOn(agentId);
    const isGang = this.#waiting.demand.gang !== undefined;
    const takesAll = freed.length > 0 || (isGang && offered.some(isVacated));
    const isTaken = (each: Chosen) => takesAll || isVacated(each);
    const isPartOfGang = isGang && !offered.every(isTaken);
    const taken = [
      // Replicas would otherwise all take the room that the first victim leaves.
      ...(this.#isEntitled || this.#waiting.demand.replicas ? ordinary.filter(isTaken) : []),
      ...(isPartOfGang ? [] : free),
      ...offered.filter(isTaken),
    ];
    const kept = new Set(taken);
    this.#search.undo([...ordinary, ...free, ...offered].filter((each) => !kept.has(each)));
    return [...taken, ...freed];
  }

  #grant(chosen: readonly Chosen[], terms: Pick<Grant, "until" | "backfillOf">): boolean {
    const { grants, holds } = this.#pass;
    if (chosen.length === 0) return false;
    const heldFor = this.#kept.length > 0 && { heldFor: this.#waiting.demand.name };
    const started = grants.add(this.#waiting, chosen, { ...terms, ...heldFor });
    pushAll(this.#granted, started);
    holds.onStarted(this.#waiting, started);
    return true;
  }

  #isUnfinished(): boolean {
    return this.#started !== undefined && (this.#started.next > 0 || this.#started.placement.isBehind);
  }

  #end(isGranted: boolean, isUnfinished: boolean): void {
    const { work = 0, next = 0 } = this.#started ?? {};
    this.#pass.searchWork += work;
    endTurn(this.#pass, this.#waiting, this.#start, { isGranted, isUnfinished, work, next });
  }
}

/** Gives the demand a turn, unless it is known that its search would find nothing. It may then still get a hold. */
export function serve(pass: Pass, waiting: Due): "served" | "blocked" {
  const { holds, misses, shares } = pass;
  const work =
    shares.ledger.restarts.of(waiting).length > 0
      ? undefined
      : misses.workFor(
          asSearched(waiting),
          holds.accessOf(waiting).withheld,
          holds.of(waiting) !== undefined,
        );
  if (work === undefined) return Turn.take(pass, waiting, (turn) => turn.serve());
  const start = startTurn(pass, waiting);
  waiting.progress.fits = null;
  renewHold(pass, waiting);
  // Equal pauses bring both demands into one pass again.
  endTurn(pass, waiting, start, { isGranted: false, isUnfinished: false, work, next: 0 });
  return "blocked";
}

function renewHold({ holds, review, now }: Pass, waiting: Due): void {
  const { demand, progress, needsSearch } = waiting;
  const isCurrent = !needsSearch && holds.of(waiting) !== undefined;
  progress.plan.changed = isCurrent ? review?.freed.slice(progress.freedSeen) : undefined;
  progress.freedSeen = review?.freed.length ?? 0;
  if (!hasLaunchedWithin(demand, PROGRESS_MS, now)) holds.renew(waiting, progress.plan);
}

function startTurn({ holds }: Pass, { progress }: Due): Start {
  if (progress.startedIn === null) progress.plan.seen = 0;
  return { holdsWork: holds.work, planned: progress.plan.seen ?? 0 };
}

/**
 * A search ends once it has seen all agents, both for victims and for the demand's hold. If it has found nothing, it pauses in
 * proportion to its cost.
 */
function endTurn({ now, round, holds, shares }: Pass, waiting: Due, start: Start, result: Result): void {
  const { progress, needsSearch } = waiting;
  const { isGranted, isUnfinished, work, next } = result;
  progress.searchedAt = now;
  progress.dueAt = isGranted || isUnfinished ? now : nextSearchAt(now, work + holds.work - start.holdsWork);
  progress.next = isGranted ? 0 : next;
  progress.startedIn ??= round;
  const { seen = 0 } = progress.plan;
  const isPlanning = start.planned < seen && seen < shares.ledger.state.allocator.agents.size;
  // While launches go on, each turn restarts the wait for ordinary offers.
  if (isUnfinished || isPlanning || progress.fits?.since === now) return;
  if (needsSearch) {
    const { demand, mayPreempt, avoided } = waiting;
    progress.missed = isGranted
      ? null
      : { round: progress.startedIn, waiting: { demand, mayPreempt, avoided } };
  }
  progress.settledIn = progress.startedIn;
  progress.startedIn = null;
}

/** Other demand recovers from an unused grant through ordinary offers, but a gang starts only from a grant. */
export function retryGang(pass: Pass, waiting: Due): boolean {
  if (waiting.demand.gang === undefined || pass.holds.of(waiting) !== undefined || pass.grants.isFull)
    return false;
  const avoided = waiting.avoided.filter((each) => pass.now < gangRetryAt(each));
  if (avoided.length === waiting.avoided.length) return false;
  return Turn.take(pass, { ...waiting, avoided, mayPreempt: false }, (turn) => turn.retry());
}

/**
 * Whether all tasks fit beside the demand's restart holds, as in most rolling updates. Grants would then only add offers
 * that the framework declines. The demand stays due, and gets them if ordinary offers launch nothing for a while.
 */
export function launchesFromOffers(pass: Pass, waiting: Due): boolean {
  const { framework, demand, count } = waiting;
  if (
    !pass.isPaced ||
    isRun(demand) ||
    pass.now - stalledAt(demand, pass.now) >= ORDINARY_OFFER_WAIT_MS + pass.graceMs
  )
    return false;
  const whole = { ...demand, resources: multiply(demand.resources, count) };
  if (new Claimant(pass.shares, framework, whole, { withheld: pass.holds.all }).debts.length > 0)
    return false;
  const search = searchFor(pass, waiting);
  search.restrict(pass.holds.all, pass.recentOffersFor(null));
  const fits = fittingTasks(search, count) >= count;
  pass.searchWork += search.work;
  return fits;
}

function asSearched(waiting: Due): Due {
  return waiting.needsSearch ? waiting : { ...waiting, mayPreempt: false };
}

function searchFor({ shares, holds, cache, now }: Pass, waiting: Due): Search {
  const { framework, demand, heldOn, mayPreempt, credit, reclaims } = asSearched(waiting);
  const options = {
    cache,
    heldOn,
    mayPreempt,
    credit,
    hold: holds.of(waiting),
    avoided: waiting.avoided,
    now,
  };
  if (reclaims === undefined) return new Search(shares, framework, demand, options);
  const shortfall = () => shortfallOf(shares, reclaims);
  return new Search(shares, framework, { ...demand, resources: shortfall() }, { ...options, shortfall });
}

/** Disk does not count, because a demand's may be for a new volume. */
function coveredCount({ demand, count }: Waiting, kept: readonly Kept[]): number {
  const total = sum(kept.map(({ resources }) => resources));
  const counts = demand.resources.flatMap(({ name, value }) =>
    value.kind === "scalar" && name !== "disk" ? Math.floor(scalarOf(total, name) / value.millis) : [],
  );
  return minOf([count, kept.length, ...counts]);
}
