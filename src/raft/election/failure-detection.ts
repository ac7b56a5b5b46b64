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
import { isAlone } from "../membership/membership.ts";
import type { RaftState } from "../state.ts";

/** The timeout is this multiple of the largest recent delay. */
const LATENESSES = 4;

/** Records the gap between two messages from a live member. One heartbeat interval of it is expected. */
export function noteSilence(state: RaftState, ticks: number): void {
  noteLateness(state, ticks - state.tuning.heartbeatTicks);
}

/** Records a delay of a live member. */
export function noteLateness(state: RaftState, ticks: number): void {
  const { tuning, lateness, now } = state;
  if (ticks * LATENESSES <= tuning.electionMinTicks || ticks > tuning.electionCeilingTicks) return;
  if (ticks < remembered(state)) return;
  lateness.late = ticks;
  lateness.at = now;
  adaptPatience(state);
}

/** Recomputes the timeout extension. Call after a message from the leader or a role change. */
export function adaptPatience(state: RaftState): void {
  state.patience = state.lateness.late === 0 ? 0 : patienceOf(state);
}

/** Returns the ticks to add to the randomized timeout. */
function patienceOf(state: RaftState): number {
  const { tuning, lateness, role, membership, self } = state;
  const late = remembered(state);
  if (late * LATENESSES <= tuning.electionMinTicks) {
    lateness.late = 0;
    return 0;
  }
  if (isAlone(membership, self)) return 0;
  const isLed = role.kind === "leader" || (role.kind === "follower" && role.leader !== null);
  const wanted = isLed
    ? LATENESSES * late - tuning.electionMinTicks
    : Math.min(late, tuning.electionMinTicks);
  return Math.min(wanted, tuning.electionCeilingTicks - tuning.electionMaxTicks);
}

function remembered({ lateness, now, tuning }: RaftState): number {
  return Math.floor(lateness.late / 2 ** Math.floor((now - lateness.at) / tuning.calmTicks));
}
