// Snapshots in the core: chunked transfer to a follower, and log compaction (section 7). The driver does the I/O that
// the core requests.
import { assert } from "../../kernel/assert.ts";
import type { LogIndex, MemberId } from "../../kernel/ids.ts";
import { abortReceive, onLeaderContact } from "../election/roles.ts";
import type { Output } from "../io.ts";
import { SENT_SNAPSHOTS_MAX } from "../limits.ts";
import { trackCompacted } from "../membership/configurations.ts";
import type { SnapshotChunk, SnapshotProgress } from "../messages.ts";
import { conflictsAt, reportConflict } from "../repair/commit-guard.ts";
import { mustNotAcknowledge, prepareToStoreSnapshot, requestRepairOnce } from "../repair/log-repair.ts";
import { advanceCommit, knownCommitIndex } from "../replication/commit.ts";
import { acknowledge, resetLog, sendDurable } from "../replication/durability.ts";
import { compactTo, termAt } from "../replication/entry-log.ts";
import { becomeSnapshot, type Progress } from "../replication/progress.ts";
import { messageBytes, recordInflight } from "../replication/send-window.ts";
import type { RaftState } from "../state.ts";
import type { SnapshotMeta } from "../types.ts";

/** On the leader: records the follower's offset and requests the next chunks. */
export function onSnapshotProgress(state: RaftState, message: SnapshotProgress, out: Output): void {
  if (state.role.kind !== "leader") return;
  const progress = state.role.progress.get(message.from);
  if (progress === undefined) return;
  progress.lastContact = state.now;
  const { mode } = progress;
  if (mode.kind !== "snapshot" || mode.meta.index !== message.index) return;
  // The follower has stored nothing yet, so switch to the newest snapshot.
  if (message.offset === 0 && switchToNewest(state, progress)) {
    requestChunks(state, message.from, progress, out);
    return;
  }
  // A duplicate offset. The next chunks are already in flight, and the retry timer covers their loss.
  // Each chunk after a lost first one gets offset 0, and a restart for each would resend the window without a pause.
  const mayRestart = message.offset === 0 && mode.restartedAt !== state.now;
  if (message.offset === mode.offset && !mayRestart) return;
  if (message.offset === 0) mode.restartedAt = state.now;
  // The offset is outside the window, for example because the follower restarted. Resume from there.
  const restart = message.offset === 0 || message.offset < mode.offset || message.offset > mode.sentTo;
  if (restart) mode.sentTo = message.offset;
  mode.offset = message.offset;
  mode.lastContact = state.now;
  requestChunks(state, message.from, progress, out);
}

/** The snapshot that was being sent to the member cannot be read any more. */
export function onSnapshotGone(state: RaftState, member: MemberId, meta: SnapshotMeta, out: Output): void {
  const progress = state.role.kind === "leader" ? state.role.progress.get(member) : undefined;
  if (progress?.mode.kind !== "snapshot" || progress.mode.meta.index !== meta.index) return;
  if (switchToNewest(state, progress)) requestChunks(state, member, progress, out);
}

/** @returns false if there is no newer snapshot than the one being sent */
function switchToNewest(state: RaftState, progress: Progress): boolean {
  const newest = snapshotToSend(state, progress);
  const { mode } = progress;
  if (mode.kind !== "snapshot" || newest === null || newest.index <= mode.meta.index) return false;
  becomeSnapshot(progress, newest, state.now);
  return true;
}

/**
 * Chooses the snapshot for a new transfer. Normally that is the newest. If the maximum number is already pinned, it is
 * the newest pinned one that the log continues, so that no other transfer has to restart.
 */
export function snapshotToSend(state: RaftState, to: Progress): SnapshotMeta | null {
  const { snapshot } = state;
  const others = liveFollowers(state).flatMap((progress) =>
    progress !== to && progress.mode.kind === "snapshot" ? [progress.mode.meta] : [],
  );
  const indexes = new Set(others.map(({ index }) => index));
  if (snapshot === null || indexes.size < SENT_SNAPSHOTS_MAX || indexes.has(snapshot.index)) return snapshot;
  const useful = others.filter(({ index }) => index >= state.log.baseIndex);
  return useful.sort((a, b) => b.index - a.index)[0] ?? snapshot;
}

/**
 * Requests the chunks that fit in the window. The core does not know the snapshot's size, so some may start past its
 * end.
 */
export function requestChunks(state: RaftState, member: MemberId, progress: Progress, out: Output): void {
  const { mode } = progress;
  const { term, tuning } = state;
  if (mode.kind !== "snapshot") return;
  const { meta } = mode;
  const length = messageBytes(progress.window, tuning.snapshotChunkBytes);
  const end = mode.offset + tuning.snapshotWindowChunks * length;
  while (mode.sentTo < end) {
    out.chunkRequests.push({ to: member, term, meta, offset: mode.sentTo, length });
    mode.sentTo += length;
  }
  recordInflight(progress.window, mode.sentTo - mode.offset);
}

/** On the follower: accepts chunks in order, and responds to any other chunk with the expected offset. */
export function onSnapshotChunk(state: RaftState, message: SnapshotChunk, out: Output): void {
  onLeaderContact(state, message.from, out);
  requestRepairOnce(state, message.from, out);
  if (mustNotAcknowledge(state)) return;
  const { meta } = message;
  // The log already contains the snapshot's entries and must be retained (figure 13, step 6).
  if (meta.index <= state.commit || termAt(state.log, meta.index) === meta.term) {
    advanceCommit(state, meta.index);
    abortReceive(state, out);
    acknowledge(state, message.from, state.commit);
    return;
  }
  if (meta.index <= knownCommitIndex(state) && conflictsAt(state, meta.index, meta.term)) {
    reportConflict(state, message.from, meta.index, out);
    return;
  }
  if (!prepareToStoreSnapshot(state)) {
    sendDurable(state, progressMessage(state, message.from, meta, 0));
    return;
  }
  if (!isReceiving(state, meta) || state.receiving?.digest !== message.digest) {
    beginReceive(state, message, out);
  }
  const { receiving } = state;
  if (receiving === null) return;
  receiving.from = message.from;
  if (receiving.complete) return;
  if (message.offset !== receiving.offset) {
    sendProgress(state, message.from, meta, receiving.offset, out);
    return;
  }
  receiving.offset += message.bytes.length;
  receiving.complete = message.done;
  out.receive.push({ kind: "chunk", meta, offset: message.offset, bytes: message.bytes, done: message.done });
}

/** A chunk is written, so request the next. */
export function onChunkStored(state: RaftState, meta: SnapshotMeta, offset: number, out: Output): void {
  const { receiving } = state;
  if (receiving === null || !isReceiving(state, meta) || receiving.complete) return;
  if (follows(state, receiving.from)) sendProgress(state, receiving.from, meta, offset, out);
}

/** The received snapshot is durable. It replaces the log unless the log matches it by now. */
export function onSnapshotReceived(state: RaftState, meta: SnapshotMeta, out: Output): void {
  const from = state.receiving?.from;
  if (isReceiving(state, meta)) state.receiving = null;
  assert(meta.index > (state.snapshot?.index ?? 0), "the snapshot index must increase", {
    index: meta.index,
  });
  state.snapshot = meta;
  if (meta.index <= state.commit || termAt(state.log, meta.index) === meta.term) {
    advanceCommit(state, meta.index);
  } else {
    resetLog(state, meta);
    state.commit = meta.index;
    out.restore = meta;
  }
  const leader = state.role.kind === "follower" ? state.role.leader : null;
  if (leader !== null && leader === from) acknowledge(state, leader, meta.index);
}

/** Tells the leader to restart the transfer instead of waiting for its retry timer. */
export function onReceiveFailed(state: RaftState, meta: SnapshotMeta, out: Output): void {
  const { receiving } = state;
  if (receiving === null || !isReceiving(state, meta)) return;
  state.receiving = null;
  if (follows(state, receiving.from)) sendProgress(state, receiving.from, meta, 0, out);
}

/** A snapshot of the local state machine is durable. */
export function onSnapshotSaved(state: RaftState, meta: SnapshotMeta): void {
  assert(meta.index <= state.commit, "a snapshot must be at a committed index", { index: meta.index });
  if (meta.index <= (state.snapshot?.index ?? 0)) return;
  state.snapshot = meta;
}

export function onCompact(state: RaftState, upTo: LogIndex): void {
  assert(upTo <= (state.snapshot?.index ?? 0), "cannot compact entries that no snapshot covers", { upTo });
  compactTo(state.log, upTo);
  trackCompacted(state, state.log.baseIndex);
}

/** Returns up to SENT_SNAPSHOTS_MAX snapshots that are being sent to live followers, newest first. */
export function snapshotsBeingSent(state: RaftState): readonly LogIndex[] {
  const sent = liveFollowers(state).flatMap(({ mode }) =>
    mode.kind === "snapshot" ? [mode.meta.index] : [],
  );
  return [...new Set(sent)].sort((a, b) => b - a).slice(0, SENT_SNAPSHOTS_MAX);
}

/** Returns the lowest index after which a live follower still needs entries, or null if there is none. */
export function lowestNeededIndex(state: RaftState): LogIndex | null {
  const pinned = new Set(snapshotsBeingSent(state));
  let lowest: LogIndex | null = null;
  for (const { mode, match } of liveFollowers(state)) {
    const from = mode.kind === "snapshot" ? mode.meta.index : match;
    const isKnown = mode.kind === "snapshot" ? pinned.has(from) : from > 0;
    if (isKnown && from >= state.log.baseIndex && (lowest === null || from < lowest)) lowest = from;
  }
  return lowest;
}

function liveFollowers(state: RaftState): readonly Progress[] {
  if (state.role.kind !== "leader") return [];
  return [...state.role.progress.values()].filter(
    ({ lastContact }) => state.now - lastContact <= state.tuning.laggardTicks,
  );
}

function isReceiving(state: RaftState, meta: SnapshotMeta): boolean {
  return state.receiving?.meta.index === meta.index && state.receiving.meta.term === meta.term;
}

function follows(state: RaftState, leader: MemberId): boolean {
  return state.role.kind === "follower" && state.role.leader === leader;
}

function beginReceive(state: RaftState, message: SnapshotChunk, out: Output): void {
  abortReceive(state, out);
  if (message.offset !== 0) {
    sendProgress(state, message.from, message.meta, 0, out);
    return;
  }
  const { meta, digest, from } = message;
  state.receiving = { meta, digest, from, offset: 0, complete: false };
  out.receive.push({ kind: "begin", meta });
}

function sendProgress(state: RaftState, to: MemberId, meta: SnapshotMeta, offset: number, out: Output): void {
  out.messages.push(progressMessage(state, to, meta, offset));
}

function progressMessage(
  state: RaftState,
  to: MemberId,
  meta: SnapshotMeta,
  offset: number,
): SnapshotProgress {
  return { kind: "snapshot-progress", from: state.self, to, term: state.term, index: meta.index, offset };
}
