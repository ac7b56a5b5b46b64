// Inverse offers for agents with scheduled maintenance. Every framework with an allocation or an offer on such an agent
// gets one, unless it has one outstanding or its filter has not expired. Also records the frameworks' responses.

import type { AgentId, FrameworkId, Millis, OfferId } from "../../../kernel/ids.ts";
import type { CommandOf, Context } from "../../commands.ts";
import type { Event } from "../../events.ts";
import { isOfferable } from "../../evolve/availability.ts";
import { INVERSE_OFFERS_MAX, INVERSE_OFFERS_TRACKED_MAX, OFFERS_PER_CALL_MAX } from "../../limits.ts";
import { isConnected } from "../../lookups.ts";
import type { ClusterState } from "../../model.ts";
import { countPairs, pairsOf } from "../../pairs.ts";
import { acceptedNotices } from "../../scheduling/grants/advance.ts";
import { accepted, type Decision, partiallyAccepted } from "../decision.ts";
import { refuseUntil } from "../offers/accept.ts";

interface DueInverseOffer {
  readonly frameworkId: FrameworkId;
  readonly agentId: AgentId;
}

export function inverseOffersDue(state: ClusterState, now: Millis): readonly Event[] {
  const offers = [];
  for (const due of findDueInverseOffers(state, now)) {
    if (offers.length === INVERSE_OFFERS_MAX) break;
    const offerId = `${state.clusterId}-O${state.minted.offers + offers.length}` as OfferId;
    offers.push({ offerId, ...due });
  }
  return offers.length === 0 ? [] : [{ kind: "InverseOffersMade", offers }];
}

export function hasDueInverseOffers(state: ClusterState, now: Millis): boolean {
  return findDueInverseOffers(state, now).next().done !== true;
}

function* findDueInverseOffers(state: ClusterState, now: Millis): Generator<DueInverseOffer> {
  const { allocator } = state;
  let count = countPairs(state.maintenance.inverse);
  for (const [agentId, byFramework] of state.maintenance.inverse) {
    const agent = state.agents.get(agentId);
    if (agent === undefined || !isOfferable(agent)) continue;
    const holders = new Set<FrameworkId>();
    for (const number of allocator.agents.get(agentId)?.allocations.keys() ?? []) {
      const frameworkId = allocator.clients.get(number)?.frameworkId;
      if (frameworkId !== undefined) holders.add(frameworkId);
    }
    for (const frameworkId of holders) {
      const known = byFramework.get(frameworkId);
      const { offerId = null, askAgainAt = null } = known ?? {};
      const isDue = offerId === null && (askAgainAt === null || askAgainAt <= now);
      if (!isDue || !isConnected(state.frameworks.get(frameworkId))) continue;
      if (known === undefined && count >= INVERSE_OFFERS_TRACKED_MAX) continue;
      if (known === undefined) count += 1;
      yield { frameworkId, agentId };
    }
  }
}

/** Skips inverse offers that are not outstanding for the framework. */
export function decideInverseOfferResponse(
  state: ClusterState,
  command: CommandOf<"answer-inverse-offers">,
  { now }: Context,
): Decision {
  const { frameworkId, offerIds, status, refuseMs } = command;
  const requestedIds = new Set(offerIds.slice(0, OFFERS_PER_CALL_MAX));
  const offers = [];
  for (const [agentId, ownerId, { offerId }] of pairsOf(state.maintenance.inverse)) {
    if (ownerId === frameworkId && offerId !== null && requestedIds.has(offerId))
      offers.push({ offerId, agentId });
  }
  const until = refuseUntil(state, now, refuseMs);
  const event = {
    kind: "InverseOffersAnswered",
    frameworkId,
    offers,
    status,
    refuseUntil: until,
  } as const;
  const notices = status === "ACCEPT" ? acceptedNotices(state, frameworkId, requestedIds) : [];
  const events = offers.length === 0 ? notices : [event, ...notices];
  const rest = offerIds.slice(OFFERS_PER_CALL_MAX);
  return rest.length === 0 ? accepted(events) : partiallyAccepted(events, { ...command, offerIds: rest });
}
