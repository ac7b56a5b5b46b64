// What the log knows about the masters: the last elected leader, recorded conditions and expiring credentials.
import { credentialExpiries, type Expiry } from "../../state/health/expiries.ts";
import type { Condition } from "../../state/health/types.ts";
import type { ClusterState } from "../../state/model.ts";
import { isMemberState } from "../../state/visibility/hidden-roles.ts";

export function mastersView(state: ClusterState, wallMs: number) {
  const { leader, conditions } = state;
  // A master may win an election before its conditions are cleared.
  const isDisproved = ({ id, type }: Condition) =>
    id === leader?.memberId && (type === "down" || type === "lagging");
  return {
    leader: leader === null ? null : { id: leader.memberId, term: leader.term },
    conditions: [...conditions.values()].filter((each) => each.subject === "master" && !isDisproved(each)),
    expiries: expiriesAt(state, wallMs),
  };
}

/** Soonest first. Empty for members, because expiries name other principals. */
export function expiriesAt(state: ClusterState, wallMs: number): readonly Expiry[] {
  if (isMemberState(state)) return [];
  return credentialExpiries(state, state.time + wallMs - state.wall, wallMs).toSorted((a, b) => a.at - b.at);
}

/** The state's time is that of the latest entry, so the client may name a later one. */
export function currentTime({ wall }: ClusterState, now: string | undefined): number {
  return Math.max(wall, Number(now) || 0);
}
