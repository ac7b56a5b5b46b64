// The storage interface of the driver. The master adapts src/log to it. Any rejection stops the node, because a failed
// write leaves the disk's contents unknown.
import type { GroupId, LogIndex } from "../../kernel/ids.ts";
import type { Entry, HardState, SnapshotMeta } from "../types.ts";

export interface RaftStorage {
  /**
   * Resolves when the batch is durable. Calls may overlap but take effect in order. The first entry's index is at most
   * the last index plus one, and replaces everything from there on. The hard state must become durable no later than
   * the entries. The very first entries, up to one message of them, must be written atomically.
   */
  append(batch: AppendBatch): Promise<void>;
  /** Atomically stores a snapshot of the local state machine as the newest. */
  writeSnapshot(meta: SnapshotMeta, chunks: Iterable<Uint8Array> | AsyncIterable<Uint8Array>): Promise<void>;
  /** Starts receiving a snapshot from the leader. It becomes the newest only on `finish`. */
  beginSnapshotReceive(meta: SnapshotMeta): SnapshotSink;
  /**
   * Reads from the newest or a pinned snapshot, returning fewer than `length` bytes only at the end. Returns undefined
   * for any other snapshot.
   */
  readSnapshotChunk(meta: SnapshotMeta, offset: number, length: number): Promise<Uint8Array | undefined>;
  /**
   * Returns a digest of the newest or a pinned snapshot, 1 to 255 characters long. Snapshots with the same index and
   * digest are assumed to be identical.
   */
  snapshotDigest(meta: SnapshotMeta): Promise<string | undefined>;
  /** Keeps these snapshots readable when newer ones arrive, and releases all other old ones. */
  pinSnapshots(indexes: readonly LogIndex[]): Promise<void>;
  /** The newest durable snapshot. */
  snapshot(): SnapshotMeta | undefined;
  /** Entries before this index may be deleted. */
  compact(firstRetained: LogIndex): Promise<void>;
  /** Durably records the group id, separately from the log. Calls do not overlap. */
  saveGroupId(groupId: GroupId): Promise<void>;
  /** Discards the whole log in favor of a durable snapshot. The next entry is `meta.index + 1`. */
  resetTo(meta: SnapshotMeta): Promise<void>;
}

export interface AppendBatch {
  readonly entries?: readonly Entry[];
  readonly hardState?: HardState;
  /** The commit index to persist, returned as `Recovered.commit` after a restart. A batch may contain nothing else. */
  readonly commit?: LogIndex;
}

/** A snapshot that is being received. */
export interface SnapshotSink {
  write(bytes: Uint8Array): Promise<void>;
  /** Makes it durable and the newest. */
  finish(): Promise<void>;
  /** Discards the partial snapshot. */
  abort(): Promise<void>;
}
