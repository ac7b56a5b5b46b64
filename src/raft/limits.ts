// Raft's limits and defaults, and the conversion from milliseconds to the core's ticks.
import { assert } from "../kernel/assert.ts";

const KIB = 1024;
const MIB = 1024 * KIB;

/** Largest payload that propose accepts. */
export const ENTRY_BYTES_MAX = 8 * MIB;
/** The size limit for the entries in one append message. A single larger entry is still sent. */
export const MESSAGE_BYTES_MAX = 1 * MIB;
/** Entries in one append message. */
export const MESSAGE_ENTRIES_MAX = 4096;
/** Unacknowledged append messages per follower. */
export const INFLIGHT_MESSAGES_MAX = 128;
/** Unacknowledged entry bytes per follower. */
export const INFLIGHT_BYTES_MAX = 16 * MIB;
/** The initial and smallest window of unacknowledged bytes (send-window.ts). It takes 260 ms at 1 Mbit/s. */
export const WINDOW_BYTES_MIN = 32 * KIB;
/** Appends and snapshot chunks are small enough that this many fit in the window. */
export const WINDOW_MESSAGES_MIN = 4;
/** One measurement grows or shrinks the window by at most this factor. */
export const WINDOW_FACTOR_MAX = 4;
/** The window is sized so that a heartbeat waits about this long behind data. */
const QUEUE_DELAY_MS = 100;
/** The memory limit for a leader's uncommitted entries. Above it, `propose` returns "overloaded". */
export const UNCOMMITTED_BYTES_MAX = 64 * MIB;
/** The largest snapshot chunk on the wire. */
export const SNAPSHOT_CHUNK_BYTES = 1 * MIB;
/** Unacknowledged snapshot chunks per follower. */
export const SNAPSHOT_WINDOW_CHUNKS = 4;
/** The range of the nonces that distinguish restarts of a member during log repair. */
export const REPAIR_NONCES = 2 ** 31;
/** Entries retained before a snapshot, so that a slow follower can catch up without one. */
export const TRAILING_ENTRIES_MAX = 10_000;
/** The memory limit for those entries. The first limit reached applies. */
export const TRAILING_BYTES_MAX = 32 * MIB;
/** The higher memory limit that applies while a live follower lags or is receiving an older snapshot. */
export const LAGGARD_BYTES_MAX = 128 * MIB;
/** No entries are retained for a follower that has been silent for longer. */
export const LAGGARD_SILENT_MS_MAX = 30_000;
/** The number of distinct snapshots that can be pinned for sending at the same time. */
export const SENT_SNAPSHOTS_MAX = 4;
/** The per-entry overhead counted toward message and batch size limits. */
export const ENTRY_OVERHEAD_BYTES = 32;
/**
 * The per-entry overhead counted toward memory limits. Measured on Node 24 (x64): 260 to 340 bytes of V8 heap, plus up
 * to 600 off-heap for an entry that arrived in its own frame.
 */
export const ENTRY_MEMORY_BYTES = 1024;
/** Largest frame that is sent or accepted between members. */
export const FRAME_BYTES_MAX = ENTRY_BYTES_MAX + MESSAGE_BYTES_MAX + 64 * KIB;
/** The send buffer limit per connection. Further messages are dropped, and Raft retransmits them. */
export const PEER_BUFFER_BYTES_MAX = 32 * MIB;
/** The leader's concurrent storage writes. Further proposals are batched into the next write. */
export const PENDING_WRITES_MAX = 8;
/** Reads waiting for their heartbeat round. */
export const PENDING_READS_MAX = 10_000;
/** All pending reads: queued, waiting for their round, or waiting for their index to be applied. */
export const QUEUED_READS_MAX = 2 * PENDING_READS_MAX;
/** Messages waiting for a local write. Further messages are dropped, and Raft retransmits them. */
export const WITHHELD_MESSAGES_MAX = 4096;
/** The highest term that is accepted. */
export const TERM_MAX = 2 ** 52;
/** How far a message's term may be ahead of ours. At ten elections per second this takes 3,000 years. */
export const TERM_JUMP_MAX = 2 ** 40;
/** Members of a cluster, learners included. */
export const MEMBERS_MAX = 31;
/** UTF-16 units of a member id or a cluster name on the wire. */
export const NAME_UNITS_MAX = 255;
/** UTF-16 units of an address in a member's contact. */
export const ADDRESS_UNITS_MAX = 512;
/** Committed entries applied per event-loop tick. */
export const APPLY_ENTRIES_MAX = 1024;
/** Entry bytes per call to the state machine. A single larger entry is still applied. */
export const APPLY_BYTES_MAX = 256 * KIB;
/** The time spent applying entries before yielding to the event loop. */
export const APPLY_SLICE_MS = 8;
/** The initial and maximum reconnect backoff. */
export const RECONNECT_MS_MIN = 20;
export const RECONNECT_MS_MAX = 1000;
/** A connection is closed if no handshake arrives within this time. */
export const HANDSHAKE_TIMEOUT_MS = 5000;
/** The frame size limit before the handshake. */
export const HANDSHAKE_BYTES_MAX = 4 * KIB;
/** A connection that lasted this long is redialed without backoff. */
export const CONNECTION_STABLE_MS = 200;
/** How long a member keeps reporting a commit conflict to a leader that lacks a committed entry, before it exits. */
export const CONFLICT_EXIT_DELAY_MS = 1000;
/** After this long without a write, the commit index is persisted on its own. */
export const COMMIT_FLUSH_MS = 500;
/** The half-life of the peak delay (adaptive-timeout.ts). */
export const DELAY_HALF_LIFE_MS = 10_000;
/** A connection is redialed after this many maximum election timeouts without a response. */
export const SILENT_ELECTIONS_MAX = 5;
/** Redialing also requires more than this many frames sent in that time. */
export const UNANSWERED_FRAMES_MIN = 8;
/** While a large message arrives, the receiver confirms contact this often. */
export const PARTIAL_MESSAGE_INTERVAL_MS = 50;
/** Concurrent connections from non-members. Further ones are rejected. */
export const NON_MEMBER_CONNECTIONS_MAX = 8;
/** Members of other groups that are remembered, so that each is logged only once. */
export const FOREIGN_MEMBERS_MAX = 64;
/**
 * How long a sole initial member waits before bootstrapping. If it is really a wiped member of a larger group, its
 * peers connect in that time.
 */
export const BOOTSTRAP_DELAY_MS = 1200;
/** The idle timeout of a connection to a non-member. */
export const NON_MEMBER_IDLE_MS = 5000;
/**
 * The most ticks that are replayed after a process pause, so that buffered messages are read before an election timeout
 * fires.
 */
export const CATCH_UP_TICKS_MAX = 5;

/** Raft's tunable parameters. */
export interface RaftTuning {
  /** All durations are rounded to ticks of this length. */
  readonly tickMs: number;
  /** The heartbeat interval. */
  readonly heartbeatMs: number;
  /** Each election timeout is chosen uniformly from [electionMinMs, electionMaxMs]. */
  readonly electionMinMs: number;
  readonly electionMaxMs: number;
  /** The upper bound on the adaptive election timeout (adaptive-timeout.ts). */
  readonly electionCeilingMs: number;
  /** How long a sole initial member waits before bootstrapping. */
  readonly bootstrapDelayMs: number;
  /** A leader steps down if a local write takes longer than this. */
  readonly storageStallMs: number;
  /** The retransmission timeout for snapshot chunks. */
  readonly snapshotRetryMs: number;
  readonly messageBytesMax: number;
  readonly inflightMessagesMax: number;
  readonly inflightBytesMax: number;
  readonly uncommittedBytesMax: number;
  readonly snapshotChunkBytes: number;
  readonly snapshotWindowChunks: number;
  readonly trailingEntriesMax: number;
  readonly trailingBytesMax: number;
  readonly laggardBytesMax: number;
  readonly laggardSilentMs: number;
}

export const DEFAULT_TUNING: RaftTuning = {
  tickMs: 10,
  heartbeatMs: 50,
  electionMinMs: 300,
  electionMaxMs: 600,
  electionCeilingMs: 3000,
  bootstrapDelayMs: BOOTSTRAP_DELAY_MS,
  storageStallMs: 5000,
  snapshotRetryMs: 1000,
  messageBytesMax: MESSAGE_BYTES_MAX,
  inflightMessagesMax: INFLIGHT_MESSAGES_MAX,
  inflightBytesMax: INFLIGHT_BYTES_MAX,
  uncommittedBytesMax: UNCOMMITTED_BYTES_MAX,
  snapshotChunkBytes: SNAPSHOT_CHUNK_BYTES,
  snapshotWindowChunks: SNAPSHOT_WINDOW_CHUNKS,
  trailingEntriesMax: TRAILING_ENTRIES_MAX,
  trailingBytesMax: TRAILING_BYTES_MAX,
  laggardBytesMax: LAGGARD_BYTES_MAX,
  laggardSilentMs: LAGGARD_SILENT_MS_MAX,
};

/** Leaves a range for the random timeouts below `electionCeilingMs`, on which the clients' timeouts rely. */
export const ELECTION_TIMEOUT_MS_MAX = 2_500;

export function electionTuning(electionMinMs: number): Partial<RaftTuning> {
  return { electionMinMs, electionMaxMs: Math.min(2 * electionMinMs, DEFAULT_TUNING.electionCeilingMs) };
}

/** `RaftTuning` converted to ticks. */
export interface CoreTuning {
  readonly heartbeatTicks: number;
  readonly electionMinTicks: number;
  readonly electionMaxTicks: number;
  readonly electionCeilingTicks: number;
  /** The half-life of the peak delay. */
  readonly delayHalfLifeTicks: number;
  /** After this many ticks without a write, the commit index is persisted on its own. */
  readonly commitFlushTicks: number;
  readonly storageStallTicks: number;
  readonly snapshotRetryTicks: number;
  readonly queueDelayTicks: number;
  readonly laggardTicks: number;
  readonly messageBytesMax: number;
  readonly inflightMessagesMax: number;
  readonly inflightBytesMax: number;
  readonly uncommittedBytesMax: number;
  readonly snapshotChunkBytes: number;
  readonly snapshotWindowChunks: number;
}

export function coreTuning(tuning: RaftTuning): CoreTuning {
  const ticks = (ms: number): number => Math.max(1, Math.round(ms / tuning.tickMs));
  assert(tuning.tickMs > 0, "tickMs must be positive", { tickMs: tuning.tickMs });
  assert(tuning.heartbeatMs * 2 <= tuning.electionMinMs, "two heartbeats must fit in an election timeout", {
    heartbeatMs: tuning.heartbeatMs,
    electionMinMs: tuning.electionMinMs,
  });
  assert(tuning.electionMinMs < tuning.electionMaxMs, "electionMinMs must be less than electionMaxMs");
  return {
    heartbeatTicks: ticks(tuning.heartbeatMs),
    electionMinTicks: ticks(tuning.electionMinMs),
    electionMaxTicks: ticks(tuning.electionMaxMs),
    electionCeilingTicks: ticks(Math.max(tuning.electionCeilingMs, tuning.electionMaxMs)),
    delayHalfLifeTicks: ticks(DELAY_HALF_LIFE_MS),
    commitFlushTicks: ticks(COMMIT_FLUSH_MS),
    storageStallTicks: ticks(tuning.storageStallMs),
    snapshotRetryTicks: ticks(tuning.snapshotRetryMs),
    queueDelayTicks: ticks(QUEUE_DELAY_MS),
    laggardTicks: ticks(tuning.laggardSilentMs),
    messageBytesMax: tuning.messageBytesMax,
    inflightMessagesMax: tuning.inflightMessagesMax,
    inflightBytesMax: tuning.inflightBytesMax,
    uncommittedBytesMax: tuning.uncommittedBytesMax,
    snapshotChunkBytes: tuning.snapshotChunkBytes,
    snapshotWindowChunks: tuning.snapshotWindowChunks,
  };
}
