// Wraps a member's storage, so that a checker sees every write.
import type { LogIndex } from "../../../src/kernel/ids.ts";
import type { AppendBatch, Entry, RaftStorage, Recovered, SnapshotMeta } from "../../../src/raft/index.ts";

export interface StorageWatcher {
  /**
   * Called before entries are written.
   * @param termBefore the term of the preceding entry, or null if unknown
   */
  written(entries: readonly Entry[], termBefore: number | null): void;
  durable(entries: readonly Entry[]): void;
  /** The log was reset to a snapshot at this index. */
  covered(index: LogIndex): void;
}

export function watchedStorage(
  storage: RaftStorage,
  recovered: Recovered,
  watcher: StorageWatcher,
): RaftStorage {
  const terms = new Map<number, number>([[0, 0]]);
  const recordTerm = ({ index, term }: { readonly index: LogIndex; readonly term: number }): void => {
    terms.set(index, term);
  };
  if (recovered.snapshot !== undefined) recordTerm(recovered.snapshot);
  recovered.entries.forEach(recordTerm);
  watcher.durable(recovered.entries);
  return {
    append(batch: AppendBatch) {
      const entries = batch.entries ?? [];
      const first = entries[0];
      if (first !== undefined) watcher.written(entries, terms.get(first.index - 1) ?? null);
      entries.forEach(recordTerm);
      return storage.append(batch).then(() => watcher.durable(entries));
    },
    resetTo(meta: SnapshotMeta) {
      recordTerm(meta);
      watcher.covered(meta.index);
      return storage.resetTo(meta);
    },
    writeSnapshot: (meta, chunks) => storage.writeSnapshot(meta, chunks),
    beginSnapshotReceive: (meta) => storage.beginSnapshotReceive(meta),
    readSnapshotChunk: (meta, offset, length) => storage.readSnapshotChunk(meta, offset, length),
    snapshotDigest: (meta) => storage.snapshotDigest(meta),
    pinSnapshots: (indexes) => storage.pinSnapshots(indexes),
    snapshot: () => storage.snapshot(),
    saveGroupId: (groupId) => storage.saveGroupId(groupId),
    compact: (firstRetained) => storage.compact(firstRetained),
  };
}
