// Decides which waiting work keeps gangs and holders from borrowing its role's guarantee. Work that cannot use the
// guarantee must not, because ordinary offers lend it anyway, and other tasks would then pass the holder for ever.
import type { ConstraintCache } from "../../../allocator/index.ts";
import type { Millis } from "../../../kernel/ids.ts";
import type { ClusterState } from "../../model.ts";
import { countLimitOf } from "../../namespaces/launch-limits.ts";
import { unitOf, wholeOf } from "../demand/demands.ts";
import { DemandFit } from "../demand/fit.ts";
import { stalledAt } from "../demand/waits.ts";
import { PASS_WORK_MAX, UNSERVED_MS_MAX } from "../limits.ts";
import type { AgentIndex } from "./agent-index.ts";
import { Claimant } from "./claimant.ts";
import { Ledger } from "./ledger.ts";
import { Shares } from "./shares.ts";

/** Returns the shares for a pass or a view of the queue. A demand that takes too long to check keeps its claim. */
export function queueShares(
  state: ClusterState,
  now: Millis,
  cache: ConstraintCache,
  index?: AgentIndex,
): Shares {
  let work = 0;
  const shares: Shares = new Shares(new Ledger(state, index), (framework, demand) => {
    const { rights, debts } = new Claimant(shares, framework, wholeOf(demand));
    if (!rights.isGuaranteed) return false;
    // A demand that has waited for longer has found no victims, so only unused resources can start it.
    if (now - stalledAt(demand, now) < UNSERVED_MS_MAX || work >= PASS_WORK_MAX) return true;
    if (debts.length > 0 || countLimitOf(state, demand) !== null) return false;
    work += state.allocator.agents.size;
    return mayFitUnused(shares.ledger, new DemandFit(state, framework, demand, cache, now), unitOf(demand));
  });
  return shares;
}

function mayFitUnused(ledger: Ledger, fit: DemandFit, count: number): boolean {
  let missing = count;
  for (const [agentId, agent] of ledger.state.allocator.agents) {
    const room = ledger.room(agentId, agent.free);
    if (fit.fitsInto(room) && fit.allows(agentId, agent)) missing -= fit.countIn(fit.roomOn(agentId, room));
    if (missing <= 0) return true;
  }
  return fit.isBehind;
}
