// The Raft types shared by storage, the core, the codec and the driver. Payloads are opaque.
import type { GroupId, LogIndex, MemberId, Term } from "../kernel/ids.ts";

/** A log entry. An empty payload is the no-op that starts a leader's term. */
export interface Entry {
  readonly index: LogIndex;
  readonly term: Term;
  readonly payload: Uint8Array;
}

/** What must survive a crash besides the log (Raft paper, figure 2, "persistent state"). */
export interface HardState {
  readonly term: Term;
  readonly votedFor: MemberId | null;
  /** The log repair flag: data was lost, and voting is restricted until a leader restores it (log-repair.ts). */
  readonly healing: boolean;
}

/** A member's addresses. `apiAddress` is for clients and opaque to Raft. */
export interface Contact {
  readonly raftAddress: string;
  readonly apiAddress: string;
}

/**
 * A Raft configuration. It is joint while `outgoing` is not empty (section 6): a quorum then needs majorities of both
 * `voters` and `outgoing`. Learners receive the log but do not vote.
 */
export interface Membership {
  readonly voters: readonly MemberId[];
  readonly outgoing: readonly MemberId[];
  readonly learners: readonly MemberId[];
  /** By member id. A missing contact falls back to this process's options. */
  readonly contacts: Readonly<Record<string, Contact>>;
  /** The group id (group-id.ts). Absent before bootstrap and in older logs. */
  readonly groupId?: GroupId;
}

/** A change requested by an operator. Voter changes use joint consensus, and learner changes take one entry. */
export type MembershipChange =
  | { readonly kind: "add-learner"; readonly id: MemberId; readonly contact: Contact }
  | { readonly kind: "promote"; readonly id: MemberId }
  | { readonly kind: "remove"; readonly id: MemberId };

/** Why a membership change failed. After "stopped" and "lost-leadership" its outcome is unknown. */
export type MembershipRejection =
  | "not-leader"
  /**
   * Another change or a leadership transfer is in progress, the leader has not committed in its term yet, or a
   * remaining voter is repairing its log.
   */
  | "busy"
  | "unknown-member"
  | "already-member"
  /** A learner must have nearly the whole log and have responded recently to be promoted. */
  | "not-caught-up"
  | "last-voter"
  | "too-many"
  | "stopped"
  | "lost-leadership";

/** The last entry that a snapshot covers, and the membership at that index (section 7). */
export interface SnapshotMeta {
  readonly index: LogIndex;
  readonly term: Term;
  readonly membership: Membership;
}

/** The first byte of a membership entry. It is the only byte that msgpack never uses. */
export const MEMBERSHIP_ENTRY_TAG = 0xc1;

/** True for the empty entry that starts a leader's term. */
export function isNoOp(entry: Pick<Entry, "payload">): boolean {
  return entry.payload.length === 0;
}

/** True for a membership entry (membership-entry.ts). */
export function isMembershipEntry(entry: Pick<Entry, "payload">): boolean {
  return entry.payload[0] === MEMBERSHIP_ENTRY_TAG;
}

/** True for Raft's internal entries. The state machine skips them but counts them as applied. */
export function isInternalEntry(entry: Pick<Entry, "payload">): boolean {
  return isNoOp(entry) || isMembershipEntry(entry);
}
