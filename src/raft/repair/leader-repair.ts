// The leader's side of log repair (log-repair.ts): decides when it is safe to send a repair target.
import { assert } from "../../kernel/assert.ts";
import { asIndex, type MemberId } from "../../kernel/ids.ts";
import type { Output } from "../io.ts";
import { allVoters, isVoter, quorumValue } from "../membership/membership.ts";
import type { RepairRequest } from "../messages.ts";
import { lastIndex } from "../replication/entry-log.ts";
import { resetProgress } from "../replication/progress.ts";
import { sendAppendOrProbe } from "../replication/sending.ts";
import type { Leader, RaftState } from "../state.ts";

/**
 * Responds immediately if the member's log was corrupt. If its disk was empty (amnesia), responds after a heartbeat
 * round has proved that there is no newer leader.
 */
export function handleRepairRequest(
  state: RaftState,
  leader: Leader,
  message: RepairRequest,
  out: Output,
): void {
  const progress = leader.progress.get(message.from);
  assert(progress !== undefined, "a repair request must come from a known member", { from: message.from });
  progress.repairTarget = lastIndex(state.log);
  // An amnesiac member cannot confirm reads, but it does confirm that it is not a newer leader.
  if (message.amnesia && message.round <= leader.round && message.round > progress.respondedRound) {
    progress.respondedRound = message.round;
  }
  const alreadyServed = message.round > 0 && message.round <= progress.repairRound;
  if (!alreadyServed && !message.amnesia) sendRepairTarget(state, leader, message.from, message.nonce, out);
  else if (!alreadyServed && leader.repairRequests.get(message.from)?.nonce !== message.nonce) {
    if (!leader.roundPending) leader.round++;
    leader.roundPending = true;
    leader.repairRequests.set(message.from, { round: leader.round, nonce: message.nonce });
  }
  sendConfirmedRepairTargets(state, leader, out);
}

/** Sends targets to the members whose round is confirmed. */
export function sendConfirmedRepairTargets(state: RaftState, leader: Leader, out: Output): void {
  for (const [member, { round, nonce }] of leader.repairRequests) {
    if (!isConfirmed(state, leader, member, round)) continue;
    leader.repairRequests.delete(member);
    sendRepairTarget(state, leader, member, nonce, out);
  }
}

/**
 * An amnesiac voter may have voted in any later term, so all other voters must respond after its request. A learner has
 * no vote, so a quorum is enough.
 */
function isConfirmed(state: RaftState, leader: Leader, member: MemberId, round: number): boolean {
  const { membership, self } = state;
  if (!isVoter(membership, member)) {
    const ackedRound = (other: MemberId): number => leader.progress.get(other)?.round ?? 0;
    return quorumValue(membership, (other) => (other === self ? leader.round : ackedRound(other))) >= round;
  }
  return allVoters(membership).every(
    (voter) =>
      voter === member || voter === self || (leader.progress.get(voter)?.respondedRound ?? 0) >= round,
  );
}

function sendRepairTarget(
  state: RaftState,
  leader: Leader,
  member: MemberId,
  nonce: number,
  out: Output,
): void {
  const progress = leader.progress.get(member);
  if (progress === undefined) return;
  const index = lastIndex(state.log);
  resetProgress(progress, asIndex(index + 1));
  const { self: from, term } = state;
  out.logEvents.push({ level: "info", event: "raft.repair-started", fields: { member, target: index } });
  out.messages.push({ kind: "repair-target", from, to: member, term, index, nonce });
  sendAppendOrProbe(state, member, progress, out);
  // If the target is lost, the member asks again in a later round.
  progress.repairRound = leader.round;
  leader.round++;
}
