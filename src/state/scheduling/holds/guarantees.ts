// Keeps holds out of the resources that stay unused for guarantees. Stated demand within a guarantee passes a hold, but a
// framework that states no demand gets only ordinary offers, which leave out what is held.
import { type Resources, scalarOf, sum } from "../../../allocator/index.ts";
import type { QueueHold } from "../queue-model.ts";
import type { Claimant } from "../shares/claimant.ts";
import type { Ledger } from "../shares/ledger.ts";
import type { Shares } from "../shares/shares.ts";

type Parts = QueueHold["parts"];

/** Whether the parts, together with the senior holds, would leave too little for the guarantees that are not lent. */
export function withholdsGuarantee(
  shares: Shares,
  { demand, rights }: Claimant,
  parts: Parts,
  seniors: readonly QueueHold[],
): boolean {
  if (rights.isGuaranteed) return false;
  const { ledger } = shares;
  return demand.resources.some(({ name }) => {
    const wanted = shares.wantedHeadroom(name, demand.role);
    if (wanted === 0 || unusedIn(ledger, parts, name) === 0) return false;
    const others = seniors.flatMap((hold) => (hold.awaitsQuota || hold.isGuaranteed ? [] : hold.parts));
    return ledger.unused(name) - unusedIn(ledger, [...parts, ...others], name) < wanted;
  });
}

/** Returns how much of the resource in the parts no task uses, in thousandths. */
function unusedIn(ledger: Ledger, parts: Parts, name: string): number {
  let millis = 0;
  for (const [agentId, own] of Map.groupBy(parts, (part) => part.agentId)) {
    if (!ledger.state.allocator.agents.has(agentId)) continue;
    const held = sum(own.map(({ resources }) => resources));
    millis += Math.min(unreserved(held, name), unreserved(ledger.room(agentId), name));
  }
  return millis;
}

export function unreserved(resources: Resources, name: string): number {
  return scalarOf(
    resources.filter(({ meta }) => meta === ""),
    name,
  );
}
