// The way down: any role to follower. The ways up are in election.ts.
import { assert } from "../../kernel/assert.ts";
import type { MemberId, Term } from "../../kernel/ids.ts";
import type { Output } from "../io.ts";
import { restartHealing } from "../replication/healing.ts";
import type { Leader, RaftState } from "../state.ts";
import { adaptPatience, noteSilence } from "./failure-detection.ts";
import { drawTimeout } from "./timeouts.ts";

/** Follows in the given term. The vote is kept unless the term is new (Raft paper, figure 2, "all servers"). */
export function becomeFollower(state: RaftState, term: Term, leader: MemberId | null, out: Output): void {
  assert(term >= state.term, "terms never decrease", { term, current: state.term });
  if (state.role.kind === "leader") failReads(state.role, out);
  if (term > state.term) {
    giveUpLeader(state);
    state.term = term;
    state.votedFor = null;
    restartHealing(state);
  }
  state.role = { kind: "follower", leader };
  resetElectionTimer(state);
  if (leader !== null) state.leaderHeardAt = state.now;
}

/** Starts the wait for the next election with a fresh timeout. */
export function resetElectionTimer(state: RaftState): void {
  state.elapsed = 0;
  state.timeout = drawTimeout(state.tuning, state.membership, state.self, state.random);
  adaptPatience(state);
}

/** Another election begins. The leader may have been silent only, which it then says itself. */
export function giveUpLeader(state: RaftState): void {
  const { role, leaderHeardAt: heardAt } = state;
  if (role.kind === "follower" && role.leader !== null) state.givenUp = { leader: role.leader, heardAt };
}

/** The member speaks as a leader: if it is the one that was given up, it was alive all the time. */
export function hearGivenUp(state: RaftState, leader: MemberId): void {
  const { givenUp, now } = state;
  if (givenUp?.leader !== leader) return;
  state.givenUp = null;
  noteSilence(state, now - givenUp.heardAt);
}

/** Notes a sign of life from the leader of the current term. */
export function hearLeader(state: RaftState, leader: MemberId, out: Output): void {
  assert(state.role.kind !== "leader", "two leaders in one term", { term: state.term, leader });
  if (state.role.kind !== "follower") becomeFollower(state, state.term, leader, out);
  if (state.givenUp !== null) hearGivenUp(state, leader);
  const silence = state.now - state.leaderHeardAt;
  const isKnown = state.role.kind === "follower" && state.role.leader === leader;
  if (state.role.kind === "follower") state.role.leader = leader;
  state.elapsed = 0;
  state.leaderHeardAt = state.now;
  if (isKnown && silence > 0) noteSilence(state, silence);
  if (state.lateness.late > 0) adaptPatience(state);
}

/**
 * True while a leader is alive for all this member knows: then it supports no other candidate (section 6, end).
 */
export function hasLiveLeader(state: RaftState): boolean {
  if (state.role.kind === "leader") return true;
  const isLed = state.role.kind === "follower" && state.role.leader !== null;
  const patience = isLed ? state.patience : 0;
  const heard = state.now - state.leaderHeardAt < state.tuning.electionMinTicks + patience;
  return heard && isLed;
}

/** Gives up the snapshot that is being received. */
export function abortReceive(state: RaftState, out: Output): void {
  if (state.receiving === null) return;
  out.receive.push({ kind: "abort", meta: state.receiving.meta });
  state.receiving = null;
}

function failReads(leader: Leader, out: Output): void {
  for (const read of leader.reads) out.reads.push({ ok: false, id: read.id, reason: "not-leader" });
  for (const id of leader.earlyReads) out.reads.push({ ok: false, id, reason: "not-leader" });
}
