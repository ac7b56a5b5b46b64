// Tracks agents that are leaving, either for maintenance (announced by inverse offers) or by draining (announced in
// status updates). Their instances are replaced elsewhere first. The master resends inverse offers after each
// subscription; a drain is persisted in the instances. An agent leaves only when its maintenance window is near.

import type { InverseOffer, Offer, Unavailability } from "../../../../contract/types.ts";
import { isMaintenanceNear, MAINTENANCE_NEAR_MS } from "../../../../placement/feasible.ts";
import { windowOf } from "../../../sdk/placement/site.ts";
import type { Place } from "../../../shared/placement/place.ts";
import type { Instance, RunSpec } from "../../model.ts";
import { type Core, instancesOf, isAgentLeaving, sendCall } from "../core.ts";
import { runsAtMostOnce } from "../restart-policy.ts";
import { isPinned } from "../run-spec.ts";
import { isIdle, putInstance } from "./instances.ts";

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
  for (const { id, agent_id, unavailability } of offers) {
    if (agent_id === undefined) continue;
    setWindow(core, agent_id.value, unavailability);
    core.windows.get(agent_id.value)?.offerIds.add(id.value);
  }
}

/**
 * Forgets the window of a rescinded inverse offer, because a full agent sends no offer that would show its
 * cancellation. If the window still exists, the master sends another inverse offer.
 */
export function handleRescindedInverseOffer(core: Core, offerId: string): void {
  for (const [agentId, { offerIds }] of core.windows)
    if (offerIds.delete(offerId) && !core.maintenance.has(agentId)) core.windows.delete(agentId);
}

function setWindow(core: Core, agentId: string, unavailability: Unavailability | undefined): void {
  const known = core.windows.get(agentId);
  const window = unavailability && windowOf(unavailability);
  if (window === undefined) core.windows.delete(agentId);
  else core.windows.set(agentId, { window, offerIds: known?.offerIds ?? new Set() });
  // Converge the agent's run specs again, so that they set their timers for the new window.
  if (known?.window.startMs !== window?.startMs) markAgentDirty(core, agentId);
  refreshWindow(core, agentId);
}

/** @returns in how many milliseconds the agent starts or stops leaving */
function refreshWindow(core: Core, agentId: string): number {
  const window = core.windows.get(agentId)?.window ?? null;
  const isNear = isMaintenanceNear(window, core.wallMs);
  if (isNear !== core.maintenance.has(agentId)) markAgentDirty(core, agentId);
  if (isNear) core.maintenance.add(agentId);
  else core.maintenance.delete(agentId);
  const changesAt = isNear ? window?.endMs : window && window.startMs - MAINTENANCE_NEAR_MS;
  return changesAt == null || changesAt <= core.wallMs ? Number.POSITIVE_INFINITY : changesAt - core.wallMs;
}

/** Updates which of the run spec's agents leave. @returns when to call it again */
export function checkWindows(core: Core, specId: string): number {
  if (core.windows.size === 0) return Number.POSITIVE_INFINITY;
  let delayMs = Number.POSITIVE_INFINITY;
  for (const { place } of instancesOf(core, specId))
    if (place !== undefined) delayMs = Math.min(delayMs, refreshWindow(core, place.agentId));
  return core.nowMs + delayMs;
}

/** For the ranking, in which an agent with a window comes last. */
export function withWindow({ windows }: Core, place: Place): Place {
  const maintenance = windows.size === 0 ? undefined : windows.get(place.agentId)?.window;
  return maintenance === undefined ? place : Object.assign({ maintenance }, place);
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
  core.windows.clear();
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
    if (unavailability !== undefined || core.windows.size > 0)
      setWindow(core, agent_id.value, unavailability);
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
  for (const [agentId, { offerIds: ids }] of core.windows) {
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
