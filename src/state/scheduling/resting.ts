// Decides which demands need no turn between two reviews. See queue-index/queue-index.ts for the overview.
import type { Holds } from "./holds/holds.ts";
import type { Due, Pass } from "./turn.ts";

interface Situation extends Pick<Pass, "shares" | "review" | "round"> {
  readonly holds: Pick<Holds, "of" | "size" | "isBehindHolder">;
}

/**
 * Ends the demand's part in this round if a turn would change nothing: its search for victims is done, no agent has room for
 * it, and it can neither get a hold nor improve its own. Earlier turns change that, so ask when its turn has come.
 */
export function rests(situation: Situation, waiting: Due): boolean {
  if (waiting.needsSearch || !(waiting.reclaims !== undefined || lacksChance(situation, waiting)))
    return false;
  const { progress } = waiting;
  progress.fits = null;
  progress.startedIn = null;
  progress.settledIn = situation.round;
  return true;
}

/** Most passes end here, before they have ordered the queue. No hold may be stale. */
export function allRest(situation: Omit<Situation, "holds">, all: readonly Due[]): boolean {
  const { holds: known } = situation.shares.ledger.state.preemption;
  const byKey = new Map(known.values().map((hold) => [hold.key, hold]));
  const holds: Situation["holds"] = {
    of: ({ key }) => byKey.get(key),
    size: known.size,
    isBehindHolder: () => false,
  };
  const whole = { ...situation, holds };
  return all.every((waiting) => rests(whole, waiting));
}

function lacksChance({ shares: { ledger }, holds, review }: Situation, waiting: Due): boolean {
  if (review === undefined || ledger.restarts.of(waiting).length > 0 || !ledger.lacksRoom(waiting.demand))
    return false;
  if (holds.of(waiting) !== undefined) return waiting.progress.freedSeen === review.freed.length;
  return holds.size >= review.holds || holds.isBehindHolder(waiting);
}
