// Log repair: a member that has lost data must not vote as if it still had it. `RaftState.healing` tracks the repair.
// There are two kinds of loss.
//
// "damage": the log was corrupt or unreadable and has been truncated. The term and vote are intact. The member may
// append and acknowledge entries. Until a leader of its term or a later one has restored its log, it does not campaign,
// and it votes only if it knows where the log ended (`lostEnd`).
//
// "amnesia": the disk is empty, which is either a first start or a wiped disk. Terms and votes may be lost too, so the
// member acknowledges neither entries nor heartbeat rounds until a leader has confirmed that it is current. Its vote
// counts only in a unanimous election.
//
// The member sends a repair request to the leader. The leader resets the member's match index and responds with its own
// last index as the target. The repair is complete when the log is durable up to the target in the same term. Every
// earlier acknowledgment that was counted is at or below the target.
//
// Safety argument. Let e be an entry committed by the leader of term S with quorum Q, and let B be a member of Q that
// lost it. Assume that only a minority of voters is without its data at any time.
//
// 1. A leader elected without B's vote has e, because its voters intersect Q in a member that still has e (Raft paper,
// 5.4.3). So does a leader elected with amnesiac votes: that election is unanimous, and a member that has e rejects a
// candidate without it.
//
// 2. Damage, with leader L of term T. B's term is intact, so T >= S. L was elected either with B's vote from before the
// loss or without B, so it has every entry committed before term T. If T = S, L itself sent e. So e is at or below L's
// last index when L responds. A delayed acknowledgment from before the loss is for an entry that L sent earlier, which
// is also at or below the target. This is why the target comes from an explicit response and not from an append.
//
// 3. Amnesia. L responds to a voter only after every other voter has acknowledged a round sent after the request. B may
// have voted or acknowledged entries in a term S > T that L does not know of. That term's candidate reached term S
// before B lost its disk, so it cannot acknowledge L in term T afterwards. Nor can any other member that voted in S.
// Once all have responded, no such term exists. With only a quorum of responses, B could vote a second time in a term
// in which a candidate still holds its forgotten vote.
//
// 4. In term T itself, B may have voted for a candidate other than L. It records L as its vote, so it cannot vote
// again.
//
// 5. Bootstrap needs all initial members. With only a majority, a wiped member and a member that never received an
// entry could elect each other and lose what the third had committed.
//
// The request and response carry a per-process nonce, so that a response to an earlier process is ignored. A voter
// cannot be removed while a remaining voter is being repaired, because the quorum might need that vote. The name of a
// removed member must not be reused.
import type { LogIndex, MemberId } from "../../kernel/ids.ts";
import type { Output } from "../io.ts";
import type { RepairTarget } from "../messages.ts";
import { lastIndex } from "../replication/entry-log.ts";
import { newRepairState, type RaftState } from "../state.ts";

/** Returns the repair flag for the hard state. An empty log implies it, so a first start writes nothing. */
export function repairFlagToPersist(state: RaftState): boolean {
  if (state.healing === null) return false;
  if (state.healing.kind === "damage") return true;
  return state.healing.flagRequired || (lastIndex(state.log) > 0 && !state.healing.inFirstWrite);
}

/** True while this member must not acknowledge entries or heartbeat rounds. */
export function mustNotAcknowledge(state: RaftState): boolean {
  return state.healing?.kind === "amnesia" && state.healing.target === null;
}

/** True if this member's vote counts only in a unanimous election. */
export function isAmnesiac(state: RaftState): boolean {
  return state.healing?.kind === "amnesia";
}

/**
 * Restarts the repair with the leader of a new term. The flag on disk stays set, because a snapshot from the previous
 * term may still be written and would make the log look complete.
 */
export function restartRepair(state: RaftState): void {
  if (state.healing === null) return;
  const { kind, nonce, flagRequired } = state.healing;
  state.healing = { ...newRepairState(kind, nonce), flagRequired };
}

/** Sends a repair request on the first message from the leader. Each heartbeat repeats it until the leader responds. */
export function requestRepairOnce(state: RaftState, leader: MemberId, out: Output): void {
  if (state.healing !== null && !state.healing.requested) requestRepair(state, leader, 0, out);
}

/** @param round the round of the heartbeat that this responds to, or 0 */
export function requestRepair(state: RaftState, leader: MemberId, round: number, out: Output): void {
  const { healing, self: from, term } = state;
  if (healing === null || healing.target !== null) return;
  healing.requested = true;
  const amnesia = healing.kind === "amnesia";
  const { nonce } = healing;
  out.messages.push({
    kind: "repair-request",
    from,
    to: leader,
    term,
    amnesia,
    round,
    nonce,
  });
}

/** Records the leader's target. From now on this member may acknowledge entries. */
export function onRepairTarget(state: RaftState, message: RepairTarget): void {
  const follows = state.role.kind === "follower" && state.role.leader === message.from;
  if (!follows || state.healing?.nonce !== message.nonce || state.healing.target !== null) return;
  state.healing.target = message.index;
  // The lost data may include a vote in this term. Recording one prevents a second.
  state.votedFor ??= message.from;
}

/** Call before acknowledging entries up to `match`, to check whether the target is reached. */
export function checkRepairTarget(state: RaftState, match: LogIndex): void {
  const { healing } = state;
  if (healing?.target == null || match < healing.target) return;
  healing.reached = true;
  const { unwrittenFrom, written } = state.durability;
  healing.inFirstWrite ||= unwrittenFrom === 1 && state.log.baseIndex === 0 && !written.healing;
}

/** Records which write makes the log durable up to the target. */
export function bindRepairToWrite(state: RaftState): void {
  const { healing } = state;
  if (healing?.reached === true) healing.completeAfterWrite ??= state.durability.lastWrite;
}

/**
 * Finishes the repair once that write is durable. The same step clears the flag on disk.
 * @param durable the number of the last durable write
 */
export function finishRepair(state: RaftState, durable: number, out: Output): void {
  const { healing } = state;
  if (healing === null || healing.completeAfterWrite === null || healing.completeAfterWrite > durable) return;
  out.logEvents.push({
    level: "info",
    event: "raft.log-repaired",
    fields: { kind: healing.kind, target: healing.target },
  });
  state.healing = null;
  state.lostEnd = null;
}

/**
 * A stored snapshot would make an amnesiac member look intact after a restart, so the repair flag must be durable
 * first. Requests the flag, and returns true once a snapshot may be stored.
 */
export function prepareToStoreSnapshot(state: RaftState): boolean {
  if (state.healing?.kind !== "amnesia") return true;
  state.healing.flagRequired = true;
  return state.durability.written.healing && state.durability.pending.length === 0;
}
