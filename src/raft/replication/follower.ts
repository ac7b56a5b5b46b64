// The follower's side of replication (Raft paper, 5.3 and figure 2, "AppendEntries RPC, receiver implementation").
import { assert } from "../../kernel/assert.ts";
import { asIndex, type LogIndex, type MemberId, type Term } from "../../kernel/ids.ts";
import { becomeCandidate, canCampaign } from "../election/election.ts";
import { abortReceive, onLeaderContact } from "../election/roles.ts";
import type { Output } from "../io.ts";
import { trackAppended } from "../membership/configurations.ts";
import type { Append, Heartbeat, TimeoutNow } from "../messages.ts";
import { findCommittedConflict, reportConflict } from "../repair/commit-guard.ts";
import { detectRollback, verifiedIndex } from "../repair/disk-rollback.ts";
import { mustNotAcknowledge, requestRepair, requestRepairOnce } from "../repair/log-repair.ts";
import type { RaftState } from "../state.ts";
import type { Entry } from "../types.ts";
import { advanceCommit } from "./commit.ts";
import { acknowledge, truncateLog } from "./durability.ts";
import { appendEntries, firstDifference, lastIndex, lastWithTermAtMost, termAt } from "./entry-log.ts";

export function onAppend(state: RaftState, message: Append, out: Output): void {
  onLeaderContact(state, message.from, out);
  requestRepairOnce(state, message.from, out);
  if (mustNotAcknowledge(state)) return;
  const conflict = findCommittedConflict(state, message);
  if (conflict !== null) {
    reportConflict(state, message.from, conflict, out);
    return;
  }
  const { prevIndex, prevTerm, entries } = skipCommitted(state, message);
  if (termAt(state.log, prevIndex) !== prevTerm) {
    reject(state, message, out);
    return;
  }
  const position = firstDifference(state.log, entries);
  const newEntries = entries.slice(position);
  const first = newEntries[0];
  if (first !== undefined) {
    if (first.index <= lastIndex(state.log)) truncateLog(state, first.index);
    appendEntries(state.log, newEntries);
    trackAppended(state, newEntries);
  }
  const match = asIndex(prevIndex + entries.length);
  // Commit only the entries that this message has verified. Later ones may be from another leader.
  advanceCommit(state, asIndex(Math.min(message.commit, match)));
  if (state.receiving !== null && state.receiving.meta.index <= state.commit) abortReceive(state, out);
  acknowledge(state, message.from, match);
}

export function onHeartbeat(state: RaftState, message: Heartbeat, out: Output): void {
  onLeaderContact(state, message.from, out);
  requestRepair(state, message.from, message.round, out);
  if (mustNotAcknowledge(state)) return;
  if (message.commit <= verifiedIndex(state)) advanceCommit(state, message.commit);
  else detectRollback(state, message.from, message.commit, message.round, out);
  out.messages.push({
    kind: "heartbeat-reply",
    from: state.self,
    to: message.from,
    term: state.term,
    round: message.round,
  });
}

/**
 * An entry cannot be split, so on a slow link it can delay the heartbeats behind it for many election timeouts. Its
 * bytes count as contact instead, for both sides. The response names no snapshot, so the leader takes it as contact
 * and nothing else.
 */
export function onPartialMessage(state: RaftState, member: MemberId, out: Output): void {
  const { self: from, term, role } = state;
  if (role.kind === "leader") return;
  if (role.kind === "follower" && role.leader === member) onLeaderContact(state, member, out);
  out.messages.push({ kind: "snapshot-progress", from, to: member, term, index: asIndex(0), offset: 0 });
}

/** Campaigns without a pre-vote, because the leader is transferring leadership. */
export function onTimeoutNow(state: RaftState, message: TimeoutNow, out: Output): void {
  const follows = state.role.kind === "follower" && state.role.leader === message.from;
  if (!follows || !canCampaign(state) || state.healing !== null) return;
  becomeCandidate(state, true, out);
}

/** Committed entries are the same in both logs (leader completeness), so the append can start after them. */
function skipCommitted(
  state: RaftState,
  message: Append,
): { readonly prevIndex: LogIndex; readonly prevTerm: Term; readonly entries: readonly Entry[] } {
  const { prevIndex, entries } = message;
  if (prevIndex >= state.commit) return message;
  const prevTerm = termAt(state.log, state.commit);
  assert(prevTerm !== undefined, "the entry at the commit index must be retained");
  return { prevIndex: state.commit, prevTerm, entries: entries.slice(state.commit - prevIndex) };
}

function reject(state: RaftState, message: Append, out: Output): void {
  const hint = lastWithTermAtMost(state.log, message.prevIndex, message.prevTerm, state.commit);
  out.messages.push({
    kind: "append-rejected",
    from: state.self,
    to: message.from,
    term: state.term,
    prevIndex: message.prevIndex,
    hintIndex: asIndex(hint),
    hintTerm: termAt(state.log, hint) ?? state.log.baseTerm,
  });
}
