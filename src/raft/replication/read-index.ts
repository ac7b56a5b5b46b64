// ReadIndex (dissertation, section 6.4). A read is served at the commit index of its arrival, once a later heartbeat
// round has confirmed leadership with a quorum. No clock is involved. Round numbers are unique within a term, so an old
// response cannot confirm a newer read.

import type { Output } from "../io.ts";
import { PENDING_READS_MAX } from "../limits.ts";
import { quorumValue } from "../membership/membership.ts";
import type { Leader, RaftState } from "../state.ts";

export function onReadIndex(state: RaftState, id: number, out: Output): void {
  const leader = state.role;
  if (leader.kind !== "leader") {
    out.reads.push({ ok: false, id, reason: "not-leader" });
    return;
  }
  if (leader.reads.length + leader.earlyReads.length >= PENDING_READS_MAX) {
    out.reads.push({ ok: false, id, reason: "overloaded" });
    return;
  }
  // A leader's commit index may be stale until its own no-op commits.
  if (state.commit < leader.termStart) leader.earlyReads.push(id);
  else enqueue(state, leader, id);
}

/** Starts the reads that arrived before the term's no-op was committed. */
export function promoteEarlyReads(state: RaftState, leader: Leader): void {
  if (leader.earlyReads.length === 0 || state.commit < leader.termStart) return;
  for (const id of leader.earlyReads.splice(0)) enqueue(state, leader, id);
}

/** Completes the reads whose round a quorum has acknowledged. */
export function completeReads(state: RaftState, leader: Leader, out: Output): void {
  if (leader.reads.length === 0) return;
  const confirmed = quorumValue(state.membership, (member) =>
    member === state.self ? leader.round : (leader.progress.get(member)?.round ?? 0),
  );
  let count = 0;
  for (const read of leader.reads) {
    if (read.round > confirmed) break;
    out.reads.push({ ok: true, id: read.id, index: read.index });
    count++;
  }
  if (count > 0) leader.reads.splice(0, count);
}

/** All reads of one step share one round, which is sent when the step ends. */
function enqueue(state: RaftState, leader: Leader, id: number): void {
  if (!leader.roundPending) {
    leader.round++;
    leader.roundPending = true;
  }
  leader.reads.push({ id, index: state.commit, round: leader.round });
}
