// Offers held resources. These offers bypass the allocator, so filters, suppression and minimums do not apply to them.
import {
  add,
  addSharedOnce,
  availableOn,
  consumedQuota,
  contains,
  exclusiveOf,
  isInRoleSubtree,
  offerable,
  quotaCharges,
  type Resources,
  scalarOf,
  sum,
  without,
} from "../../../allocator/index.ts";
import type { AgentId, Millis, OfferId, RoleName } from "../../../kernel/ids.ts";
import type { Event } from "../../events.ts";
import { after, isConnected } from "../../lookups.ts";
import type { ClusterState, Offer } from "../../model.ts";
import { limitsOf } from "../../namespaces/share.ts";
import { HOLD_OFFER_INTERVAL_MS, HOLD_TIMEOUT_MS } from "../limits.ts";
import type { Demand, Preemption } from "../model.ts";
import { moveCreditOf } from "../restarts/moves.ts";
import { increase } from "../shares/ledger.ts";
import { awaitsResponses, isOffered, patientGranteeOf, responseWaitMsOf } from "../shares/lending.ts";
import { isRecentOffer } from "../victims/room.ts";

/** Returns the id of the offer or inverse offer that follows `index` others of the same decision. */
export function offerIdAt({ clusterId, minted }: ClusterState, index: number): OfferId {
  return `${clusterId}-O${minted.offers + index}` as OfferId;
}

function offersOn(state: ClusterState, agentId: AgentId): readonly Offer[] {
  return [...(state.agents.get(agentId)?.offers.keys() ?? [])].flatMap((id) => state.offers.get(id) ?? []);
}

/** Returns the agent's offers, except those of its preemptions. */
export function ordinaryOffersOn(
  state: ClusterState,
  agentId: AgentId,
  preemptions: readonly Preemption[],
): readonly Offer[] {
  return offersOn(state, agentId).filter(({ id }) => !preemptions.some(({ offer }) => offer?.id === id));
}

/** Returns the agent's free resources plus those of the offers. */
export function unusedOn(
  state: ClusterState,
  agentId: AgentId,
  offers = offersOn(state, agentId),
): Resources {
  const offered = offers
    .filter(({ optimistic }) => optimistic !== true)
    .map(({ resources }) => exclusiveOf(resources));
  return add(availableOn(state.allocator, agentId), sum(offered));
}

export function rescindEvents(state: ClusterState, offerIds: Iterable<OfferId>): readonly Event[] {
  const offers = [...offerIds]
    .flatMap((id) => state.offers.get(id) ?? [])
    .map(({ id, frameworkId }) => ({ frameworkId, offerId: id }));
  return offers.length === 0 ? [] : [{ kind: "OffersRescinded", cause: "preemption", offers }];
}

function unitKey({ gang, agentId, frameworkId, role, grant }: Preemption): number | string {
  return (
    gang ??
    JSON.stringify([
      agentId,
      frameworkId,
      role,
      grant?.demandId,
      grant?.until,
      grant?.backfillOf,
      grant?.heldFor,
    ])
  );
}

/** An offer that can be made now. */
interface Draft {
  readonly agentId: AgentId;
  readonly served: readonly Preemption[];
  readonly held: Resources;
  readonly ports: Resources;
  /** The offers to rescind. */
  readonly ordinary: readonly Offer[];
}

/** Collects the offers of one pass. */
export class HoldOffers {
  readonly #state: ClusterState;
  readonly #now: Millis;
  readonly #graceMs: number;
  readonly #rescinded = new Set<OfferId>();
  readonly #offers: Offer[] = [];
  readonly #advanced: Event[] = [];
  /** The quota that these offers consume, by role and resource name. */
  readonly #charged = new Map<string, number>();
  /** By role. A share is computed from all demand and all lost agents. */
  readonly #limits = new Map<RoleName, ReadonlyMap<string, number>>();

  /** @param graceMs see `SearchSchedule.graceMs` */
  constructor(state: ClusterState, now: Millis, graceMs: number) {
    this.#graceMs = graceMs;
    this.#state = state;
    this.#now = now;
  }

  /**
   * Offers the resources of the preemptions that are due. Those for the same framework, role and terms share an offer, and
   * a gang gets all of its offers at once. An offer includes the agent's unused ports, so the next one on that agent has
   * to wait for the response.
   * @param ready the preemptions whose resources are free
   * @param demands by the id of the preemption
   */
  offer(ready: readonly Preemption[], demands: ReadonlyMap<number, Demand>): void {
    const state = this.#state;
    const due = ready.filter((each) => !isOffered(state, each) && !this.#isRecent(each));
    if (due.length === 0) return;
    const byAgent = Map.groupBy(state.preemption.active.values(), ({ agentId }) => agentId);
    const taken = new Set<AgentId>();
    for (const unit of Map.groupBy(due, unitKey).values()) {
      const [first] = unit;
      const parts = [...Map.groupBy(unit, ({ agentId }) => agentId)];
      const mayNeedPorts = unit.some(({ id }) => demands.get(id)?.dynamicPorts);
      const drafts = parts.flatMap(([agentId, served]) =>
        taken.has(agentId) ? [] : (this.#draft(served, byAgent.get(agentId) ?? [], mayNeedPorts) ?? []),
      );
      for (const [agentId] of parts) taken.add(agentId);
      if (first === undefined || drafts.length < parts.length) continue;
      if (this.#charge(first, sum(drafts.map(({ held }) => held))))
        for (const draft of drafts) this.#make(first, draft);
    }
  }

  #isRecent({ offer }: Preemption): boolean {
    return offer !== null && offer.madeAt + HOLD_OFFER_INTERVAL_MS > this.#now;
  }

  /** @param all the preemptions on the agent */
  #draft(served: readonly Preemption[], all: readonly Preemption[], mayNeedPorts: boolean): Draft | null {
    const state = this.#state;
    const [first] = served;
    const open = all.filter(({ outcome }) => outcome === null);
    if (first === undefined || open.some((each) => isOffered(state, each) && this.#isRecent(each)))
      return null;
    const { frameworkId, role, agentId } = first;
    const takes = state.allocator.frameworks.get(frameworkId)?.takes;
    if (takes === undefined || !isConnected(state.agents.get(agentId))) return null;
    const held = served.map((each) => each.held).reduce(addSharedOnce);
    // The framework may not have stated its ports, so a repeated offer has them in any case.
    const isEnough =
      !mayNeedPorts && first.offer === null && contains(availableOn(state.allocator, agentId), held);
    const ordinary = isEnough ? [] : ordinaryOffersOn(state, agentId, open);
    // After a kill, only an offer in which the framework may be launching this very task is worth the wait.
    const isAwaited = (offer: Offer) =>
      isRecentOffer(offer, this.#now - this.#graceMs, patientGranteeOf(first)) &&
      (first.grant?.hasVictims === false || (offer.frameworkId === frameworkId && offer.role === role));
    if (awaitsResponses(first, this.#now, responseWaitMsOf(state, first)) && ordinary.some(isAwaited))
      return null;
    const unused = unusedOn(state, agentId, ordinary);
    if (!contains(unused, held)) return null;
    const rest = without(unused, sum(all.map((each) => each.held)));
    const ports = offerable(rest, role, takes).filter(({ value }) => value.kind !== "scalar");
    return { agentId, served, held, ports, ordinary };
  }

  #make({ frameworkId, role, grant }: Preemption, { agentId, served, held, ports, ordinary }: Draft): void {
    const offer = { id: offerIdAt(this.#state, this.#offers.length), madeAt: this.#now };
    for (const { id } of ordinary) this.#rescinded.add(id);
    this.#offers.push({
      id: offer.id,
      frameworkId,
      role,
      agentId,
      resources: add(held, ports),
      madeAt: this.#now,
      ...(grant !== undefined && (grant.demandId ?? grant.heldFor) !== undefined && { grant }),
    });
    for (const { id, deadline: known, offer: previous } of served) {
      const deadline = previous === null ? after(this.#now, HOLD_TIMEOUT_MS + this.#graceMs) : known;
      this.#advanced.push({ kind: "PreemptionAdvanced", id, phase: "holding", deadline, offer });
    }
  }

  /** Rescinds the offer of a hold that has ended. */
  rescind({ offer }: Preemption): void {
    if (offer !== null) this.#rescinded.add(offer.id);
  }

  events(): readonly Event[] {
    const made: readonly Event[] =
      this.#offers.length === 0 ? [] : [{ kind: "OffersMade", offers: this.#offers }];
    return [...rescindEvents(this.#state, this.#rescinded), ...made, ...this.#advanced];
  }

  /** Returns false if the offer would exceed a limit. The role's other offers are then rescinded to make room. */
  #charge(preemption: Preemption, resources: Resources): boolean {
    const charged = new Map<string, number>();
    const credit = moveCreditOf(this.#state, preemption.frameworkId, preemption);
    for (const { role: limited, name, millis } of quotaCharges(preemption.role, resources)) {
      const entry = this.#state.allocator.roles.get(limited);
      const limit = this.#limits.getOrInsertComputed(limited, () => limitsOf(this.#state, limited)).get(name);
      if (entry === undefined || limit === undefined) continue;
      const key = `${limited} ${name}`;
      increase(charged, key, millis);
      const consumed = (consumedQuota(entry).get(name) ?? 0) + (this.#charged.get(key) ?? 0);
      if (consumed + (charged.get(key) ?? 0) <= limit + scalarOf(credit, name)) continue;
      this.#rescindIn(limited, preemption);
      return false;
    }
    for (const [key, millis] of charged) increase(this.#charged, key, millis);
    return true;
  }

  #rescindIn(role: RoleName, granted: Preemption): void {
    if (granted.grant?.hasVictims === false && awaitsResponses(granted, this.#now)) return;
    const isWaiting = awaitsResponses(granted, this.#now, responseWaitMsOf(this.#state, granted));
    const spared = isWaiting ? patientGranteeOf(granted) : null;
    const held = new Set([...this.#state.preemption.active.values()].map(({ offer }) => offer?.id));
    for (const offer of this.#state.offers.values())
      if (isInRoleSubtree(offer.role, role) && !held.has(offer.id) && offer.frameworkId !== spared)
        this.#rescinded.add(offer.id);
  }
}
