// Computes how many ticks are idle, so that the driver can sleep until the next election timeout or heartbeat instead
// of waking on every tick.
import { assert } from "../../kernel/assert.ts";
import { canCampaign } from "../election/election.ts";
import { isStableVoter, quorumValue } from "../membership/membership.ts";
import { ticksUntilCommitFlush } from "../replication/commit.ts";
import type { Leader, RaftState } from "../state.ts";

/**
 * Returns the number of upcoming ticks that would only advance the counters, assuming no other input. Never more than
 * the maximum election timeout.
 */
export function idleTicks(state: RaftState): number {
  return Math.max(0, Math.min(roleIdleTicks(state), ticksUntilCommitFlush(state) - 1));
}

function roleIdleTicks(state: RaftState): number {
  const { role, tuning } = state;
  if (role.kind === "leader") return Math.max(0, leaderIdleTicks(state, role));
  if (!canCampaign(state)) return tuning.electionMaxTicks;
  // Candidates resend their requests, and may wait past the timeout for their own vote to become durable.
  if (role.kind !== "follower") return 0;
  return Math.max(
    0,
    Math.min(state.timeout + state.timeoutExtension - state.elapsed - 1, tuning.electionMaxTicks),
  );
}

/**
 * Has the same effect as `count` ticks.
 * @param count at most `idleTicks`
 */
export function skipIdleTicks(state: RaftState, count: number): void {
  assert(count <= idleTicks(state), "only idle ticks may be skipped", { count });
  state.now += count;
  if (state.role.kind === "leader") state.role.heartbeatElapsed += count;
  else if (canCampaign(state)) state.elapsed += count;
}

/** Mirrors `tickLeader`: stepping down, transfers, commit notifications, heartbeats and membership changes. */
function leaderIdleTicks(state: RaftState, leader: Leader): number {
  const { membership, tuning, durability, now, timeoutExtension } = state;
  if (leader.transfer !== null || !isStableVoter(membership, state.self)) return 0;
  for (const { leavingSince, sentCommit, confirmed } of leader.progress.values()) {
    if (leavingSince !== null || sentCommit < Math.min(state.commit, confirmed)) return 0;
  }
  const lastQuorumContact = quorumValue(membership, (member) =>
    member === state.self ? now : (leader.progress.get(member)?.lastContact ?? 0),
  );
  const oldestWrite = durability.pending[0]?.issuedAt ?? now;
  return Math.min(
    tuning.heartbeatTicks - leader.heartbeatElapsed - 1,
    tuning.electionMaxTicks + timeoutExtension - (now - lastQuorumContact),
    tuning.storageStallTicks - (now - oldestWrite),
  );
}
