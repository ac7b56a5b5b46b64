// The transition to follower, and tracking of the current leader. The other transitions are in election.ts.
import { assert } from "../../kernel/assert.ts";
import type { MemberId, Term } from "../../kernel/ids.ts";
import type { Output } from "../io.ts";
import { restartRepair } from "../repair/log-repair.ts";
import type { Leader, RaftState } from "../state.ts";
import { recordSilence, updateTimeoutExtension } from "./adaptive-timeout.ts";
import { randomElectionTimeout } from "./timeouts.ts";

/** Becomes a follower in the given term. A new term clears the vote (Raft paper, figure 2, "all servers"). */
export function becomeFollower(state: RaftState, term: Term, leader: MemberId | null, out: Output): void {
  assert(term >= state.term, "terms never decrease", { term, current: state.term });
  if (state.role.kind === "leader") failReads(state.role, out);
  if (term > state.term) {
    suspectLeader(state);
    state.term = term;
    state.votedFor = null;
    restartRepair(state);
  }
  state.role = { kind: "follower", leader };
  resetElectionTimer(state);
  if (leader !== null) state.lastLeaderContact = state.now;
}

/** Restarts the election timer with a new randomized timeout. */
export function resetElectionTimer(state: RaftState): void {
  state.elapsed = 0;
  state.timeout = randomElectionTimeout(state.tuning, state.membership, state.self, state.random);
  updateTimeoutExtension(state);
}

/** Remembers the current leader when an election starts, in case it turns out to be only slow. */
export function suspectLeader(state: RaftState): void {
  const { role, lastLeaderContact: lastContact } = state;
  if (role.kind === "follower" && role.leader !== null)
    state.suspectedLeader = { leader: role.leader, lastContact };
}

/** If a message comes from the suspected leader, records how long it was silent. */
export function onSuspectedLeaderContact(state: RaftState, leader: MemberId): void {
  const { suspectedLeader: suspected, now } = state;
  if (suspected?.leader !== leader) return;
  state.suspectedLeader = null;
  recordSilence(state, now - suspected.lastContact);
}

/** Records contact with the leader of the current term. */
export function onLeaderContact(state: RaftState, leader: MemberId, out: Output): void {
  assert(state.role.kind !== "leader", "two leaders in one term", { term: state.term, leader });
  if (state.role.kind !== "follower") becomeFollower(state, state.term, leader, out);
  if (state.suspectedLeader !== null) onSuspectedLeaderContact(state, leader);
  const silence = state.now - state.lastLeaderContact;
  const isKnown = state.role.kind === "follower" && state.role.leader === leader;
  if (state.role.kind === "follower") state.role.leader = leader;
  state.elapsed = 0;
  state.lastLeaderContact = state.now;
  if (isKnown && silence > 0) recordSilence(state, silence);
  if (state.peakDelay.ticks > 0) updateTimeoutExtension(state);
}

/** Leader stickiness: a member that has recently heard from a leader supports no other candidate (end of section 6). */
export function hasLiveLeader(state: RaftState): boolean {
  if (state.role.kind === "leader") return true;
  const hasLeader = state.role.kind === "follower" && state.role.leader !== null;
  const extension = hasLeader ? state.timeoutExtension : 0;
  const isRecent = state.now - state.lastLeaderContact < state.tuning.electionMinTicks + extension;
  return isRecent && hasLeader;
}

/** Aborts the snapshot that is being received. */
export function abortReceive(state: RaftState, out: Output): void {
  if (state.receiving === null) return;
  out.receive.push({ kind: "abort", meta: state.receiving.meta });
  state.receiving = null;
}

function failReads(leader: Leader, out: Output): void {
  for (const read of leader.reads) out.reads.push({ ok: false, id: read.id, reason: "not-leader" });
  for (const id of leader.earlyReads) out.reads.push({ ok: false, id, reason: "not-leader" });
}
