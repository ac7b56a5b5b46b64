// Tracks agents that are leaving, either for maintenance (announced by inverse offers) or by draining (announced in
// status updates). Their instances are replaced elsewhere first. The master resends inverse offers after each
// subscription; a drain is persisted in the instances.
import type { InverseOffer, Offer } from "../../../contract/types.ts";
import type { Instance } from "../model.ts";
import { act, addTo, type Core } from "./core.ts";
import { isAtRest, putInstance } from "./instances.ts";

export function isAgentLeaving({ leaving, draining }: Core, agentId: string): boolean {
  return leaving.has(agentId) || draining.has(agentId);
}

/** True if the instance has active tasks on a leaving agent. */
export function isLeaving(core: Core, instance: Instance): boolean {
  return !isAtRest(instance) && instance.place !== undefined && isAgentLeaving(core, instance.place.agentId);
}

export function takeInverseOffers(core: Core, offers: readonly InverseOffer[]): void {
  for (const { id, agent_id } of offers) {
    if (agent_id === undefined) continue;
    addTo(core.leaving, agent_id.value, id.value);
    tendAgent(core, agent_id.value);
  }
}

/** Records that the instance's agent is draining. */
export function noteDrain(core: Core, instance: Instance): Instance {
  const { place } = instance;
  if (place === undefined || place.isDraining === true) return instance;
  const next: Instance = { ...instance, place: { ...place, isDraining: true } };
  putInstance(core, next);
  core.draining.add(place.agentId);
  tendAgent(core, place.agentId);
  return next;
}

/** Call after subscribing. The master resends inverse offers but does not announce drains again. */
export function recallLeaving(core: Core): void {
  core.leaving.clear();
  core.draining.clear();
  for (const instance of core.book.instances.values()) {
    if (instance.place?.isDraining === true && !isAtRest(instance)) core.draining.add(instance.place.agentId);
  }
}

/**
 * Detects cancelled maintenance and drains: an offer carries the agent's unavailability, and a draining agent is never
 * offered.
 */
export function noteStaying(core: Core, offers: readonly Offer[]): void {
  for (const { agent_id, unavailability } of offers) {
    const wasDraining = core.draining.delete(agent_id.value);
    if (wasDraining) forgetDrain(core, agent_id.value);
    const isCalledOff = unavailability === undefined && core.leaving.delete(agent_id.value);
    if (wasDraining || isCalledOff) tendAgent(core, agent_id.value);
  }
}

/** Clears the drain flag of the agent's instances, so that a later drain is noticed. */
function forgetDrain(core: Core, agentId: string): void {
  for (const id of [...(core.onAgent.get(agentId) ?? [])]) {
    const instance = core.book.instances.get(id);
    if (instance?.place?.isDraining !== true) continue;
    const { isDraining: _, ...place } = instance.place;
    putInstance(core, { ...instance, place });
  }
}

/** Accepts the inverse offers of agents that no longer run any of this framework's tasks. */
export function letAgentsGo(core: Core): void {
  for (const [agentId, ids] of core.leaving) {
    if (ids.size === 0 || core.onAgent.has(agentId)) continue;
    act(core, { kind: "accept-inverse-offers", offerIds: [...ids] });
    ids.clear();
  }
  for (const agentId of core.draining) if (!core.onAgent.has(agentId)) core.draining.delete(agentId);
}

function tendAgent(core: Core, agentId: string): void {
  for (const id of core.onAgent.get(agentId) ?? []) {
    const instance = core.book.instances.get(id);
    if (instance !== undefined) core.untended.add(instance.specId);
  }
}
