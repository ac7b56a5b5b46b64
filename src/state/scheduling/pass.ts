// One pass over the waiting work in the order of the queue. It starts a bounded number of preemptions, with or without
// victims, and places holds for the demand that stays blocked.

import { availableOn, contains, type Resources, sum } from "../../allocator/index.ts";
import { type AgentId, asMillis, type FrameworkId, type Millis, type OfferId } from "../../kernel/ids.ts";
import { groupBy, pushAll } from "../../kernel/lists.ts";
import type { Context } from "../commands.ts";
import { accepted, type Decision } from "../decide/decision.ts";
import type { Event } from "../events.ts";
import { QUEUE_SINCE } from "../format.ts";
import { after } from "../lookups.ts";
import type { ClusterState } from "../model.ts";
import { isSameClient } from "../namespaces/shared-maxima.ts";
import { demandKey, wholeOf } from "./demand/demands.ts";
import { hasLaunchedWithin } from "./demand/waits.ts";
import { offerIdAt, ordinaryOffersOn, rescindEvents } from "./grants/offers.ts";
import { Holds, staleHolds } from "./holds/holds.ts";
import {
  AGENTS_PER_WORK,
  FIRST_REQUEST_WAIT_MS,
  ORDINARY_OFFER_WAIT_MS,
  PASS_WORK_MAX,
  PREEMPTIONS_MAX,
  PREEMPTIONS_PER_CLIENT_MAX,
  PREEMPTIONS_PER_PASS_MAX,
  PROGRESS_MS,
  UNSERVED_MS_MAX,
  VICTIM_STOP_TIMEOUT_MS,
  VICTIMS_PER_PASS_MAX,
} from "./limits.ts";
import type { Preemption } from "./model.ts";
import type { Grant } from "./queue-model.ts";
import { nextSearchAt, type SearchProgress, SearchSchedule } from "./schedule.ts";
import { Ledger } from "./shares/ledger.ts";
import { isOffered } from "./shares/lending.ts";
import { inQueueOrder } from "./shares/order.ts";
import { Shares } from "./shares/shares.ts";
import { shortfallOf, type Waiting, waitingDemands, waitingGuarantees } from "./shares/waiting.ts";
import { toVictims } from "./victims/candidates.ts";
import { findRoom, isRecentOffer, type Room, recentOffers } from "./victims/room.ts";
import { type Chosen, Search } from "./victims/search.ts";
import { taskCount } from "./victims/victims.ts";

/** A cheap check that returns false if `advance-preemptions` and `preempt` would produce no events. */
export function hasPreemptionWork(state: ClusterState): boolean {
  const { active, holds, statements } = state.preemption;
  if (active.size > 0 || holds.size > 0) return true;
  if (!state.policy.preemption && state.format < QUEUE_SINCE) return false;
  for (const { demands } of statements.values()) if (demands.length > 0) return true;
  // At the end of time, no backoff hides a guarantee.
  return waitingGuarantees(state, asMillis(Number.MAX_SAFE_INTEGER)).next().done !== true;
}

type PassContext = Pick<Context, "now" | "wall" | "searches">;

export function decidePreempt(state: ClusterState, context: PassContext): Decision {
  const { now } = context;
  if (!state.policy.preemption && state.format < QUEUE_SINCE) return accepted([]);
  const schedule = context.searches ?? new SearchSchedule();
  const reclaimAt = context.searches === undefined ? now : now + FIRST_REQUEST_WAIT_MS;
  schedule.startPass();
  const demands = [...waitingDemands(state, now)];
  const all = [...demands, ...waitingGuarantees(state, now)].map((waiting) => ({
    ...waiting,
    progress: schedule.progressOf(waiting.key, waiting.reclaims === undefined ? now : reclaimAt),
  }));
  // A turn has ended, so the next demand gets its hold at once.
  const hasTurned = staleHolds(state, demands, now).length > 0;
  const due = all.filter(
    ({ progress, reclaims }) => progress.dueAt <= now || (hasTurned && reclaims === undefined),
  );
  if (due.length === 0) schedule.isBehind = false;
  if (due.length === 0 && !hasTurned) return accepted([]);
  const pass = new Pass(state, context, schedule, all.slice(0, demands.length));
  pass.run(due);
  return accepted(pass.events());
}

export function hasDisconnectedAgents({ absentAgents, agents }: ClusterState): boolean {
  return [...absentAgents.keys()].some((id) => agents.get(id)?.connection.kind === "disconnected");
}

interface Due extends Waiting {
  readonly progress: SearchProgress;
}

class Pass {
  readonly #state: ClusterState;
  readonly #now: Millis;
  readonly #schedule: SearchSchedule;
  /** False without a schedule: the pass then searches all agents, and does not wait for ordinary offers. */
  readonly #isPaced: boolean;
  readonly #shares: Shares;
  readonly #holds: Holds;
  readonly #recentOffers: ReadonlyMap<AgentId, Resources>;
  readonly #started: Preemption[] = [];
  /** The agents on which preemptions have victims. */
  readonly #vacated = new Set<AgentId>();
  #notices = 0;
  #victims = 0;
  #work = 0;

  constructor(
    state: ClusterState,
    context: PassContext,
    schedule: SearchSchedule,
    demands: readonly Waiting[],
  ) {
    this.#state = state;
    this.#now = context.now;
    this.#schedule = schedule;
    this.#isPaced = context.searches !== undefined;
    this.#shares = new Shares(new Ledger(state));
    this.#holds = new Holds(this.#shares, context, schedule.constraints, demands);
    this.#recentOffers =
      this.#isPaced && state.format >= QUEUE_SINCE ? recentOffers(state, this.#now) : new Map();
    for (const preemption of state.preemption.active.values()) this.#noteVictims(preemption);
  }

  /** Backfill that may be preempted comes last, and the smallest first, which puts the least work at risk. */
  run(due: readonly Due[]): void {
    const ordered = [...inQueueOrder(this.#shares, due, (each) => this.#holds.of(each)?.id)];
    if (this.#schedule.isBehind) ordered.sort((a, b) => a.progress.searchedAt - b.progress.searchedAt);
    const blocked: Due[] = [];
    this.#schedule.isBehind = false;
    for (const waiting of ordered) {
      this.#schedule.isBehind = this.#isFull;
      if (this.#isFull) break;
      if (this.#serve(waiting) === "blocked" && waiting.demand.backfill === true) blocked.push(waiting);
    }
    const { ledger } = this.#shares;
    const sizeOf = ({ demand }: Due) => ledger.sizeOf(wholeOf(demand).resources);
    for (const waiting of blocked.sort((a, b) => sizeOf(a) - sizeOf(b))) this.#backfill(waiting);
    this.#schedule.work += this.#work + this.#holds.work;
  }

  get #isFull(): boolean {
    const isOutOfWork = this.#isPaced && this.#work + this.#holds.work >= PASS_WORK_MAX;
    return (
      isOutOfWork || this.#started.length >= PREEMPTIONS_PER_PASS_MAX || this.#victims >= VICTIMS_PER_PASS_MAX
    );
  }

  #serve(waiting: Due): "served" | "blocked" {
    const { demand, progress, reclaims } = waiting;
    const hold = this.#holds.of(waiting);
    const count = this.#countOf(waiting, hold === undefined ? waiting.count : 1);
    const workBefore = this.#holds.work;
    const search = this.#search(waiting);
    const isEntitled = waiting.mayPreempt && search.claimant.isEntitled;
    const usesOffers = demand.gang === undefined && hold === undefined && reclaims === undefined;
    search.restrict(reclaims === undefined ? this.#holds.all : this.#holds.none);
    const fitting = usesOffers ? search.placeInUnused(count) : [];
    const unservedMs = this.#unservedMs(waiting, fitting.length > 0);
    const isOverdue = isEntitled && (!this.#isPaced || unservedMs >= ORDINARY_OFFER_WAIT_MS);
    if (isOverdue) search.undo(fitting);
    const ordinary = isOverdue ? [] : fitting;
    const { withheld, until } =
      reclaims === undefined ? this.#holds.accessOf(waiting) : { withheld: this.#holds.none, until: null };
    const mayKill = (waiting.mayPreempt || hold !== undefined) && search.claimant.demand.resources.length > 0;
    const room = findRoom(search, {
      count: count - ordinary.length,
      withheld,
      offers: this.#recentOffers,
      isUnusedTaken: reclaims !== undefined || (usesOffers && !isOverdue && withheld === this.#holds.all),
      victims: mayKill
        ? { from: progress.next, workMax: this.#isPaced ? PASS_WORK_MAX : Number.POSITIVE_INFINITY }
        : null,
    });
    const started = this.#select(search, room, ordinary, isEntitled);
    this.#start(waiting, started, { until, backfillOf: null });
    const continues = started.length > 0 || search.next > 0 || search.placement.isBehind;
    const isBlocked =
      count > 0 && started.length === 0 && (ordinary.length === 0 || unservedMs >= UNSERVED_MS_MAX);
    if (isBlocked && reclaims === undefined && !hasLaunchedWithin(demand, PROGRESS_MS, this.#now))
      this.#holds.renew(waiting, progress.plan);
    this.#work += search.work;
    progress.searchedAt = this.#now;
    progress.dueAt = continues
      ? this.#now
      : nextSearchAt(this.#now, search.work + this.#holds.work - workBefore);
    progress.next = started.length > 0 ? 0 : search.next;
    return isBlocked ? "blocked" : "served";
  }

  /**
   * Returns the placements to hold, and takes back the others. Recent offers are rescinded only where tasks are killed
   * anyway. Resources that victims free are held at once, or the victims' framework could take them back.
   */
  #select(
    search: Search,
    { free, offered, freed }: Room,
    ordinary: readonly Chosen[],
    isEntitled: boolean,
  ): readonly Chosen[] {
    const isUrgent =
      freed.length > 0 || [...ordinary, ...offered].some(({ agentId }) => this.#vacated.has(agentId));
    const isIncomplete = search.claimant.demand.gang !== undefined && offered.length > 0 && !isUrgent;
    const takesOrdinary = isUrgent && isEntitled;
    search.undo([
      ...(takesOrdinary ? [] : ordinary),
      ...(isIncomplete ? free : []),
      ...(isUrgent ? [] : offered),
    ]);
    return [
      ...(takesOrdinary ? ordinary : []),
      ...(isIncomplete ? [] : free),
      ...(isUrgent ? offered : []),
      ...freed,
    ];
  }

  #backfill(waiting: Due): void {
    if (this.#holds.all.holds.length === 0 || this.#started.length >= PREEMPTIONS_PER_PASS_MAX) return;
    const search = this.#search(waiting);
    const count = this.#countOf(waiting, waiting.count);
    const room = findRoom(search, {
      count,
      withheld: this.#holds.none,
      offers: this.#recentOffers,
      victims: null,
    });
    this.#start(waiting, this.#select(search, room, [], false), {
      until: null,
      backfillOf: this.#holds.youngestId,
    });
    this.#work += search.work;
  }

  /** Other frameworks must not launch into the held resources, so their offers are rescinded first. */
  events(): readonly Event[] {
    const state = this.#state;
    const offerIds: OfferId[] = [];
    const all = groupBy([...state.preemption.active.values(), ...this.#started], ({ agentId }) => agentId);
    for (const [agentId, own] of groupBy(this.#started, (each) => each.agentId)) {
      const preemptions = all.get(agentId) ?? [];
      const held = sum(preemptions.filter((each) => !isOffered(state, each)).map((each) => each.held));
      const isFree = contains(availableOn(state.allocator, agentId), held);
      const sparesRecent =
        this.#recentOffers.has(agentId) && own.every(({ grant }) => grant?.hasVictims === false);
      const offers = ordinaryOffersOn(state, agentId, preemptions).filter(
        (offer) => offer.optimistic || !(isFree || (sparesRecent && isRecentOffer(offer, this.#now))),
      );
      pushAll(
        offerIds,
        offers.map(({ id }) => id),
      );
    }
    const started = this.#started.map((preemption) => ({ kind: "PreemptionStarted", preemption }) as const);
    return [...rescindEvents(state, offerIds), ...started, ...this.#holds.events];
  }

  #search(waiting: Waiting): Search {
    const { framework, demand, heldOn, mayPreempt, reclaims } = waiting;
    const hold = this.#holds.of(waiting);
    const options = { cache: this.#schedule.constraints, heldOn, mayPreempt, hold, now: this.#now };
    if (reclaims === undefined) return new Search(this.#shares, framework, demand, options);
    const shortfall = () => shortfallOf(this.#shares, reclaims);
    return new Search(
      this.#shares,
      framework,
      { ...demand, resources: shortfall() },
      { ...options, shortfall },
    );
  }

  /** Returns how many of the wanted tasks the limits allow. A gang may exceed the limit per pass. */
  #countOf({ framework, demand }: Waiting, wanted: number): number {
    const all = [...this.#state.preemption.active.values(), ...this.#started];
    this.#work += 1 + all.length / AGENTS_PER_WORK;
    const own = all.filter((each) =>
      isSameClient(this.#state, each, { frameworkId: framework.id, role: demand.role }),
    );
    const capacity = Math.min(PREEMPTIONS_MAX - all.length, PREEMPTIONS_PER_CLIENT_MAX - own.length);
    if (demand.gang !== undefined) return demand.count <= capacity ? demand.count : 0;
    return Math.max(0, Math.min(wanted, capacity, PREEMPTIONS_PER_PASS_MAX - this.#started.length));
  }

  /** Returns for how long ordinary offers have failed to launch a task that fits. */
  #unservedMs({ progress, count, demand }: Due, fits: boolean): number {
    const isUnchanged =
      progress.fits !== null &&
      progress.fits.waiting <= count &&
      !hasLaunchedWithin(demand, PROGRESS_MS, this.#now);
    progress.fits = fits
      ? { since: (isUnchanged ? progress.fits?.since : null) ?? this.#now, waiting: count }
      : null;
    return this.#now - (progress.fits?.since ?? this.#now);
  }

  #noteVictims({ agentId, victims }: Pick<Preemption, "agentId" | "victims">): void {
    for (const victim of victims) this.#vacated.add(victim.agentId ?? agentId);
  }

  #start(waiting: Waiting, all: readonly Chosen[], terms: Pick<Grant, "until" | "backfillOf">): void {
    if (all.length === 0) return;
    const { id: demandId = null, gang, timeLimitMs } = waiting.demand;
    const grant: Grant = {
      demandId,
      isGang: gang !== undefined,
      hasVictims: all.some(({ agentId, victims }) => victims.length > 0 || this.#vacated.has(agentId)),
      endsBy: timeLimitMs === undefined ? null : after(this.#now, timeLimitMs),
      ...terms,
    };
    const first = this.#started.length;
    const shared = {
      ...(this.#state.format >= QUEUE_SINCE && { grant }),
      ...(gang !== undefined && { gang: this.#state.eventCount + first }),
    };
    const givesNotice = ({ victims }: Chosen) => victims.some(({ reason }) => reason !== null);
    const isGangNotice = gang !== undefined && all.some(givesNotice);
    for (const chosen of all) {
      const preemption = {
        ...this.#toPreemption(waiting, chosen, isGangNotice || givesNotice(chosen)),
        ...shared,
      };
      this.#started.push(preemption);
      this.#noteVictims(preemption);
      this.#victims += taskCount(chosen);
    }
    this.#holds.onStarted(waiting, this.#started.slice(first));
  }

  #toPreemption({ framework, demand, reclaims }: Waiting, chosen: Chosen, isNotice: boolean): Preemption {
    const state = this.#state;
    const notified = new Set<FrameworkId>();
    for (const { frameworkId, reason } of chosen.victims) if (reason !== null) notified.add(frameworkId);
    return {
      id: state.eventCount + this.#started.length,
      frameworkId: framework.id,
      role: demand.role,
      name: demand.name,
      demandKey: reclaims === undefined ? demandKey(demand) : null,
      agentId: chosen.agentId,
      held: chosen.held,
      victims: toVictims(chosen.victims, chosen.agentId),
      freesQuota: chosen.freesQuota,
      notices: [...notified].map((frameworkId) => ({
        frameworkId,
        offerId: offerIdAt(state, this.#notices++),
        isAccepted: false,
      })),
      phase: isNotice ? "notice" : "stopping",
      deadline: after(this.#now, isNotice ? state.policy.preemptionNoticeMs : VICTIM_STOP_TIMEOUT_MS),
      offer: null,
      outcome: null,
    };
  }
}
