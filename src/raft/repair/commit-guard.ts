// Protects committed entries from being overwritten. Normally a leader has all of them. But if a majority silently
// loses the tails of its logs, it can elect a leader without some, and the remaining members hold the only copies.
//
// Each member persists the commit index with its other writes, or after `commitFlushTicks` (0.5 s) without one. After a
// restart it protects those entries, but applies them only when a leader confirms the commit.
//
// A candidate that lacks a committed entry receives a `commit-conflict`, and stops campaigning until it has the entry. A
// member that has it is elected instead, and nothing is lost.
//
// If a leader tries to replace a committed entry, the follower objects and both exit. Only an operator can choose
// between two histories, and the error message explains how.
import { assert } from "../../kernel/assert.ts";
import type { LogIndex, MemberId, Term } from "../../kernel/ids.ts";
import { becomeFollower, hasLiveLeader } from "../election/roles.ts";
import type { Output } from "../io.ts";
import type { Append, CommitConflict, PreVote, Vote } from "../messages.ts";
import { knownCommitIndex } from "../replication/commit.ts";
import { termAt } from "../replication/entry-log.ts";
import type { RaftState } from "../state.ts";

/** Recommends neither side, because the leader may have acknowledged writes that the other member lacks. */
const CONFLICT_ADVICE =
  "Each side may hold acknowledged writes that the other lacks. Stop all masters, keep every data directory, " +
  "and compare them with tepui recover --compare (docs/guides/backup-and-recovery.md)";

/** Two members have conflicting committed entries. An operator must choose between them. */
export class HistoryConflictError extends Error {
  constructor(message: string) {
    super(message);
    this.name = "HistoryConflictError";
  }
}

/** Returns the first committed entry that the append would replace. Always null unless data was lost. */
export function findCommittedConflict(
  state: RaftState,
  { prevIndex, prevTerm, entries }: Append,
): LogIndex | null {
  const committed = knownCommitIndex(state);
  if (prevIndex > committed) return null;
  if (conflictsAt(state, prevIndex, prevTerm)) return prevIndex;
  for (const { index, term } of entries) {
    if (index > committed) return null;
    if (conflictsAt(state, index, term)) return index;
  }
  return null;
}

/** True if the log has an entry with another term at this index. Compacted entries cannot be checked. */
export function conflictsAt({ log }: RaftState, index: LogIndex, term: Term): boolean {
  const ownTerm = termAt(log, index);
  return ownTerm !== undefined && ownTerm !== term;
}

/** Objects to the leader and makes this member exit. */
export function reportConflict(state: RaftState, leader: MemberId, index: LogIndex, out: Output): void {
  const last = knownCommitIndex(state);
  const lost = index === last ? `entry ${last}` : `entries ${index} to ${last}`;
  out.messages.push(commitConflict(state, leader, last));
  out.conflict =
    `leader ${leader} lacks ${lost}, which the cluster had committed and this member (${state.self}) ` +
    `still holds: a majority has lost the tails of its logs. This member has not discarded anything. ${CONFLICT_ADVICE}`;
}

/** Reports a commit conflict if the candidate lacks a committed entry and there is no live leader. */
export function objectIfBehind(
  state: RaftState,
  { from, lastIndex, lastTerm }: PreVote | Vote,
  out: Output,
): void {
  const index = knownCommitIndex(state);
  const term = termAt(state.log, index);
  assert(term !== undefined, "the entry at the commit index must be retained", { index });
  if (lastTerm > term || (lastTerm === term && lastIndex >= index) || hasLiveLeader(state)) return;
  out.messages.push(commitConflict(state, from, index));
}

export function onCommitConflict(
  state: RaftState,
  { from, index, entryTerm }: CommitConflict,
  out: Output,
): void {
  if (!lacks(state, index, entryTerm)) return;
  if (state.role.kind === "leader") {
    out.conflict =
      `this member (${state.self}) is the leader but lacks entry ${index}, which the cluster had committed and ${from} still holds: ` +
      `a majority has lost the tails of its logs. ${CONFLICT_ADVICE}`;
    return;
  }
  state.missingEntry = { index, term: entryTerm };
  const fields = {
    member: from,
    index,
    reason: "a committed entry is missing from this log: another member must become the leader",
  };
  out.logEvents.push({ level: "warn", event: "raft.lacks-committed", fields });
  if (state.role.kind !== "follower") becomeFollower(state, state.term, null, out);
}

/** True while this member lacks an entry that it knows to be committed. */
export function lacksCommitted(state: RaftState): boolean {
  return state.missingEntry !== null && lacks(state, state.missingEntry.index, state.missingEntry.term);
}

function lacks({ log }: RaftState, index: LogIndex, term: Term): boolean {
  return index > log.baseIndex && termAt(log, index) !== term;
}

function commitConflict(state: RaftState, to: MemberId, index: LogIndex): CommitConflict {
  const { self: from, term, log } = state;
  return { kind: "commit-conflict", from, to, term, index, entryTerm: termAt(log, index) ?? log.baseTerm };
}
