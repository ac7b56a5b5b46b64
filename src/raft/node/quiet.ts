// Computes how many ticks are idle, so that the driver can sleep until the next election timeout or heartbeat instead
// of waking on every tick.
import { assert } from "../../kernel/assert.ts";
import { mayStand } from "../election/election.ts";
import { isPlainFor, quorumValue } from "../membership/membership.ts";
import { ticksUntilNote } from "../replication/committing.ts";
import type { Leader, RaftState } from "../state.ts";

/**
 * Returns the number of upcoming ticks that would only advance the counters, assuming no other input. Never more than
 * the maximum election timeout.
 */
export function quietTicks(state: RaftState): number {
  return Math.max(0, Math.min(quietTicksOfRole(state), ticksUntilNote(state) - 1));
}

function quietTicksOfRole(state: RaftState): number {
  const { role, tuning } = state;
  if (role.kind === "leader") return Math.max(0, quietTicksOfLeader(state, role));
  if (!mayStand(state)) return tuning.electionMaxTicks;
  // Candidates resend their requests, and may wait past the timeout for their own vote to become durable.
  if (role.kind !== "follower") return 0;
  return Math.max(0, Math.min(state.timeout + state.patience - state.elapsed - 1, tuning.electionMaxTicks));
}

/**
 * Has the same effect as `count` ticks.
 * @param count at most `idleTicks`
 */
export function passQuietTicks(state: RaftState, count: number): void {
  assert(count <= quietTicks(state), "only idle ticks may be skipped", { count });
  state.now += count;
  if (state.role.kind === "leader") state.role.heartbeatElapsed += count;
  else if (mayStand(state)) state.elapsed += count;
}

/** Mirrors `tickLeader`: stepping down, transfers, commit notifications, heartbeats and membership changes. */
function quietTicksOfLeader(state: RaftState, leader: Leader): number {
  const { membership, tuning, durability, now, patience } = state;
  if (leader.transfer !== null || !isPlainFor(membership, state.self)) return 0;
  for (const { leavingSince, toldCommit, confirmed } of leader.progress.values()) {
    if (leavingSince !== null || toldCommit < Math.min(state.commit, confirmed)) return 0;
  }
  const heard = quorumValue(membership, (member) =>
    member === state.self ? now : (leader.progress.get(member)?.heardAt ?? 0),
  );
  const oldestWrite = durability.pending[0]?.issuedAt ?? now;
  return Math.min(
    tuning.heartbeatTicks - leader.heartbeatElapsed - 1,
    tuning.electionMaxTicks + patience - (now - heard),
    tuning.storageStallTicks - (now - oldestWrite),
  );
}
