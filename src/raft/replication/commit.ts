// The commit index. It only grows and never passes the end of the log. It is persisted with other writes, or on its own
// when idle, so that committed entries stay protected after a restart (commit-guard.ts).
import { assert } from "../../kernel/assert.ts";
import { asIndex, type LogIndex } from "../../kernel/ids.ts";
import type { RaftState } from "../state.ts";
import { lastIndex } from "./entry-log.ts";

/** Advances the commit index. The newly committed entries are output at the end of the step. */
export function advanceCommit(state: RaftState, index: LogIndex): void {
  if (index <= state.commit) return;
  assert(index <= lastIndex(state.log), "commit past the end of the log", {
    index,
    lastIndex: lastIndex(state.log),
  });
  state.commit = index;
}

/** Returns the highest index known to be committed, now or before the restart. These entries are never replaced. */
export function knownCommitIndex({ commit, recoveredCommit }: RaftState): LogIndex {
  return asIndex(Math.max(commit, recoveredCommit));
}

/** True if the commit index should be persisted on its own. */
export function isCommitFlushDue(state: RaftState): boolean {
  return ticksUntilCommitFlush(state) <= 0;
}

/** Returns the ticks until the commit index should be persisted on its own. */
export function ticksUntilCommitFlush({ commit, durability, now, tuning }: RaftState): number {
  if (commit <= durability.persistedCommit || durability.pending.length > 0) return Number.POSITIVE_INFINITY;
  return tuning.commitFlushTicks - (now - durability.issuedAt);
}
