// One pass over the waiting work, which starts a bounded number of preemptions.

import { availableOn, contains, sum } from "../../allocator/index.ts";
import { asMillis, type FrameworkId, type Millis, type OfferId } from "../../kernel/ids.ts";
import { groupBy, pushAll } from "../../kernel/lists.ts";
import type { Context } from "../commands.ts";
import { accepted, type Decision } from "../decide/decision.ts";
import type { Event } from "../events.ts";
import { after } from "../lookups.ts";
import type { ClusterState } from "../model.ts";
import { isSameClient } from "../namespaces/shared-maxima.ts";
import { toVictim } from "./candidates.ts";
import { demandKey } from "./demands.ts";
import { Ledger } from "./ledger.ts";
import { isOffered } from "./lending.ts";
import {
  AGENTS_PER_WORK,
  FIRST_REQUEST_WAIT_MS,
  ORDINARY_OFFER_WAIT_MS,
  PASS_WORK_MAX,
  PREEMPTIONS_MAX,
  PREEMPTIONS_PER_CLIENT_MAX,
  PREEMPTIONS_PER_PASS_MAX,
  VICTIM_STOP_TIMEOUT_MS,
  VICTIMS_PER_PASS_MAX,
} from "./limits.ts";
import type { Preemption } from "./model.ts";
import { offerIdAt, ordinaryOffersOn, rescindEvents } from "./offers.ts";
import { type SearchProgress, SearchSchedule, searchPauseMs } from "./schedule.ts";
import { type Chosen, Search } from "./search.ts";
import { Shares } from "./shares.ts";
import { taskCount } from "./victims.ts";
import { shortfallOf, type Waiting, waitingDemands, waitingGuarantees } from "./waiting.ts";

/** A cheap check that returns false if `advance-preemptions` and `preempt` would produce no events. */
export function hasPreemptionWork(state: ClusterState): boolean {
  if (state.preemption.active.size > 0) return true;
  if (!state.policy.preemption) return false;
  for (const { demands } of state.preemption.statements.values()) if (demands.length > 0) return true;
  // At the end of time, no backoff hides a guarantee.
  return waitingGuarantees(state, asMillis(Number.MAX_SAFE_INTEGER)).next().done !== true;
}

export function decidePreempt(state: ClusterState, context: Context): Decision {
  const { now } = context;
  if (!state.policy.preemption) return accepted([]);
  const schedule = context.searches ?? new SearchSchedule();
  const reclaimAt = context.searches === undefined ? now : now + FIRST_REQUEST_WAIT_MS;
  schedule.startPass();
  const due = [...waitingDemands(state, now), ...waitingGuarantees(state, now)]
    .map((waiting) => ({
      waiting,
      progress: schedule.progressOf(waiting.key, waiting.reclaims === undefined ? now : reclaimAt),
    }))
    .filter(({ progress }) => progress.dueAt <= now)
    .sort(
      (a, b) =>
        a.progress.searchedAt - b.progress.searchedAt ||
        b.waiting.demand.priority - a.waiting.demand.priority,
    );
  if (due.length === 0) return accepted([]);
  const pass = new Pass(state, context, schedule);
  for (const { waiting, progress } of due) if (!pass.isFull) pass.serve(waiting, progress);
  return accepted(pass.events());
}

export function hasDisconnectedAgents({ absentAgents, agents }: ClusterState): boolean {
  return [...absentAgents.keys()].some((id) => agents.get(id)?.connection.kind === "disconnected");
}

class Pass {
  readonly #state: ClusterState;
  readonly #now: Millis;
  readonly #schedule: SearchSchedule;
  /** False without a schedule: the pass then searches all agents, and does not wait for ordinary offers. */
  readonly #isPaced: boolean;
  readonly #shares: Shares;
  readonly #started: Preemption[] = [];
  #notices = 0;
  #victims = 0;
  #work = 0;

  constructor(state: ClusterState, { now, searches }: Context, schedule: SearchSchedule) {
    this.#state = state;
    this.#now = now;
    this.#schedule = schedule;
    this.#isPaced = searches !== undefined;
    this.#shares = new Shares(new Ledger(state));
  }

  get isFull(): boolean {
    const isOutOfWork = this.#isPaced && this.#work >= PASS_WORK_MAX;
    return isOutOfWork || this.#capacity() <= 0 || this.#victims >= VICTIMS_PER_PASS_MAX;
  }

  serve(waiting: Waiting, progress: SearchProgress): void {
    const count = Math.min(waiting.count, this.#capacity(), this.#capacityOf(waiting));
    const search = this.#search(waiting);
    const { isEntitled, demand } = search.claimant;
    const unused = waiting.reclaims === undefined ? search.placeInUnused(count) : [];
    const needsVictims = unused.length < count && demand.resources.length > 0 && !search.placement.isBehind;
    const workMax = this.#isPaced ? PASS_WORK_MAX : Number.POSITIVE_INFINITY;
    const freed = needsVictims ? search.placeWithVictims(count - unused.length, progress.next, workMax) : [];
    const isOverdue = this.#isOverdue(progress, waiting.count, unused.length > 0);
    const isHeld =
      isEntitled && (isOverdue || freed.length > 0 || unused.some((each) => this.#awaitsVictims(each)));
    if (!isHeld) for (const chosen of unused) search.release(chosen);
    const started = [...(isHeld ? unused : []), ...freed];
    for (const chosen of started) this.#start(waiting, chosen);
    this.#work += search.work;
    const continues = started.length > 0 || search.next > 0 || search.placement.isBehind;
    progress.searchedAt = this.#now;
    progress.dueAt = this.#now + (continues ? 0 : searchPauseMs(search.work));
    progress.next = started.length > 0 ? 0 : search.next;
  }

  /** Other frameworks must not launch into the held resources, so their offers are rescinded first. */
  events(): readonly Event[] {
    const state = this.#state;
    const offerIds: OfferId[] = [];
    const all = groupBy([...state.preemption.active.values(), ...this.#started], ({ agentId }) => agentId);
    for (const agentId of new Set(this.#started.map((each) => each.agentId))) {
      const preemptions = all.get(agentId) ?? [];
      const held = sum(preemptions.filter((each) => !isOffered(state, each)).map((each) => each.held));
      const isFree = contains(availableOn(state.allocator, agentId), held);
      const offers = ordinaryOffersOn(state, agentId, preemptions).filter(
        ({ optimistic }) => optimistic || !isFree,
      );
      pushAll(
        offerIds,
        offers.map(({ id }) => id),
      );
    }
    const started = this.#started.map((preemption) => ({ kind: "PreemptionStarted", preemption }) as const);
    return [...rescindEvents(state, offerIds), ...started];
  }

  #search({ framework, demand, heldOn, reclaims }: Waiting): Search {
    const options = { cache: this.#schedule.constraints, heldOn };
    if (reclaims === undefined) return new Search(this.#shares, framework, demand, options);
    const shortfall = () => shortfallOf(this.#shares, reclaims);
    return new Search(
      this.#shares,
      framework,
      { ...demand, resources: shortfall() },
      { ...options, shortfall },
    );
  }

  #capacity(): number {
    const max = Math.min(PREEMPTIONS_PER_PASS_MAX, PREEMPTIONS_MAX - this.#state.preemption.active.size);
    return max - this.#started.length;
  }

  #capacityOf({ framework, demand }: Waiting): number {
    const all = [...this.#state.preemption.active.values(), ...this.#started];
    this.#work += 1 + all.length / AGENTS_PER_WORK;
    const own = all.filter((each) =>
      isSameClient(this.#state, each, { frameworkId: framework.id, role: demand.role }),
    );
    return PREEMPTIONS_PER_CLIENT_MAX - own.length;
  }

  /** Whether ordinary offers have had their time to launch a task that fits. */
  #isOverdue(progress: SearchProgress, waiting: number, fits: boolean): boolean {
    const isUnchanged = progress.fits !== null && progress.fits.waiting <= waiting;
    progress.fits = fits
      ? { since: (isUnchanged ? progress.fits?.since : null) ?? this.#now, waiting }
      : null;
    return !this.#isPaced || this.#now - (progress.fits?.since ?? this.#now) >= ORDINARY_OFFER_WAIT_MS;
  }

  /** Resources that victims free are held at once, or the victims' framework could take them back. */
  #awaitsVictims({ agentId }: Chosen): boolean {
    const all = [...this.#state.preemption.active.values(), ...this.#started];
    return all.some((each) => each.agentId === agentId && each.victims.length > 0);
  }

  #start({ framework, demand, reclaims }: Waiting, chosen: Chosen): void {
    const state = this.#state;
    const notified = new Set<FrameworkId>();
    for (const { frameworkId, reason } of chosen.victims) if (reason !== null) notified.add(frameworkId);
    const waitMs = notified.size > 0 ? state.policy.preemptionNoticeMs : VICTIM_STOP_TIMEOUT_MS;
    this.#victims += taskCount(chosen);
    this.#started.push({
      id: state.eventCount + this.#started.length,
      frameworkId: framework.id,
      role: demand.role,
      name: demand.name,
      demandKey: reclaims === undefined ? demandKey(demand) : null,
      agentId: chosen.agentId,
      held: chosen.held,
      victims: chosen.victims.map(toVictim),
      freesQuota: chosen.freesQuota,
      notices: [...notified].map((frameworkId) => ({
        frameworkId,
        offerId: offerIdAt(state, this.#notices++),
        isAccepted: false,
      })),
      phase: notified.size > 0 ? "notice" : "stopping",
      deadline: after(this.#now, waitMs),
      offer: null,
      outcome: null,
    });
  }
}
