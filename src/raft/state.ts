// The state of one Raft member: a plain object that only the core modifies. Inputs and outputs are in io.ts.
import { assert } from "../kernel/assert.ts";
import { asIndex, asTerm, type GroupId, type LogIndex, type MemberId, type Term } from "../kernel/ids.ts";
import type { Random } from "../kernel/ports.ts";
import { below } from "../kernel/random.ts";
import { randomElectionTimeout } from "./election/timeouts.ts";
import { type CoreTuning, REPAIR_NONCES } from "./limits.ts";
import { type Configuration, configurationsIn } from "./membership/membership-entry.ts";
import type { Message } from "./messages.ts";
import { appendEntries, type EntryLog, lastIndex, lastTerm } from "./replication/entry-log.ts";
import type { Progress } from "./replication/progress.ts";
import type { Entry, HardState, Membership, SnapshotMeta } from "./types.ts";

export interface Follower {
  readonly kind: "follower";
  /** The leader of this term, if known. */
  leader: MemberId | null;
}

export interface PreCandidate {
  readonly kind: "precandidate";
  readonly votes: Map<MemberId, boolean>;
  /** The voters that may have forgotten earlier votes (log-repair.ts). */
  readonly amnesiacs: Set<MemberId>;
}

export interface Candidate {
  readonly kind: "candidate";
  readonly votes: Map<MemberId, boolean>;
  readonly amnesiacs: Set<MemberId>;
  /** True if this election is part of a leadership transfer. */
  readonly transfer: boolean;
  /** The write that must be durable before the candidate's own vote counts. Null until it is issued. */
  ownVoteAfter: number | null;
}

export interface Leader {
  readonly kind: "leader";
  readonly progress: Map<MemberId, Progress>;
  /** The index of this term's no-op. Reads wait until it commits. */
  readonly termStart: LogIndex;
  heartbeatElapsed: number;
  /** Bytes of entries after the commit index. */
  uncommittedBytes: number;
  /** The latest heartbeat round. Round numbers are unique within a term. */
  round: number;
  roundPending: boolean;
  /** Reads waiting for a quorum to acknowledge their round. */
  reads: { readonly id: number; readonly index: LogIndex; readonly round: number }[];
  /** Reads that came before this term's no-op was committed. */
  earlyReads: number[];
  transfer: { readonly to: MemberId; elapsed: number } | null;
  /** The leader has been removed and has started a leadership transfer. */
  retiring: boolean;
  /** Pending repair requests, and the round that must be confirmed for each. */
  readonly repairRequests: Map<MemberId, { readonly round: number; readonly nonce: number }>;
}

export type Role = Follower | PreCandidate | Candidate | Leader;

/** A write handed to storage and not yet durable. */
export interface PendingWrite {
  readonly number: number;
  /** The log is durable up to here once this write is. A later truncation lowers it. */
  lastIndex: LogIndex;
  readonly issuedAt: number;
}

/** A message that must wait for a write to become durable. */
export interface WithheldMessage {
  readonly afterWrite: number;
  readonly message: Message;
}

/** The progress of a log repair (log-repair.ts). */
export interface RepairState {
  readonly kind: "damage" | "amnesia";
  /** Identifies this process, so that a response to an earlier one is ignored. */
  readonly nonce: number;
  /** A request has been sent to this term's leader. */
  requested: boolean;
  /** The index that this term's leader set as the target. */
  target: LogIndex | null;
  /** The log matches the leader's up to the target. */
  reached: boolean;
  /** The write that makes the log durable up to the target. Null until it is issued. */
  completeAfterWrite: number | null;
  /** The very first write reaches the target. That write is atomic, so no repair flag is needed. */
  inFirstWrite: boolean;
  /** The repair flag must be persisted even though the log is empty. */
  flagRequired: boolean;
}

/** The largest recent delay of a live member (adaptive-timeout.ts). */
export interface PeakDelay {
  /** The delay in ticks, or 0. */
  ticks: number;
  /** The tick at which it was measured. */
  at: number;
}

export interface RaftState {
  readonly self: MemberId;
  readonly tuning: CoreTuning;
  readonly random: Random;
  /** Ticks since the start: the core's only notion of time. */
  now: number;
  term: Term;
  votedFor: MemberId | null;
  role: Role;
  /** The current membership: the last of `configurations`. */
  membership: Membership;
  /** The configuration at the log's base, followed by those in the retained log. Never empty. */
  configurations: readonly Configuration[];
  /** The addresses from this process's options, as a fallback for those missing from the log. */
  readonly contacts: Membership["contacts"];
  /** The group id read from the group file at startup. */
  readonly persistedGroupId: GroupId | null;
  /** A connected member of an existing group, or null (group-id.ts). */
  existingGroupPeer: MemberId | null;
  /** The warning that bootstrap is blocked has been logged. */
  loggedBootstrapBlocked: boolean;
  /** The log repair in progress, or null. */
  healing: RepairState | null;
  log: EntryLog;
  commit: LogIndex;
  /** The commit index read from disk at startup (commit-guard.ts). */
  readonly recoveredCommit: LogIndex;
  /** The highest index that this process has acknowledged to the leader of that term (disk-rollback.ts). */
  acknowledged: { readonly index: LogIndex; readonly term: Term };
  /** A committed entry that this log lacks, according to a `commit-conflict` message. */
  missingEntry: { readonly index: LogIndex; readonly term: Term } | null;
  /** During repair: the log's last entry before it was corrupted, or null if unknown. */
  lostEnd: LostEnd | null;
  /** A description of the corruption found at startup, or null. */
  readonly damage: string | null;
  /** The newest durable snapshot. */
  snapshot: SnapshotMeta | null;
  /**
   * The snapshot being received, the next expected offset, and whether all chunks have arrived. A new leader with the
   * same snapshot resumes the transfer.
   */
  receiving: {
    readonly meta: SnapshotMeta;
    readonly digest: string;
    /** The sender of the last chunk. */
    from: MemberId;
    offset: number;
    complete: boolean;
  } | null;
  /** Ticks since the election timer was reset, and the current randomized timeout. */
  elapsed: number;
  timeout: number;
  /** The peak delay, and the ticks that it adds to the election timeout (adaptive-timeout.ts). */
  readonly peakDelay: PeakDelay;
  timeoutExtension: number;
  /** The last leader that this member stopped following, and the tick of its last message. */
  suspectedLeader: { readonly leader: MemberId; readonly lastContact: number } | null;
  /** The tick of the last message from this term's leader. */
  lastLeaderContact: number;
  /** The term whose leader was reported dead. Further reports in that term are ignored. */
  goneTerm: Term | null;
  durability: {
    /** Our log is durable up to here. */
    durableIndex: LogIndex;
    /** The first index that no write contains yet. */
    unwrittenFrom: LogIndex;
    /** The hard state in the last write. */
    written: HardState;
    lastWrite: number;
    /** The tick of the last write, and the commit index that it contained. */
    issuedAt: number;
    persistedCommit: LogIndex;
    pending: PendingWrite[];
    withheld: WithheldMessage[];
  };
  /** What was last reported to the driver. */
  reported: { role: Role["kind"]; term: Term; leader: MemberId | null };
}

/** The position of a log's last entry before the log was corrupted. */
export interface LostEnd {
  readonly index: LogIndex;
  readonly term: Term;
}

/** The state read from disk. Empty for a new member. */
export interface Recovered {
  readonly hardState: HardState;
  readonly snapshot: SnapshotMeta | undefined;
  /** The entries on disk, in order. May include entries that the snapshot covers. */
  readonly entries: readonly Entry[];
  /** The greatest commit index that was written (`AppendBatch.commit`). */
  readonly commit?: LogIndex | undefined;
  /** The last entry of a corrupt log before it was truncated, if known. */
  readonly lostEnd?: LostEnd | undefined;
  /** A description of the corruption found at startup. */
  readonly damage?: string | undefined;
  /** The last id passed to `RaftStorage.saveGroupId`, or undefined if it is missing or unreadable. */
  readonly groupId?: GroupId | undefined;
}

export interface CoreOptions {
  readonly self: MemberId;
  /** Applies until the log or a snapshot provides a membership. Has no voters for a joining member. */
  readonly membership: Membership;
  readonly recovered: Recovered;
  readonly tuning: CoreTuning;
  readonly random: Random;
}

/** Creates a follower from the recovered state. Its commit index starts at the snapshot. */
export function createState(options: CoreOptions): RaftState {
  const { recovered, tuning, random } = options;
  const snapshot = recovered.snapshot ?? null;
  const log = recoveredLog(snapshot, recovered.entries);
  const base: Configuration = {
    index: log.baseIndex,
    membership: snapshot?.membership ?? options.membership,
  };
  const configurations = [base, ...configurationsIn(log.entries)];
  const membership = configurations.at(-1)?.membership ?? base.membership;
  const end = lastIndex(log);
  // A crash can persist entries without their term's hard state. No vote from that term can have been sent.
  const newer = lastTerm(log) > recovered.hardState.term;
  const { healing } = recovered.hardState;
  const hardState: HardState = newer ? { term: lastTerm(log), votedFor: null, healing } : recovered.hardState;
  return {
    self: options.self,
    tuning,
    random,
    now: 0,
    term: hardState.term,
    votedFor: hardState.votedFor,
    role: { kind: "follower", leader: null },
    membership,
    configurations,
    contacts: options.membership.contacts,
    persistedGroupId: recovered.groupId ?? null,
    existingGroupPeer: null,
    loggedBootstrapBlocked: false,
    healing: initialRepairState(healing, end, random),
    log,
    commit: log.baseIndex,
    recoveredCommit: clampCommit(recovered.commit, log.baseIndex, end),
    acknowledged: { index: asIndex(0), term: asTerm(0) },
    missingEntry: null,
    lostEnd: (healing ? recovered.lostEnd : null) ?? null,
    damage: recovered.damage ?? null,
    snapshot,
    receiving: null,
    elapsed: 0,
    timeout: randomElectionTimeout(tuning, membership, options.self, random),
    peakDelay: { ticks: 0, at: 0 },
    timeoutExtension: 0,
    suspectedLeader: null,
    lastLeaderContact: Number.NEGATIVE_INFINITY,
    goneTerm: null,
    durability: {
      durableIndex: end,
      unwrittenFrom: asIndex(end + 1),
      written: recovered.hardState,
      lastWrite: 0,
      issuedAt: 0,
      persistedCommit: clampCommit(recovered.commit, log.baseIndex, end),
      pending: [],
      withheld: [],
    },
    reported: { role: "follower", term: hardState.term, leader: null },
  };
}

/** With no log and no snapshot, a first start is indistinguishable from a wiped disk. */
function initialRepairState(corrupt: boolean, end: LogIndex, random: Random): RepairState | null {
  if (!corrupt && end > 0) return null;
  return newRepairState(corrupt ? "damage" : "amnesia", below(random, REPAIR_NONCES));
}

export function newRepairState(kind: RepairState["kind"], nonce: number): RepairState {
  return {
    kind,
    nonce,
    requested: false,
    target: null,
    reached: false,
    completeAfterWrite: null,
    inFirstWrite: false,
    flagRequired: false,
  };
}

/** True if the entries on disk continue the snapshot. Otherwise they are obsolete. */
export function continuesSnapshot(snapshot: SnapshotMeta, entries: readonly Entry[]): boolean {
  const covered = entries.find((entry) => entry.index === snapshot.index);
  if (covered !== undefined) return covered.term === snapshot.term;
  return entries.length === 0 || entries[0]?.index === snapshot.index + 1;
}

/** The leader of the current term as far as this member knows. */
export function knownLeader(state: RaftState): MemberId | null {
  if (state.role.kind === "leader") return state.self;
  return state.role.kind === "follower" ? state.role.leader : null;
}

/** Clamps the persisted commit index to the log's range. */
function clampCommit(persisted: LogIndex | undefined, base: LogIndex, end: LogIndex): LogIndex {
  return asIndex(Math.max(base, Math.min(persisted ?? 0, end)));
}

function recoveredLog(snapshot: SnapshotMeta | null, entries: readonly Entry[]): EntryLog {
  const base = { baseIndex: snapshot?.index ?? asIndex(0), baseTerm: snapshot?.term ?? asTerm(0) };
  const log: EntryLog = { ...base, entries: [] };
  if (snapshot !== null && !continuesSnapshot(snapshot, entries)) return log;
  const rest = entries.filter((entry) => entry.index > base.baseIndex);
  assert(rest.length === 0 || rest[0]?.index === base.baseIndex + 1, "entries are missing on disk", {
    baseIndex: base.baseIndex,
    first: rest[0]?.index,
  });
  appendEntries(log, rest);
  return log;
}
