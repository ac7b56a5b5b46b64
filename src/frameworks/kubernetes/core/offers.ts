// Receives, holds and returns offers. Offers are suppressed unless a pod or a replica needs one.
import { AcceptBudget } from "../../../contract/calls/accept.ts";
import type { InverseOffer, Offer, Unavailability } from "../../../contract/types.ts";
import { add } from "../../../placement/resources/resources.ts";
import { roomOf } from "../../sdk/placement/offer.ts";
import { siteOf, windowOf } from "../../sdk/placement/site.ts";
import {
  DECLINE_SECONDS,
  OFFER_HOLD_MS,
  OFFER_RECENT_MS,
  POD_RETRY_CLAIM_MS,
  REPLICA_SPREAD_WAIT_MS,
} from "./limits.ts";
import { executorsOf, heldOffers, isActive, isWaiting, missingNodes } from "./lookups.ts";
import type { AgentOffers, PendingPod, State, Step } from "./model.ts";

export function onOffers({ state, now }: Step, offers: readonly Offer[]): void {
  state.offerControl.onOffers(offers, now);
  for (const offer of offers) {
    const place = siteOf(offer);
    const earlier = state.offers.get(place.agentId);
    const held = earlier?.heldIds.length === 0 ? undefined : earlier;
    state.offers.set(place.agentId, {
      offer: { ...offer, resources: [...(held?.offer.resources ?? []), ...(offer.resources ?? [])] },
      place,
      heldIds: [...(held?.heldIds ?? []), offer.id.value],
      heldFor: [...(held?.heldFor ?? []), ...(offer.held_for === undefined ? [] : [offer.held_for])],
      heldSince: held?.heldSince ?? now,
      offeredAt: now,
      free: add(held?.free ?? [], roomOf(offer.resources)),
      launches: [],
      budget: new AcceptBudget(),
      isFiltered: false,
    });
    if (offer.unavailability === undefined) state.maintenance.delete(place.agentId);
    else scheduleMaintenance(state, place.agentId, offer.unavailability, []);
  }
}

export function onInverseOffers({ state }: Step, offers: readonly InverseOffer[]): void {
  for (const { id, agent_id, unavailability } of offers)
    if (agent_id !== undefined) scheduleMaintenance(state, agent_id.value, unavailability, [id.value]);
}

export function onRescinded({ state, calls }: Step, offerId: string): void {
  const offers = heldOffers(state).find(({ heldIds }) => heldIds.includes(offerId));
  if (offers === undefined) return;
  state.offers.delete(offers.place.agentId);
  const offerIds = offers.heldIds.filter((id) => id !== offerId);
  if (offerIds.length > 0) calls.push({ kind: "decline", offerIds, refuseSeconds: 0 });
}

export function forgetOldOffers({ state, now }: Step): void {
  for (const [agentId, { offeredAt, heldIds }] of state.offers)
    if (heldIds.length === 0 && now > offeredAt + OFFER_RECENT_MS) state.offers.delete(agentId);
}

/** Ends every step: accepts the offers that have launches, and declines those that no pod is about to use. */
export function returnOffers(step: Step): void {
  const { state, now, calls } = step;
  const held = heldOffers(state);
  const nodeAgents = held.length > 0 && expectsBinds(step) ? agentsOfNodes(state) : new Set();
  const declined: AgentOffers[] = [];
  for (const offers of held) {
    if (offers.launches.length > 0) accept(step, offers);
    else if (!nodeAgents.has(offers.place.agentId) || now >= offers.heldSince + OFFER_HOLD_MS)
      declined.push(offers);
  }
  for (const offers of declined) offers.isFiltered = true;
  const offerIds = declined.flatMap(({ heldIds }) => heldIds.splice(0));
  if (offerIds.length > 0) calls.push({ kind: "decline", offerIds, refuseSeconds: refuseSecondsOf(step) });
  reviveOrSuppress(step);
}

/** A replica that waits for an agent of its own, or for the end of a short backoff, needs the same offer again soon. */
function refuseSecondsOf({ state, now }: Step): number {
  const { replicaWantedSince = Number.NEGATIVE_INFINITY } = state;
  return now < replicaWantedSince + 2 * REPLICA_SPREAD_WAIT_MS ? 1 : DECLINE_SECONDS;
}

/** Without a filter, the master offers the remainder again at once. */
function accept({ state, now, calls }: Step, offers: AgentOffers): void {
  const operations = [{ type: "LAUNCH", launch: { task_infos: offers.launches.splice(0) } } as const];
  calls.push({ kind: "accept", offerIds: offers.heldIds.splice(0), operations, refuseSeconds: 0 });
  state.acceptedAt = now;
}

function reviveOrSuppress({ state, now, calls }: Step): void {
  const wantsOffers =
    state.replicaWantedSince !== undefined ||
    state.filters.length > 0 ||
    (state.spec.minNodes !== undefined && missingNodes(state) > 0) ||
    somePodWithoutTask(state, () => true);
  for (const call of state.offerControl.flush(new Set(wantsOffers ? [state.spec.role] : []), now)) {
    if (call.kind === "revive") for (const offers of state.offers.values()) offers.isFiltered = false;
    calls.push(call);
  }
}

function expectsBinds({ state, now }: Step): boolean {
  return somePodWithoutTask(
    state,
    (pending) => !isWaiting(state, pending) || now < pending.retriedAt + POD_RETRY_CLAIM_MS,
  );
}

function somePodWithoutTask(state: State, test: (pending: PendingPod) => boolean): boolean {
  for (const [uid, pending] of state.pending) if (!state.latestTasks.has(uid) && test(pending)) return true;
  return false;
}

function agentsOfNodes(state: State): ReadonlySet<string> {
  return new Set(executorsOf(state, "node").flatMap((node) => (isActive(node) ? [node.record.agentId] : [])));
}

function scheduleMaintenance(
  state: State,
  agentId: string,
  window: Unavailability,
  ids: readonly string[],
): void {
  const inverseOfferIds = [...(state.maintenance.get(agentId)?.inverseOfferIds ?? []), ...ids];
  state.maintenance.set(agentId, { window: windowOf(window), inverseOfferIds });
}
