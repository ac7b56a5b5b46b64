// A follower whose disk was rolled back (restored from a disk snapshot or a copy) starts with a valid log and cannot
// detect the loss. The log may lack entries that it acknowledged, or have uncommitted entries of an older term in their
// place. The leader's match index is then wrong, so neither side relies on it alone.
//
// The follower commits only up to `verifiedIndex`. A heartbeat with a higher commit index proves the rollback.
//
// The leader's heartbeats commit only entries acknowledged since the follower last connected (`Progress.confirmed`),
// and the leader checks the match index with an append after a reconnect.
//
// A follower that detects a rollback repairs its log like a corrupt one (log-repair.ts) and does not vote until it is
// done. Before it hears from a leader it votes normally: docs/internals/safety.md states that limit.
import { asIndex, type LogIndex, type MemberId } from "../../kernel/ids.ts";
import { below } from "../../kernel/random.ts";
import type { Output } from "../io.ts";
import { REPAIR_NONCES } from "../limits.ts";
import type { AppendRejected, RepairTarget } from "../messages.ts";
import { lastIndex, lastTerm } from "../replication/entry-log.ts";
import type { Progress } from "../replication/progress.ts";
import { knownLeader, newRepairState, type RaftState } from "../state.ts";
import { requestRepair } from "./log-repair.ts";

/**
 * Marks an unsolicited `repair-target`, whose index is what the follower had acknowledged. No request uses this nonce.
 */
export const LOSS_NOTICE_NONCE = REPAIR_NONCES;

/** Up to this index the follower's log is known to equal the log of the current leader. */
export function verifiedIndex({ log, term, commit, acknowledged }: RaftState): LogIndex {
  // Only this term's leader creates entries of this term (log matching, Raft paper, section 5.3).
  if (lastTerm(log) === term) return lastIndex(log);
  return asIndex(Math.max(commit, acknowledged.term === term ? acknowledged.index : 0));
}

/**
 * Starts log repair if the leader's match index is beyond what this follower can verify.
 * @param acknowledged what the follower has acknowledged according to the leader
 * @param round the heartbeat's round, or 0 for another message
 */
export function detectRollback(
  state: RaftState,
  leader: MemberId,
  acknowledged: LogIndex,
  round: number,
  out: Output,
): void {
  if (state.healing !== null || acknowledged <= verifiedIndex(state)) return;
  const reason =
    "this log lacks entries that this member has acknowledged: its data directory is an older copy, " +
    "or the end of the log was lost. The leader repairs it";
  const fields = { last: lastIndex(state.log), acknowledged, reason };
  out.logEvents.push({ level: "warn", event: "raft.log-lost", fields });
  state.healing = newRepairState("damage", below(state.random, REPAIR_NONCES));
  requestRepair(state, leader, round, out);
}

export function onLossNotice(state: RaftState, { from, index }: RepairTarget, out: Output): void {
  if (knownLeader(state) === from) detectRollback(state, from, index, 0, out);
}

/** On the leader: a new connection may come from a new process with a different disk. */
export function onConnected(state: RaftState, member: MemberId): void {
  const progress = state.role.kind === "leader" ? state.role.progress.get(member) : undefined;
  if (progress !== undefined) progress.confirmed = asIndex(0);
}

/** On the leader: true if the follower rejects an entry that it has acknowledged. */
export function indicatesLoss(
  { match, confirmed }: Progress,
  { prevIndex, hintIndex }: AppendRejected,
): boolean {
  return hintIndex < match || (prevIndex === match && confirmed < match);
}

/** On the leader: tells the follower what it had acknowledged. */
export function sendLossNotice(state: RaftState, member: MemberId, { match }: Progress, out: Output): void {
  const { self: from, term } = state;
  out.logEvents.push({
    level: "warn",
    event: "raft.follower-log-lost",
    fields: { member, acknowledged: match },
  });
  out.messages.push({
    kind: "repair-target",
    from,
    to: member,
    term,
    index: match,
    nonce: LOSS_NOTICE_NONCE,
  });
}
