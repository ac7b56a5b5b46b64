// The grants that one pass makes. The log records a grant as one preemption for each task, with or without victims.
import { availableOn, contains, sum } from "../../../allocator/index.ts";
import type { AgentId, FrameworkId, Millis, OfferId } from "../../../kernel/ids.ts";
import { pushAll } from "../../../kernel/lists.ts";
import type { Event } from "../../events.ts";
import { after } from "../../lookups.ts";
import type { ClusterState, Offer } from "../../model.ts";
import { isSameClient } from "../../namespaces/shared-maxima.ts";
import { demandKey } from "../demand/demands.ts";
import {
  AGENTS_PER_WORK,
  PREEMPTIONS_MAX,
  PREEMPTIONS_PER_CLIENT_MAX,
  PREEMPTIONS_PER_PASS_MAX,
  VICTIM_STOP_TIMEOUT_MS,
  VICTIMS_PER_PASS_MAX,
} from "../limits.ts";
import type { Preemption } from "../model.ts";
import type { Grant } from "../queue-model.ts";
import { isOffered, patientGranteeOf } from "../shares/lending.ts";
import type { Waiting } from "../shares/waiting.ts";
import { toVictims } from "../victims/candidates.ts";
import { isRecentOffer } from "../victims/room.ts";
import type { Chosen } from "../victims/search.ts";
import { taskCount } from "../victims/victims.ts";
import { offerIdAt, ordinaryOffersOn, rescindEvents } from "./offers.ts";

export class Grants {
  work = 0;
  readonly #state: ClusterState;
  readonly #now: Millis;
  readonly #started: Preemption[] = [];
  /** The agents on which preemptions have victims. */
  readonly #vacated = new Set<AgentId>();
  #notices = 0;
  #victims = 0;

  constructor(state: ClusterState, now: Millis) {
    this.#state = state;
    this.#now = now;
    for (const preemption of state.preemption.active.values()) this.#noteVictims(preemption);
  }

  get isFull(): boolean {
    return this.#started.length >= PREEMPTIONS_PER_PASS_MAX || this.#victims >= VICTIMS_PER_PASS_MAX;
  }

  hasVictimsOn(agentId: AgentId): boolean {
    return this.#vacated.has(agentId);
  }

  /** Returns how many of the wanted tasks the limits allow. A gang may exceed the limit per pass. */
  allowedCount({ framework, demand }: Waiting, wanted: number): number {
    const all = [...this.#state.preemption.active.values(), ...this.#started];
    this.work += 1 + all.length / AGENTS_PER_WORK;
    const own = all.filter((each) =>
      isSameClient(this.#state, each, { frameworkId: framework.id, role: demand.role }),
    );
    const capacity = Math.min(PREEMPTIONS_MAX - all.length, PREEMPTIONS_PER_CLIENT_MAX - own.length);
    if (demand.gang !== undefined) return demand.count <= capacity ? demand.count : 0;
    return Math.max(0, Math.min(wanted, capacity, PREEMPTIONS_PER_PASS_MAX - this.#started.length));
  }

  add(
    waiting: Waiting,
    all: readonly Chosen[],
    terms: Pick<Grant, "until" | "backfillOf" | "heldFor">,
  ): readonly Preemption[] {
    const { id: demandId = null, gang, timeLimitMs } = waiting.demand;
    const grant: Grant = {
      demandId,
      isGang: gang !== undefined,
      hasVictims: all.some(
        ({ agentId, victims }) => victims.length > 0 || (gang && this.#vacated.has(agentId)),
      ),
      endsBy: timeLimitMs === undefined ? null : after(this.#now, timeLimitMs),
      ...terms,
    };
    const first = this.#started.length;
    // The victims of other work concern only the tasks on their agents.
    const onVacated = { ...grant, hasVictims: true };
    const givesNotice = ({ victims }: Chosen) => victims.some(({ reason }) => reason !== null);
    const isGangNotice = gang !== undefined && all.some(givesNotice);
    for (const chosen of all) {
      const preemption = {
        ...this.#toPreemption(waiting, chosen, isGangNotice || givesNotice(chosen)),
        grant: this.#vacated.has(chosen.agentId) ? onVacated : grant,
        ...(gang !== undefined && { gang: this.#state.eventCount + first }),
      };
      this.#started.push(preemption);
      this.#noteVictims(preemption);
      this.#victims += taskCount(chosen);
    }
    return this.#started.slice(first);
  }

  /** Other frameworks must not launch into the held resources, so their offers are rescinded first. */
  events(sparesRecent: boolean, graceMs = 0): readonly Event[] {
    const state = this.#state;
    const offerIds: OfferId[] = [];
    const all = Map.groupBy(
      [...state.preemption.active.values(), ...this.#started],
      ({ agentId }) => agentId,
    );
    for (const [agentId, own] of Map.groupBy(this.#started, (each) => each.agentId)) {
      const preemptions = all.get(agentId) ?? [];
      const held = sum(preemptions.filter((each) => !isOffered(state, each)).map((each) => each.held));
      const isFree = contains(availableOn(state.allocator, agentId), held);
      const isSpared = (offer: Offer) =>
        sparesRecent &&
        own.every(
          (each) =>
            each.grant?.hasVictims === false &&
            isRecentOffer(offer, this.#now - graceMs, patientGranteeOf(each)),
        );
      const offers = ordinaryOffersOn(state, agentId, preemptions).filter(
        (offer) => offer.optimistic || !(isFree || isSpared(offer)),
      );
      pushAll(
        offerIds,
        offers.map(({ id }) => id),
      );
    }
    const started = this.#started.map((preemption) => ({ kind: "PreemptionStarted", preemption }) as const);
    return [...rescindEvents(state, offerIds), ...started];
  }

  #noteVictims({ agentId, victims }: Pick<Preemption, "agentId" | "victims">): void {
    for (const victim of victims) this.#vacated.add(victim.agentId ?? agentId);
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
