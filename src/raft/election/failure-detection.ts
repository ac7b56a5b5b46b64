// How long a member that lives may keep silent before others conclude that it is gone. Busy is not dead: the machines, disks
// and networks of a cluster differ, and from one minute to the next, so members measure instead of assuming.
//
// The rule. Each member remembers the greatest lateness of somebody who turned out to be alive: of its leader's next word, also
// of a leader that had been given up meanwhile; of a follower's, if it leads; and of its own ticks. It halves every `calmTicks`
// (10 s). While a member follows or leads, it waits for LATENESSES times as long, but no less than the drawn election timeout
// (300 to 600 ms) and no more than `electionCeilingTicks` (3 s). What is later than that was a stop or a cut and teaches
// nothing. Who stands for election, or waits for the outcome of one, waits once the lateness longer, for the votes are late too,
// but no more than the shortest timeout: where votes were split, nobody leads meanwhile.
//
// So at rest nothing is waited for in vain, and a leader whose process is dead is replaced at once at any time, because its
// machine refuses connections (`onLeaderGone`); only one that hangs, or whose machine is dark, is noticed later where much
// comes late.
import { isAlone } from "../membership/membership.ts";
import type { RaftState } from "../state.ts";

/** So many times the greatest lateness must pass before silence means anything. */
const LATENESSES = 4;

/** Somebody was silent for so many ticks and is alive: a heartbeat was due long before. */
export function noteSilence(state: RaftState, ticks: number): void {
  noteLateness(state, ticks - state.tuning.heartbeatTicks);
}

/** Somebody who is alive was late by so many ticks. */
export function noteLateness(state: RaftState, ticks: number): void {
  const { tuning, lateness, now } = state;
  if (ticks * LATENESSES <= tuning.electionMinTicks || ticks > tuning.electionCeilingTicks) return;
  if (ticks < remembered(state)) return;
  lateness.late = ticks;
  lateness.at = now;
  adaptPatience(state);
}

/** To be called when somebody was heard, or another role was taken: between these the patience stays as it is. */
export function adaptPatience(state: RaftState): void {
  state.patience = state.lateness.late === 0 ? 0 : patienceOf(state);
}

/** Ticks beyond the drawn timeout. */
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
