// Tracks inverse offers and the frameworks' responses, which are advisory information for operators.
// `maintenance.inverse` has an entry for every agent on a scheduled machine.
import type { AgentId, FrameworkId } from "../../kernel/ids.ts";
import type { EventOf } from "../events.ts";
import { agentsOn, findMaintenance, machineKey, machineOf } from "../machines.ts";
import type { Agent, ClusterState, InverseOffer, Machine } from "../model.ts";
import { pairsOf } from "../pairs.ts";

const NO_INVERSE_OFFER: InverseOffer = { offerId: null, answer: null, askAgainAt: null };

export function inverseOffersMade(state: ClusterState, { offers }: EventOf<"InverseOffersMade">): void {
  for (const { offerId, frameworkId, agentId } of offers)
    updateInverseOffer(state, agentId, frameworkId, { offerId });
  state.minted.offers += offers.length;
}

export function inverseOffersAnswered(
  state: ClusterState,
  { frameworkId, offers, status, refuseUntil }: EventOf<"InverseOffersAnswered">,
): void {
  const answer = { status, at: state.wall };
  for (const { agentId } of offers) {
    updateInverseOffer(state, agentId, frameworkId, { offerId: null, answer, askAgainAt: refuseUntil });
  }
}

export function inverseOffersRescinded(
  state: ClusterState,
  { offers }: EventOf<"InverseOffersRescinded">,
): void {
  for (const { frameworkId, agentId } of offers)
    updateInverseOffer(state, agentId, frameworkId, { offerId: null });
}

/** Call when an agent registers, possibly on another machine. */
export function syncAgentMaintenance(
  { maintenance }: ClusterState,
  { id }: Agent,
  machine: Machine | undefined,
): void {
  if (machine === undefined) maintenance.inverse.delete(id);
  else if (!maintenance.inverse.has(id)) maintenance.inverse.set(id, new Map());
}

/**
 * Call after a schedule change. An agent's responses are retained only if its unavailability is unchanged.
 * @param before the previously scheduled machines
 */
export function syncMaintenance(state: ClusterState, before: ReadonlyMap<string, Machine>): void {
  const { inverse, machines } = state.maintenance;
  const next: typeof inverse = new Map();
  for (const { id, spec } of agentsOn(state, new Set(machines.keys()), "all")) {
    const known = before.get(machineKey(machineOf(spec)))?.unavailability;
    const current = findMaintenance(state, spec)?.unavailability;
    const isSame = known?.start === current?.start && known?.duration === current?.duration;
    next.set(id, (isSame ? inverse.get(id) : undefined) ?? new Map());
  }
  state.maintenance.inverse = next;
}

/** Drops the framework's outstanding inverse offers when its stream closes. They are sent again on the next stream. */
export function dropInverseOffers({ maintenance }: ClusterState, frameworkId: FrameworkId): void {
  for (const byFramework of maintenance.inverse.values()) {
    const known = byFramework.get(frameworkId);
    if (known !== undefined) byFramework.set(frameworkId, { ...known, offerId: null });
  }
}

export function removeInverseOfferResponses({ maintenance }: ClusterState, frameworkId: FrameworkId): void {
  for (const byFramework of maintenance.inverse.values()) byFramework.delete(frameworkId);
}

/** REVIVE clears the framework's inverse offer filters. */
export function clearInverseOfferFilters({ maintenance }: ClusterState, frameworkId: FrameworkId): void {
  for (const byFramework of maintenance.inverse.values()) {
    const known = byFramework.get(frameworkId);
    if (known !== undefined) byFramework.set(frameworkId, { ...known, askAgainAt: null });
  }
}

export function dropAllInverseOffers({ maintenance }: ClusterState): void {
  for (const [agentId, frameworkId, known] of [...pairsOf(maintenance.inverse)]) {
    maintenance.inverse.get(agentId)?.set(frameworkId, { ...known, offerId: null });
  }
}

function updateInverseOffer(
  { maintenance }: ClusterState,
  agentId: AgentId,
  frameworkId: FrameworkId,
  to: Partial<InverseOffer>,
): void {
  const byFramework = maintenance.inverse.get(agentId);
  byFramework?.set(frameworkId, { ...(byFramework.get(frameworkId) ?? NO_INVERSE_OFFER), ...to });
}
