// One member's log: appends, snapshots and compaction. See open.ts for startup.
import { assert } from "../kernel/assert.ts";
import type { LogIndex, Term } from "../kernel/ids.ts";
import { asIndex } from "../kernel/ids.ts";
import type { Disk, Logger } from "../kernel/ports.ts";
import type { Archive } from "./archive/archive.ts";
import type { ArchiveHealth } from "./archive/health.ts";
import { LogIoError } from "./errors.ts";
import { isGroupName, writeGroupFile } from "./group-file.ts";
import type { LogLimits } from "./limits.ts";
import { MEMBER_ID_UNITS_MAX } from "./limits.ts";
import type { Segment } from "./recovery/replay-segments.ts";
import { createSerialQueue } from "./serial-queue.ts";
import type { SnapshotReader } from "./snapshots/reader.ts";
import type { SnapshotSink, Snapshots } from "./snapshots/snapshots.ts";
import type { TermIndex } from "./term-index.ts";
import type { HardState, HardStateUpdate, LogEntry, LogPoint, SnapshotMeta } from "./types.ts";
import type { LogWriteStats, SegmentWriter } from "./wal/segment-writer.ts";

export interface AppendRequest {
  /** Consecutive entries. If the first index is already in the log, that entry and all later ones are replaced. */
  readonly entries?: readonly LogEntry[];
  readonly hardState?: HardStateUpdate;
  /** The commit index, returned as `OpenedLog.commit` after a restart. Ignored if it is lower than the previous one. */
  readonly commit?: LogIndex;
}

export interface LogDependencies {
  readonly disk: Disk;
  readonly directory: string;
  readonly limits: LogLimits;
  readonly logger: Logger;
  readonly segments: Segment[];
  readonly position: TermIndex;
  readonly writer: SegmentWriter;
  readonly snapshots: Snapshots;
  /** Receives compacted segments. Without an archive they are deleted. */
  readonly archive: Archive | undefined;
}

/** After a LogIoError every call fails, and the process must exit (design invariant 1). */
export class Log {
  readonly #deps: LogDependencies;
  readonly #exclusively = createSerialQueue();

  constructor(deps: LogDependencies) {
    this.#deps = deps;
  }

  /** The index of the last appended entry, durable or not, or the snapshot's index if no entry follows it. */
  get lastIndex(): LogIndex {
    return this.#deps.position.last;
  }

  /** Returns the term of an entry or of the position just before the first entry, and undefined for other indexes. */
  termAt(index: LogIndex): Term | undefined {
    return this.#deps.position.termAt(index);
  }

  get snapshot(): SnapshotMeta | undefined {
    return this.#deps.snapshots.newest;
  }

  /** Bytes appended but not yet durable. Used for flow control. */
  get pendingBytes(): number {
    return this.#deps.writer.pendingBytes;
  }

  get written(): LogWriteStats {
    return this.#deps.writer.written;
  }

  /**
   * Resolves when the request is durable. Appends become durable in call order, so an empty request waits for all
   * earlier ones. Payloads are copied before this returns. Rejects with LogIoError.
   */
  append(request: AppendRequest): Promise<void> {
    const entries = request.entries ?? [];
    this.#checkEntries(entries);
    return this.#deps.writer.append(entries, this.#nextHardState(request.hardState), request.commit);
  }

  /**
   * Writes a snapshot that covers the entries up to and including `point`. The entries remain until `compact`. Rejects
   * with LogIoError, or with an error from `chunks`, in which case nothing has changed.
   */
  async writeSnapshot(
    point: LogPoint,
    chunks: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
  ): Promise<SnapshotMeta> {
    this.#throwIfFailed();
    return this.#deps.snapshots.write(point, chunks);
  }

  /** Starts receiving a snapshot from the leader. Call `resetTo` after `finish`. */
  async beginSnapshotReceive(point: LogPoint): Promise<SnapshotSink> {
    this.#throwIfFailed();
    return this.#deps.snapshots.beginReceive(point);
  }

  /** Opens the newest snapshot, if any, for sequential or random reads. The reader must be closed. */
  readSnapshot(): Promise<SnapshotReader | undefined> {
    return this.#deps.snapshots.read();
  }

  /**
   * Removes the segments that contain only entries below `firstRetained`, which must be at most the snapshot's index
   * plus one.
   */
  compact(firstRetained: LogIndex): Promise<void> {
    const covered = this.snapshot?.index ?? 0;
    assert(firstRetained <= covered + 1, "cannot compact entries that no snapshot covers", {
      firstRetained,
      covered,
    });
    return this.#removeSegments((segment) => segment.maxIndex < firstRetained);
  }

  /**
   * Records the log's Raft group in a separate file that survives log corruption. Durable when it resolves. Calls must
   * not overlap.
   * @param name printable ASCII, 1 to GROUP_CHARACTERS_MAX characters
   */
  writeGroup(name: string): Promise<void> {
    assert(isGroupName(name), "invalid group id", { name });
    this.#throwIfFailed();
    const { disk, directory } = this.#deps;
    return this.#guard("group file write", () => writeGroupFile(disk, directory, name));
  }

  /** Undefined without an archive. */
  get archiveHealth(): ArchiveHealth | undefined {
    return this.#deps.archive?.health;
  }

  /** Resolves when the archive, if there is a healthy one, has compressed all segments compacted so far. */
  async waitForArchive(): Promise<void> {
    await this.#deps.archive?.settled();
  }

  /**
   * Call after installing a snapshot from the leader. Discards all entries, unless the log contains the snapshot's last
   * entry with the same term (Raft paper, figure 13, steps 6 and 7).
   */
  async resetTo(point: LogPoint): Promise<{ readonly keptEntries: boolean }> {
    const { index, term } = this.snapshot ?? { index: 0, term: 0 };
    assert(index === point.index && term === point.term, "the log can only be reset to the newest snapshot", {
      ...point,
    });
    if (this.#deps.position.termAt(point.index) === point.term) return { keptEntries: true };
    await this.#deps.writer.reset(point);
    await this.#removeSegments((segment) => segment.maxIndex === 0);
    return { keptEntries: false };
  }

  /** Waits for pending appends, records the durable end and closes the files. */
  async close(): Promise<void> {
    try {
      await this.#deps.writer.append([], undefined);
    } finally {
      await this.#deps.writer.close();
      await this.#deps.archive?.close();
    }
  }

  /** Removes segments oldest first and syncs after each, so that a crash leaves no gap. Never removes the newest. */
  #removeSegments(isObsolete: (segment: Segment) => boolean): Promise<void> {
    const { segments, logger } = this.#deps;
    return this.#exclusively(async () => {
      this.#throwIfFailed();
      for (let oldest = segments[0]; oldest !== undefined && segments.length > 1; oldest = segments[0]) {
        if (!isObsolete(oldest)) return;
        await this.#guard("removal", () => this.#remove(oldest));
        segments.shift();
        logger.debug("log.segmentRemoved", { path: oldest.path });
      }
    });
  }

  async #remove(segment: Segment): Promise<void> {
    const { disk, directory, archive } = this.#deps;
    if (archive !== undefined) return archive.addSegment(segment);
    await disk.remove(segment.path);
    await disk.syncDirectory(directory);
  }

  async #guard(operation: string, action: () => Promise<void>): Promise<void> {
    try {
      await action();
    } catch (error) {
      throw this.#deps.writer.fail(new LogIoError(operation, error));
    }
  }

  #throwIfFailed(): void {
    if (this.#deps.writer.failure !== undefined) throw this.#deps.writer.failure;
  }

  #checkEntries(entries: readonly LogEntry[]): void {
    const { position, limits } = this.#deps;
    const first = entries[0];
    if (first === undefined) return;
    const covered = this.#lastImmutableIndex();
    assert(first.index > covered, "cannot replace an entry that a snapshot covers", {
      index: first.index,
      covered,
    });
    assert(first.index <= position.last + 1, "an entry leaves a gap", {
      index: first.index,
      last: position.last,
    });
    let term = position.termAt(first.index - 1) ?? 0;
    for (const [i, entry] of entries.entries()) {
      assert(entry.index === first.index + i, "entries are not in sequence", { index: entry.index });
      assert(entry.term >= term, "entry terms must not decrease", { index: entry.index, term: entry.term });
      assert(entry.payload.length <= limits.entryBytesMax, "an entry is too large", { index: entry.index });
      term = entry.term;
    }
  }

  /**
   * Returns the last index that can no longer be replaced. A snapshot from the leader becomes the newest before
   * `resetTo` discards the conflicting or outdated entries. Until then those entries may be replaced.
   */
  #lastImmutableIndex(): LogIndex {
    const { position } = this.#deps;
    const { snapshot } = this;
    if (snapshot === undefined || position.termAt(snapshot.index) !== snapshot.term) return position.base;
    return asIndex(Math.max(snapshot.index, position.base));
  }

  #nextHardState(next: HardStateUpdate | undefined): HardState | undefined {
    if (next === undefined) return undefined;
    const { term, votedFor, healing, lostEnd } = this.#deps.writer.hardState;
    assert(next.term >= term, "the term must not decrease", { term, next: next.term });
    assert((next.votedFor ?? "").length <= MEMBER_ID_UNITS_MAX, "a member's id is too long");
    if (next.term === term && votedFor !== null)
      assert(next.votedFor === votedFor, "the vote must not change within a term", { term });
    const isRepairing = next.healing ?? healing;
    const end = isRepairing && lostEnd !== undefined ? { lostEnd } : {};
    return { term: next.term, votedFor: next.votedFor, healing: isRepairing, ...end };
  }
}
