// Tracks agents that are leaving, either for maintenance (announced by inverse offers) or by draining (announced in
// status updates). Their instances are replaced elsewhere first. The master resends inverse offers after each
// subscription; a drain is persisted in the instances.

import type { InverseOffer, Offer } from "../../../../contract/types.ts";
import type { Instance, RunSpec } from "../../model.ts";
import { addTo, type Core, sendCall } from "../core.ts";
import { runsAtMostOnce } from "../restart-policy.ts";
import { isPinned } from "../run-spec.ts";
import { isIdle, putInstance } from "./instances.ts";

export function isAgentLeaving({ maintenance, draining }: Core, agentId: string): boolean {
  return maintenance.has(agentId) || draining.has(agentId);
}

/** True if the instance has active tasks that a rebalance moves, or that are on a leaving agent. */
export function isLeaving(core: Core, instance: Instance): boolean {
  if (isIdle(instance) || instance.place === undefined) return false;
  return instance.isMoving === true || isAgentLeaving(core, instance.place.agentId);
}

/** True if the instance should leave its agent and no volume pins it there. */
export function mustMove(core: Core, spec: RunSpec, instance: Instance): boolean {
  return isLeaving(core, instance) && !isPinned(spec) && !runsAtMostOnce(spec);
}

export function handleInverseOffers(core: Core, offers: readonly InverseOffer[]): void {
  for (const { id, agent_id } of offers) {
    if (agent_id === undefined) continue;
    addTo(core.maintenance, agent_id.value, id.value);
    markAgentDirty(core, agent_id.value);
  }
}

/** Records that the instance's agent is draining. */
export function recordDrain(core: Core, instance: Instance): Instance {
  const { place } = instance;
  if (place === undefined || place.isDraining === true) return instance;
  const next: Instance = { ...instance, place: { ...place, isDraining: true } };
  putInstance(core, next);
  core.draining.add(place.agentId);
  markAgentDirty(core, place.agentId);
  return next;
}

/** Call after subscribing. The master resends inverse offers but does not announce drains again. */
export function restoreLeavingAgents(core: Core): void {
  core.maintenance.clear();
  core.draining.clear();
  for (const instance of core.state.instances.values()) {
    if (instance.place?.isDraining === true && !isIdle(instance)) core.draining.add(instance.place.agentId);
  }
}

/**
 * Detects cancelled maintenance and drains: an offer carries the agent's unavailability, and a draining agent is never
 * offered.
 */
export function detectReturnedAgents(core: Core, offers: readonly Offer[]): void {
  for (const { agent_id, unavailability } of offers) {
    cancelDrain(core, agent_id.value);
    const isCancelled = unavailability === undefined && core.maintenance.delete(agent_id.value);
    if (isCancelled) markAgentDirty(core, agent_id.value);
  }
}

/** An offer shows that a drain is over. So does a status update, because a full agent is not offered. */
export function cancelDrain(core: Core, agentId: string): void {
  if (!core.draining.delete(agentId)) return;
  clearDrain(core, agentId);
  markAgentDirty(core, agentId);
}

/** Clears the drain flag of the agent's instances, so that a later drain is noticed. */
function clearDrain(core: Core, agentId: string): void {
  for (const id of [...(core.instancesByAgent.get(agentId) ?? [])]) {
    const instance = core.state.instances.get(id);
    if (instance?.place?.isDraining !== true) continue;
    const { isDraining: _, ...place } = instance.place;
    putInstance(core, { ...instance, place });
  }
}

/** Accepts the inverse offers of agents that no longer run any of this framework's tasks. */
export function releaseVacatedAgents(core: Core): void {
  for (const [agentId, ids] of core.maintenance) {
    if (ids.size === 0 || core.instancesByAgent.has(agentId)) continue;
    sendCall(core, { kind: "accept-inverse-offers", offerIds: [...ids] });
    ids.clear();
  }
  for (const agentId of core.draining) if (!core.instancesByAgent.has(agentId)) core.draining.delete(agentId);
}

function markAgentDirty(core: Core, agentId: string): void {
  for (const id of core.instancesByAgent.get(agentId) ?? []) {
    const instance = core.state.instances.get(id);
    if (instance !== undefined) core.dirty.add(instance.specId);
  }
}
