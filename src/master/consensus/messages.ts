// The messages between a master's two threads. The member (Raft thread) runs the log, elections and heartbeats. The
// decider (main thread) holds the state, decides commands and serves requests.
import type { LogIndex, MemberId, Term } from "../../kernel/ids.ts";
import type { ArchiveHealth } from "../../log/index.ts";
import type { Entry, Membership, MembershipChange, RaftStatus, RoleStatus } from "../../raft/index.ts";
import type { MemberMetrics } from "../metrics/types.ts";
import type { FatalCause } from "../options.ts";
import type { EntryBundle } from "./entry-bundle.ts";
import type { RpcMessage, StreamId } from "./thread-rpc.ts";

/**
 * Permits the main thread to propose entries after `last`. The main thread assigns indexes itself, so it must be the
 * only writer. The Raft node appends membership entries, so the main thread closes the log before a membership change
 * or a leadership transfer, and the Raft thread reopens it afterwards.
 */
export interface ProposalPermit {
  readonly last: LogIndex;
  /** From the last `Closing` that the Raft thread received. The permit is void if a newer one was sent. */
  readonly closeSequence: number;
}

/**
 * No proposals follow this request until the log is reopened. If closing were a message of its own, the Raft thread could
 * reopen the log before the request arrives.
 */
export interface Closing {
  readonly closeSequence: number;
}

export interface MemberStatus extends RaftStatus {
  readonly archive: ArchiveHealth | null;
}

export type ToMember =
  | RpcMessage
  /** Proposes the entry with index `first` in the leader's term. */
  | {
      readonly kind: "propose";
      readonly term: Term;
      readonly first: LogIndex;
      readonly payload: Uint8Array;
    }
  | (Closing & { readonly kind: "transfer"; readonly to: MemberId | null })
  /** Acknowledges applied entries, for flow control. */
  | { readonly kind: "applied"; readonly bytes: number }
  /** The response to `ping`. */
  | { readonly kind: "pong" };

export type ToDecider =
  | RpcMessage
  | {
      readonly kind: "role";
      readonly role: RoleStatus;
      readonly open: ProposalPermit | null;
      readonly status: MemberStatus;
    }
  | { readonly kind: "open"; readonly term: Term; readonly open: ProposalPermit }
  /** Committed entries that the main thread does not have. */
  | { readonly kind: "entries"; readonly entries: EntryBundle }
  /** The commit index. Entries that were not sent are the main thread's own proposals from this term. */
  | { readonly kind: "committed"; readonly index: LogIndex }
  | { readonly kind: "status"; readonly status: MemberStatus }
  | { readonly kind: "ping" }
  | { readonly kind: "fatal"; readonly reason: string; readonly cause: FatalCause };

/** The RPC methods of the Raft thread. */
export type MemberRpc = {
  readonly start: (unused: null) => Promise<null>;
  readonly measure: (unused: null) => Promise<MemberMetrics>;
  readonly confirmRead: (unused: null) => Promise<LogIndex>;
  readonly saveSnapshot: (snapshot: SnapshotToSave) => Promise<null>;
  /** Returns a page of committed entries from this index, and the commit index. */
  readonly readCommitted: (from: LogIndex) => Promise<CommittedPage>;
  readonly openSnapshot: (unused: null) => Promise<SnapshotStream | null>;
  readonly changeMembership: (
    request: Closing & { readonly change: MembershipChange },
  ) => Promise<Membership>;
  readonly stop: (unused: null) => Promise<null>;
};

/** The RPC methods of the main thread. */
export type DeciderRpc = {
  /** Replaces the state with the snapshot's. */
  readonly restore: (snapshot: SnapshotStream) => Promise<null>;
};

export interface SnapshotToSave {
  readonly index: LogIndex;
  readonly stream: StreamId;
}

export interface SnapshotStream {
  readonly index: LogIndex;
  readonly stream: StreamId;
}

export interface CommittedPage {
  readonly entries: EntryBundle;
  readonly commit: LogIndex;
}

/** The memory overhead of an entry in transit. */
const ENTRY_OVERHEAD_BYTES = 64;

export function transitBytes(entries: readonly Pick<Entry, "payload">[]): number {
  return entries.reduce((sum, { payload }) => sum + payload.length + ENTRY_OVERHEAD_BYTES, 0);
}
