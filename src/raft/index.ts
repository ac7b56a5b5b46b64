// The public interface of the Raft module.

export {
  DEFAULT_TUNING,
  ELECTION_TIMEOUT_MS_MAX,
  ENTRY_BYTES_MAX,
  electionTuning,
  type RaftTuning,
  TRAILING_ENTRIES_MAX,
  UNCOMMITTED_BYTES_MAX,
} from "./limits.ts";
export { generateGroupId } from "./membership/group-id.ts";
export {
  decodeMembershipEntry,
  encodeMembershipEntry,
  packMembership,
  unpackMembership,
} from "./membership/membership-entry.ts";
export { MembershipError } from "./membership/membership-error.ts";
export { ReadIndexError } from "./node/batchers.ts";
export { createRaftNode } from "./node/node.ts";
export type { RaftStatus } from "./node/status.ts";
export type { AppendBatch, RaftStorage, SnapshotSink } from "./node/storage.ts";
export type { ProposeResult, RaftNode, RaftNodeOptions, RoleStatus, StateMachine } from "./node/types.ts";
export { HistoryConflictError } from "./repair/commit-guard.ts";
export type { Recovered } from "./state.ts";
export {
  type Contact,
  type Entry,
  type HardState,
  isInternalEntry,
  type Membership,
  type MembershipChange,
  type MembershipRejection,
  type SnapshotMeta,
} from "./types.ts";
