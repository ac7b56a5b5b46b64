// The messages between Raft members. `term` is the sender's current term. `from` and `to` are not encoded: they come
// from the connection's handshake.
import type { LogIndex, MemberId, Term } from "../kernel/ids.ts";
import type { Entry, SnapshotMeta } from "./types.ts";

interface Envelope {
  readonly from: MemberId;
  readonly to: MemberId;
  readonly term: Term;
}

/** Asks whether the receiver would grant a vote in `forTerm`. Not binding (dissertation, section 9.6). */
export interface PreVote extends Envelope {
  readonly kind: "pre-vote";
  readonly forTerm: Term;
  readonly lastIndex: LogIndex;
  readonly lastTerm: Term;
}

export interface PreVoteReply extends Envelope {
  readonly kind: "pre-vote-reply";
  readonly forTerm: Term;
  readonly granted: boolean;
  /** The sender may have forgotten earlier votes. See `electionResult`. */
  readonly amnesia: boolean;
}

/** RequestVote. `transfer` marks a leadership transfer, which overrides leader stickiness. */
export interface Vote extends Envelope {
  readonly kind: "vote";
  readonly lastIndex: LogIndex;
  readonly lastTerm: Term;
  readonly transfer: boolean;
}

export interface VoteReply extends Envelope {
  readonly kind: "vote-reply";
  readonly granted: boolean;
  readonly amnesia: boolean;
}

/** AppendEntries. */
export interface Append extends Envelope {
  readonly kind: "append";
  readonly prevIndex: LogIndex;
  readonly prevTerm: Term;
  readonly commit: LogIndex;
  readonly entries: readonly Entry[];
}

/** The sender's log is durable and matches the leader's up to `match`. */
export interface AppendAccepted extends Envelope {
  readonly kind: "append-accepted";
  readonly match: LogIndex;
}

/** The entry at `prevIndex` is missing or has another term. The leader should retry at or below the hint. */
export interface AppendRejected extends Envelope {
  readonly kind: "append-rejected";
  readonly prevIndex: LogIndex;
  readonly hintIndex: LogIndex;
  readonly hintTerm: Term;
}

/** `commit` never exceeds what the follower has acknowledged. `round` is the sequence number for ReadIndex. */
export interface Heartbeat extends Envelope {
  readonly kind: "heartbeat";
  readonly commit: LogIndex;
  readonly round: number;
}

export interface HeartbeatReply extends Envelope {
  readonly kind: "heartbeat-reply";
  readonly round: number;
}

/** One chunk of InstallSnapshot. */
export interface SnapshotChunk extends Envelope {
  readonly kind: "snapshot-chunk";
  readonly meta: SnapshotMeta;
  /**
   * Identifies the whole snapshot, so that a new leader with the same one can resume the transfer. 1 to NAME_UNITS_MAX
   * units.
   */
  readonly digest: string;
  readonly offset: number;
  readonly bytes: Uint8Array;
  readonly done: boolean;
}

/** The sender has stored the snapshot at `index` up to `offset` and requests the rest. Index 0 only proves contact. */
export interface SnapshotProgress extends Envelope {
  readonly kind: "snapshot-progress";
  readonly index: LogIndex;
  readonly offset: number;
}

/** Tells the receiver to campaign immediately (dissertation, section 3.10). */
export interface TimeoutNow extends Envelope {
  readonly kind: "timeout-now";
}

/**
 * Starts log repair: the sender has lost data, so the leader must reset its match index and respond with a target
 * index. With `amnesia`, terms and votes may be lost too, so the leader must first confirm its leadership.
 */
export interface RepairRequest extends Envelope {
  readonly kind: "repair-request";
  readonly amnesia: boolean;
  /** The round of the heartbeat that this responds to, or 0. */
  readonly round: number;
  /** Identifies the sender's process. The response repeats it. */
  readonly nonce: number;
}

/**
 * The repair is complete once the receiver's log is durable up to `index` in this term. With LOSS_NOTICE_NONCE the
 * message is unsolicited, and `index` is what the receiver had acknowledged (disk-rollback.ts).
 */
export interface RepairTarget extends Envelope {
  readonly kind: "repair-target";
  readonly index: LogIndex;
  readonly nonce: number;
}

/** Reports a committed entry that the receiver's log lacks. Sent only to versions that support it (formats.ts). */
export interface CommitConflict extends Envelope {
  readonly kind: "commit-conflict";
  readonly index: LogIndex;
  readonly entryTerm: Term;
}

export type Message =
  | PreVote
  | PreVoteReply
  | Vote
  | VoteReply
  | Append
  | AppendAccepted
  | AppendRejected
  | Heartbeat
  | HeartbeatReply
  | SnapshotChunk
  | SnapshotProgress
  | TimeoutNow
  | RepairRequest
  | RepairTarget
  | CommitConflict;
