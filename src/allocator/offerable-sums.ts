// Maintains the sum of free unreserved, non-revocable scalars on active agents: the available quota headroom. The sum
// is only maintained while a quota exists, so clusters without quotas do not pay for it.
import { type Amounts, addAmounts, takeAmounts } from "./amounts.ts";
import { countsAgainstQuota, factsOf, isPlain } from "./meta.ts";
import type { AllocatorState } from "./model.ts";
import { NO_RESOURCES, type Resources } from "./resources.ts";

/** Updates the sum after an agent's offerable resources changed from `before` to `now`. */
export function noteOfferable(s: AllocatorState, before: Resources, now: Resources): void {
  if (s.quotas.size === 0 || before === now) return;
  addAmounts(s.offerableSums, counted(now));
  takeAmounts(s.offerableSums, counted(before));
}

/** Builds or clears the sum after a quota was set or removed. */
export function refreshOfferable(s: AllocatorState, quotasBefore: number): void {
  if (s.quotas.size === 0) s.offerableSums.clear();
  else if (quotasBefore === 0) addOfferable(s, s.offerableSums);
}

/** Adds the offerable resources of all agents to `sums`. */
export function addOfferable(s: AllocatorState, sums: Amounts): void {
  for (const agentId of s.withFree.keys()) {
    addAmounts(sums, counted(s.agents.get(agentId)?.free ?? NO_RESOURCES));
  }
}

function counted(resources: Resources): Resources {
  if (isPlain(resources)) return resources;
  return resources.filter(({ meta }) => countsAgainstQuota(factsOf(meta)));
}
