// Maintains the sum of free unreserved, non-revocable scalars on active agents: the available quota headroom. The sum
// is only maintained while a quota exists, so clusters without quotas do not pay for it.

import { countsAgainstQuota, isPlain, traitsOfResource } from "../../placement/resources/metadata.ts";
import { NO_RESOURCES, type Resources } from "../../placement/resources/resources.ts";
import type { AllocatorState } from "../model.ts";
import { addQuantities, type Quantities, subtractQuantities } from "../resources/quantities.ts";

/** Updates the sum after an agent's offerable resources changed from `before` to `now`. */
export function updateOfferableSums(s: AllocatorState, before: Resources, after: Resources): void {
  if (s.quotas.size === 0 || before === after) return;
  addQuantities(s.offerableSums, quotaResources(after));
  subtractQuantities(s.offerableSums, quotaResources(before));
}

/** Builds or clears the sum after a quota was set or removed. */
export function refreshOfferableSums(s: AllocatorState, quotasBefore: number): void {
  if (s.quotas.size === 0) s.offerableSums.clear();
  else if (quotasBefore === 0) addOfferable(s, s.offerableSums);
}

/** Adds the offerable resources of all agents to `sums`. */
export function addOfferable(s: AllocatorState, sums: Quantities): void {
  for (const agentId of s.withFree.keys()) {
    addQuantities(sums, quotaResources(s.agents.get(agentId)?.free ?? NO_RESOURCES));
  }
}

function quotaResources(resources: Resources): Resources {
  if (isPlain(resources)) return resources;
  return resources.filter((resource) => countsAgainstQuota(traitsOfResource(resource)));
}
