// The inputs and outputs of the Raft core.
//
// Ordering rules:
// 1. Writes must become durable in order. `persisted` reports the last durable write and implies all earlier ones.
// 2. `messages` may be sent immediately, concurrently with the write in the same output. The core withholds votes, vote
// requests and append acknowledgments until the writes that they depend on are durable.
// 3. A leader sends appends in parallel with its own write, and counts itself toward the quorum only after `persisted`.
// 4. Committed entries may be applied immediately, even before the local write is durable. `restore` must run before
// the committed entries of the same output.
import type { LogIndex, MemberId, Term } from "../kernel/ids.ts";
import type { Message } from "./messages.ts";
import type { Role } from "./state.ts";
import type {
  Entry,
  HardState,
  Membership,
  MembershipChange,
  MembershipRejection,
  SnapshotMeta,
} from "./types.ts";

export type Input =
  | { readonly kind: "tick" }
  | { readonly kind: "message"; readonly message: Message }
  /** Appends payloads of 1 to ENTRY_BYTES_MAX bytes. The result is in `proposal`. */
  | { readonly kind: "propose"; readonly payloads: readonly Uint8Array[] }
  /** All writes up to this number are durable. */
  | { readonly kind: "persisted"; readonly write: number }
  /** Reads that share a heartbeat round. Each result appears in `reads`, in this or a later step. */
  | { readonly kind: "read-index"; readonly ids: readonly number[] }
  /** Transfers leadership to this member, or to the most up-to-date one. Ignored by non-leaders. */
  | { readonly kind: "transfer"; readonly to: MemberId | null }
  /** The connection to the member broke or messages to it were dropped. */
  | { readonly kind: "unreachable"; readonly member: MemberId }
  /** A new connection to or from the member is open. Comes before any message is sent on it. */
  | { readonly kind: "connected"; readonly member: MemberId }
  /** The process woke up this many ticks late. Some of them are dropped. */
  | { readonly kind: "clock-skipped"; readonly ticks: number }
  /** A part of a large message from the member has arrived. */
  | { readonly kind: "partial-message"; readonly member: MemberId }
  /** The member's process is dead: its connection closed and its address refuses new ones. */
  | { readonly kind: "leader-gone"; readonly member: MemberId }
  /** A member of an existing group has connected. Null means that none is connected any longer. */
  | { readonly kind: "existing-group"; readonly peer: MemberId | null }
  /** Starts a membership change. The result is in `change`, and in `changed` once it commits. */
  | { readonly kind: "change-membership"; readonly change: MembershipChange }
  /** A snapshot of the local state machine is durable. */
  | { readonly kind: "snapshot-saved"; readonly meta: SnapshotMeta }
  /** Discards entries up to this index. The newest snapshot must cover them. */
  | { readonly kind: "compact"; readonly upTo: LogIndex }
  /** A received chunk is written. `offset` is the start of the next one. */
  | { readonly kind: "chunk-stored"; readonly meta: SnapshotMeta; readonly offset: number }
  /** A received snapshot is durable and is now the newest one. */
  | { readonly kind: "snapshot-received"; readonly meta: SnapshotMeta }
  /** A requested chunk cannot be read, because a newer snapshot has replaced its snapshot. */
  | { readonly kind: "snapshot-gone"; readonly to: MemberId; readonly meta: SnapshotMeta }
  /** Receiving failed or was aborted. It may be restarted. */
  | { readonly kind: "receive-failed"; readonly meta: SnapshotMeta };

/** One write to storage. `resetTo` replaces the whole log by a snapshot and precedes the rest of the same write. */
export interface Write {
  readonly number: number;
  readonly hardState: HardState | null;
  readonly entries: readonly Entry[];
  readonly resetTo: SnapshotMeta | null;
  /** The commit index to persist. A write may contain nothing else. */
  readonly commit: LogIndex;
}

export type ProposalOutcome =
  | { readonly ok: true; readonly first: LogIndex; readonly term: Term }
  | { readonly ok: false; readonly reason: "not-leader" | "overloaded" | "transferring" };

export type ChangeOutcome =
  | { readonly ok: true; readonly index: LogIndex }
  | { readonly ok: false; readonly reason: MembershipRejection };

export type ReadOutcome =
  /** The read may be served once this index is applied. */
  | { readonly ok: true; readonly id: number; readonly index: LogIndex }
  | { readonly ok: false; readonly id: number; readonly reason: "not-leader" | "overloaded" };

/** Asks the driver to read a snapshot chunk and send it as a `snapshot-chunk` message. */
export interface ChunkRequest {
  readonly to: MemberId;
  readonly term: Term;
  readonly meta: SnapshotMeta;
  readonly offset: number;
  readonly length: number;
}

/** An instruction for the driver about the snapshot that is being received. */
export type ReceiveStep =
  | { readonly kind: "begin"; readonly meta: SnapshotMeta }
  /** The driver responds with `chunk-stored`, or with `snapshot-received` after the last chunk. */
  | {
      readonly kind: "chunk";
      readonly meta: SnapshotMeta;
      readonly offset: number;
      readonly bytes: Uint8Array;
      readonly done: boolean;
    }
  | { readonly kind: "abort"; readonly meta: SnapshotMeta };

export interface RoleChange {
  readonly role: Role["kind"];
  readonly term: Term;
  readonly leader: MemberId | null;
}

export interface LogEvent {
  readonly level: "debug" | "info" | "warn";
  readonly event: string;
  readonly fields: Readonly<Record<string, unknown>>;
}

/** The effects of one step. The driver must not modify them. */
export interface Output {
  messages: Message[];
  write: Write | null;
  committed: readonly Entry[];
  roleChange: RoleChange | null;
  proposal: ProposalOutcome | null;
  /** The result of `change-membership`. */
  change: ChangeOutcome | null;
  /** The new membership, if this step changed it. It may revert until it is committed. */
  membership: Membership | null;
  /** On the leader: the final membership of a change that has just committed. */
  changed: Membership | null;
  reads: ReadOutcome[];
  chunkRequests: ChunkRequest[];
  receive: ReceiveStep[];
  /** The state machine must be restored from the newest snapshot. */
  restore: SnapshotMeta | null;
  /** A fatal error message: two histories conflict and an operator must choose (commit-guard.ts). */
  conflict: string | null;
  logEvents: LogEvent[];
}

export function emptyOutput(): Output {
  return {
    messages: [],
    write: null,
    committed: [],
    roleChange: null,
    proposal: null,
    change: null,
    membership: null,
    changed: null,
    reads: [],
    chunkRequests: [],
    receive: [],
    restore: null,
    conflict: null,
    logEvents: [],
  };
}
