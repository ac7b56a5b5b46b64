// The adaptive election timeout. Hosts, disks and networks vary with load, so members measure delays to avoid mistaking
// a slow leader for a dead one.
//
// Each member remembers the largest delay of a process that turned out to be alive: its leader (even a suspected one),
// a follower, or its own ticks. The value halves every `delayHalfLifeTicks` (10 s). A leader, or a follower that has
// one, waits DELAY_MULTIPLIER times that delay, but at least the randomized election timeout (300 to 600 ms) and at
// most `electionCeilingTicks` (3 s). Longer delays count as outages and are ignored. During an election the timeout
// grows by the delay only once, and by at most the minimum timeout, because a split vote leaves the group without a
// leader.
//
// A quiet cluster therefore keeps its short timeout. A crashed leader is always replaced immediately, because its host
// refuses connections (`onLeaderGone`). Only a hung or unreachable leader is detected later under load.
import { isSoleVoter } from "../membership/membership.ts";
import type { RaftState } from "../state.ts";

/** The timeout is this multiple of the largest recent delay. */
const DELAY_MULTIPLIER = 4;

/** Records the gap between two messages from a live member. One heartbeat interval of it is expected. */
export function recordSilence(state: RaftState, ticks: number): void {
  recordDelay(state, ticks - state.tuning.heartbeatTicks);
}

/** Records a delay of a live member. */
export function recordDelay(state: RaftState, ticks: number): void {
  const { tuning, peakDelay, now } = state;
  if (ticks * DELAY_MULTIPLIER <= tuning.electionMinTicks || ticks > tuning.electionCeilingTicks) return;
  if (ticks < decayedDelay(state)) return;
  peakDelay.ticks = ticks;
  peakDelay.at = now;
  updateTimeoutExtension(state);
}

/** Recomputes the timeout extension. Call after a message from the leader or a role change. */
export function updateTimeoutExtension(state: RaftState): void {
  state.timeoutExtension = state.peakDelay.ticks === 0 ? 0 : computeExtension(state);
}

/** Returns the ticks to add to the randomized timeout. */
function computeExtension(state: RaftState): number {
  const { tuning, peakDelay, role, membership, self } = state;
  const delay = decayedDelay(state);
  if (delay * DELAY_MULTIPLIER <= tuning.electionMinTicks) {
    peakDelay.ticks = 0;
    return 0;
  }
  if (isSoleVoter(membership, self)) return 0;
  const hasLeader = role.kind === "leader" || (role.kind === "follower" && role.leader !== null);
  const extension = hasLeader
    ? DELAY_MULTIPLIER * delay - tuning.electionMinTicks
    : Math.min(delay, tuning.electionMinTicks);
  return Math.min(extension, tuning.electionCeilingTicks - tuning.electionMaxTicks);
}

function decayedDelay({ peakDelay, now, tuning }: RaftState): number {
  return Math.floor(peakDelay.ticks / 2 ** Math.floor((now - peakDelay.at) / tuning.delayHalfLifeTicks));
}
