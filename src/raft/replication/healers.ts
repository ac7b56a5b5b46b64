// The leader's side of log repair (log-repair.ts): decides when it is safe to send a repair target.
import { assert } from "../../kernel/assert.ts";
import { asIndex, type MemberId } from "../../kernel/ids.ts";
import type { Output } from "../io.ts";
import { everyVoter, isVoter, quorumValue } from "../membership/membership.ts";
import type { HealRequest } from "../messages.ts";
import type { Leader, RaftState } from "../state.ts";
import { lastIndex } from "./entry-log.ts";
import { forget } from "./progress.ts";
import { sendSomething } from "./sending.ts";

/** Responds to a corrupt log immediately, and to amnesia after a round has proved that there is no newer leader. */
export function onHealRequest(state: RaftState, leader: Leader, message: HealRequest, out: Output): void {
  const progress = leader.progress.get(message.from);
  assert(progress !== undefined, "a repair request must come from a known member", { from: message.from });
  progress.healsAt = lastIndex(state.log);
  // An amnesiac member cannot confirm reads, but it does confirm that it is not a newer leader.
  if (message.amnesia && message.round <= leader.round && message.round > progress.answered) {
    progress.answered = message.round;
  }
  const answered = message.round > 0 && message.round <= progress.healedAt;
  if (!answered && !message.amnesia) answer(state, leader, message.from, message.nonce, out);
  else if (!answered && leader.heals.get(message.from)?.nonce !== message.nonce) {
    if (!leader.roundWanted) leader.round++;
    leader.roundWanted = true;
    leader.heals.set(message.from, { round: leader.round, nonce: message.nonce });
  }
  answerHeals(state, leader, out);
}

/** Sends targets to the members whose round is confirmed. */
export function answerHeals(state: RaftState, leader: Leader, out: Output): void {
  for (const [member, { round, nonce }] of leader.heals) {
    if (!isConfirmed(state, leader, member, round)) continue;
    leader.heals.delete(member);
    answer(state, leader, member, nonce, out);
  }
}

/**
 * An amnesiac voter may have voted in any later term, so all other voters must respond after its request. A learner has
 * no vote, so a quorum is enough.
 */
function isConfirmed(state: RaftState, leader: Leader, member: MemberId, round: number): boolean {
  const { membership, self } = state;
  if (!isVoter(membership, member)) {
    const heard = (other: MemberId): number => leader.progress.get(other)?.round ?? 0;
    return quorumValue(membership, (other) => (other === self ? leader.round : heard(other))) >= round;
  }
  return everyVoter(membership).every(
    (voter) => voter === member || voter === self || (leader.progress.get(voter)?.answered ?? 0) >= round,
  );
}

function answer(state: RaftState, leader: Leader, member: MemberId, nonce: number, out: Output): void {
  const progress = leader.progress.get(member);
  if (progress === undefined) return;
  const index = lastIndex(state.log);
  forget(progress, asIndex(index + 1));
  const { self: from, term } = state;
  out.trace.push({ level: "info", event: "raft.repair-started", facts: { member, target: index } });
  out.messages.push({ kind: "heal-target", from, to: member, term, index, nonce });
  sendSomething(state, member, progress, out);
  // If the target is lost, the member asks again in a later round.
  progress.healedAt = leader.round;
  leader.round++;
}
