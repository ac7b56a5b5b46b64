// The log's data types. Payloads are opaque to the log.
import type { LogIndex, MemberId, Term } from "../kernel/ids.ts";

/** A replicated entry (Raft paper, section 5.3). The payload may be empty and must not be modified during `append`. */
export interface LogEntry {
  readonly index: LogIndex;
  readonly term: Term;
  readonly payload: Uint8Array;
}

/** The state that a member must persist before it responds (Raft paper, figure 2: currentTerm and votedFor). */
export interface HardState {
  readonly term: Term;
  readonly votedFor: MemberId | null;
  /**
   * The log repair flag. Set when acknowledged entries may have been lost, and cleared once the leader has restored
   * them. Restricts the member's part in elections meanwhile.
   */
  readonly healing: boolean;
  /** During log repair: the last entry before the corruption occurred, if known. */
  readonly lostEnd?: LogPoint;
}

/** If `healing` is omitted, it keeps its value. */
export type HardStateUpdate = Omit<HardState, "healing" | "lostEnd"> & Partial<Pick<HardState, "healing">>;

/** An index and the term of its entry. Index 0 with term 0 is the position before the first entry. */
export interface LogPoint {
  readonly index: LogIndex;
  readonly term: Term;
}

/** A snapshot replaces all entries up to and including `index`. `bytes` is the length of its content. */
export interface SnapshotMeta extends LogPoint {
  readonly bytes: number;
}

/** A repair made while opening the log. Only `damageCut` can lose acknowledged data, and it sets `healing`. */
export type Repair =
  /** A torn, unacknowledged write at the end of the newest segment was truncated. */
  | {
      readonly kind: "tailCut";
      readonly file: string;
      readonly offset: number;
      readonly bytes: number;
      readonly why: string;
    }
  /** Trailing zeros were truncated: preallocated space, or a write that never reached the disk. */
  | { readonly kind: "zerosCut"; readonly file: string; readonly offset: number; readonly bytes: number }
  /** The newest segment had been created but its header never became durable. */
  | { readonly kind: "segmentRemoved"; readonly file: string; readonly why: string }
  /** The log was truncated at a corruption. `putAside` lists the quarantined files. */
  | {
      readonly kind: "damageCut";
      readonly file: string;
      readonly offset: number;
      readonly why: string;
      readonly putAside: readonly string[];
    }
  /** A corrupt snapshot was skipped, because an older one plus the later entries give the same state. */
  | { readonly kind: "snapshotSkipped"; readonly file: string; readonly why: string }
  /** Entries were discarded because an installed snapshot was ahead of them or conflicted with them. */
  | { readonly kind: "entriesDropped"; readonly snapshot: LogPoint };
