// Decides which demands need no turn between two reviews. See queue-index/queue-index.ts for the overview.
import type { Due, Pass } from "./turn.ts";

/**
 * Ends the demand's part in this round if a turn would change nothing: its search for victims is done, no agent has room for
 * it, and it can neither get a hold nor improve its own. Earlier turns change that, so ask when its turn has come.
 */
export function rests(pass: Pass, waiting: Due): boolean {
  if (waiting.needsSearch || !(waiting.reclaims !== undefined || lacksChance(pass, waiting))) return false;
  Object.assign(waiting.progress, { fits: null, startedIn: null, settledIn: pass.round });
  return true;
}

function lacksChance({ shares: { ledger }, holds, review }: Pass, waiting: Due): boolean {
  if (review === undefined || ledger.restarts.of(waiting).length > 0 || !ledger.lacksRoom(waiting.demand))
    return false;
  if (holds.of(waiting) !== undefined) return waiting.progress.freedSeen === review.freed.length;
  return holds.size >= review.holds || holds.isBehindHolder(waiting);
}
