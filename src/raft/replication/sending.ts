// The leader's outgoing messages: appends under flow control, heartbeats and snapshot chunks.
import { assertDefined } from "../../kernel/assert.ts";
import { asIndex, type MemberId } from "../../kernel/ids.ts";
import type { Output } from "../io.ts";
import { MESSAGE_ENTRIES_MAX } from "../limits.ts";
import { trackAppended } from "../membership/configurations.ts";
import { requestChunks, snapshotToSend } from "../snapshots/snapshots.ts";
import type { Leader, RaftState } from "../state.ts";
import { appendEntries, entriesWithin, lastIndex, memoryBytes, termAt, totalBytes } from "./entry-log.ts";
import { becomeSnapshot, canSend, type Progress, recordSent } from "./progress.ts";
import { messageBytes, newSendWindow } from "./send-window.ts";

/** Adds entries of the current term to the leader's own log. */
export function appendAsLeader(state: RaftState, leader: Leader, payloads: readonly Uint8Array[]): void {
  for (const payload of payloads) {
    const entry = { index: asIndex(lastIndex(state.log) + 1), term: state.term, payload };
    appendEntries(state.log, [entry]);
    trackAppended(state, [entry]);
    leader.uncommittedBytes += memoryBytes(entry);
  }
}

export function broadcastAppends(state: RaftState, leader: Leader, out: Output): void {
  for (const [member, progress] of leader.progress) sendAppends(state, member, progress, out);
}

/** Sends entries if flow control allows, or else an empty append to learn the follower's position. */
export function sendAppendOrProbe(state: RaftState, member: MemberId, progress: Progress, out: Output): void {
  if (!sendAppends(state, member, progress, out)) sendOneAppend(state, member, progress, out);
}

/**
 * Sends as much as flow control allows.
 * @returns true if anything was sent or requested
 */
export function sendAppends(state: RaftState, member: MemberId, progress: Progress, out: Output): boolean {
  let sent = false;
  while (progress.next <= lastIndex(state.log) && canSend(progress, state.tuning)) {
    sendOneAppend(state, member, progress, out);
    sent = true;
  }
  return sent;
}

function sendOneAppend(state: RaftState, member: MemberId, progress: Progress, out: Output): void {
  if (progress.mode.kind === "snapshot") return;
  const prevIndex = asIndex(progress.next - 1);
  const prevTerm = termAt(state.log, prevIndex);
  if (prevTerm === undefined) {
    startSnapshot(state, member, progress, out);
    return;
  }
  const bytesMax = messageBytes(progress.window, state.tuning.messageBytesMax);
  const entries = canSend(progress, state.tuning)
    ? entriesWithin(state.log, progress.next, bytesMax, MESSAGE_ENTRIES_MAX)
    : [];
  const { self: from, term, commit } = state;
  out.messages.push({ kind: "append", from, to: member, term, prevIndex, prevTerm, commit, entries });
  recordSent(progress, entries.length, totalBytes(entries));
  recordSentCommit(progress, Math.min(commit, progress.match));
}

export function sendHeartbeat(
  state: RaftState,
  leader: Leader,
  member: MemberId,
  progress: Progress,
  out: Output,
): void {
  const commit = asIndex(Math.min(state.commit, progress.confirmed));
  const { self: from, term } = state;
  out.messages.push({ kind: "heartbeat", from, to: member, term, commit, round: leader.round });
  recordSentCommit(progress, commit);
}

function recordSentCommit(progress: Progress, commit: number): void {
  if (commit > progress.sentCommit) progress.sentCommit = asIndex(commit);
}

function startSnapshot(state: RaftState, member: MemberId, progress: Progress, out: Output): void {
  const meta = assertDefined(
    snapshotToSend(state, progress) ?? undefined,
    "compacted entries without a snapshot",
  );
  becomeSnapshot(progress, meta, state.now);
  requestChunks(state, member, progress, out);
}

/**
 * Resends snapshot chunks after a timeout, starting at the first unacknowledged one. They may be only late, so the
 * smallest window is sent.
 */
export function retrySnapshot(state: RaftState, member: MemberId, progress: Progress, out: Output): void {
  const { mode } = progress;
  if (mode.kind !== "snapshot" || state.now - mode.lastContact < state.tuning.snapshotRetryTicks) return;
  progress.window = newSendWindow();
  // The follower has stored nothing yet, so switch to the newest snapshot.
  if (mode.offset === 0 && (snapshotToSend(state, progress)?.index ?? 0) > mode.meta.index) {
    startSnapshot(state, member, progress, out);
    return;
  }
  mode.lastContact = state.now;
  mode.sentTo = mode.offset;
  requestChunks(state, member, progress, out);
}
