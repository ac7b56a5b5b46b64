// One member's log: appends, snapshots and compaction. See open.ts for startup.
import { assert } from "../kernel/assert.ts";
import type { LogIndex, Term } from "../kernel/ids.ts";
import { asIndex } from "../kernel/ids.ts";
import type { Disk, Tracer } from "../kernel/ports.ts";
import type { Archive } from "./archive.ts";
import type { ArchiveHealth } from "./archive-health.ts";
import { LogFailure } from "./errors.ts";
import { isGroupName, writeGroupFile } from "./group-file.ts";
import type { LogLimits } from "./limits.ts";
import { MEMBER_ID_UNITS_MAX } from "./limits.ts";
import { oneAtATime } from "./one-at-a-time.ts";
import type { Position } from "./position.ts";
import type { Segment } from "./recovery.ts";
import type { LogWritten, SegmentWriter } from "./segment-writer.ts";
import type { SnapshotReader } from "./snapshot-reader.ts";
import type { SnapshotSink, Snapshots } from "./snapshots.ts";
import type { HardState, HardStateUpdate, LogEntry, LogPoint, SnapshotMeta } from "./types.ts";

export interface AppendRequest {
  /** Consecutive entries. If the first index is already in the log, that entry and all later ones are replaced. */
  readonly entries?: readonly LogEntry[];
  readonly hardState?: HardStateUpdate;
  /** The commit index, returned as `OpenedLog.commit` after a restart. Ignored if it is lower than the previous one. */
  readonly commit?: LogIndex;
}

export interface LogParts {
  readonly disk: Disk;
  readonly directory: string;
  readonly limits: LogLimits;
  readonly tracer: Tracer;
  readonly segments: Segment[];
  readonly position: Position;
  readonly writer: SegmentWriter;
  readonly snapshots: Snapshots;
  /** Receives compacted segments. Without an archive they are deleted. */
  readonly archive: Archive | undefined;
}

/** After a LogIoError every call fails, and the process must exit (design invariant 1). */
export class Log {
  readonly #parts: LogParts;
  readonly #exclusively = oneAtATime();

  constructor(parts: LogParts) {
    this.#parts = parts;
  }

  /** The index of the last appended entry, durable or not, or the snapshot's index if no entry follows it. */
  get lastIndex(): LogIndex {
    return this.#parts.position.last;
  }

  /** Returns the term of an entry or of the position just before the first entry, and undefined for other indexes. */
  termAt(index: LogIndex): Term | undefined {
    return this.#parts.position.termAt(index);
  }

  get snapshot(): SnapshotMeta | undefined {
    return this.#parts.snapshots.newest;
  }

  /** Bytes appended but not yet durable. Used for flow control. */
  get pendingBytes(): number {
    return this.#parts.writer.pendingBytes;
  }

  get written(): LogWritten {
    return this.#parts.writer.written;
  }

  /**
   * Resolves when the request is durable. Appends become durable in call order, so an empty request waits for all
   * earlier ones. Payloads are copied before this returns. Rejects with LogIoError.
   */
  append(request: AppendRequest): Promise<void> {
    const entries = request.entries ?? [];
    this.#checkEntries(entries);
    return this.#parts.writer.append(entries, this.#nextHardState(request.hardState), request.commit);
  }

  /**
   * Writes a snapshot that covers the entries up to and including `point`. The entries remain until `compact`. Rejects
   * with LogIoError, or with an error from `chunks`, in which case nothing has changed.
   */
  async writeSnapshot(
    point: LogPoint,
    chunks: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
  ): Promise<SnapshotMeta> {
    this.#checkAlive();
    return this.#parts.snapshots.write(point, chunks);
  }

  /** Starts receiving a snapshot from the leader. Call `resetTo` after `finish`. */
  async beginSnapshotReceive(point: LogPoint): Promise<SnapshotSink> {
    this.#checkAlive();
    return this.#parts.snapshots.beginReceive(point);
  }

  /** Opens the newest snapshot, if any, for sequential or random reads. The reader must be closed. */
  readSnapshot(): Promise<SnapshotReader | undefined> {
    return this.#parts.snapshots.read();
  }

  /**
   * Removes the segments that contain only entries below `firstRetained`, which must be at most the snapshot's index
   * plus one.
   */
  compact(firstKept: LogIndex): Promise<void> {
    const covered = this.snapshot?.index ?? 0;
    assert(firstKept <= covered + 1, "cannot compact entries that no snapshot covers", {
      firstKept,
      covered,
    });
    return this.#removeSegments((segment) => segment.maxIndex < firstKept);
  }

  /**
   * Records the log's Raft group in a separate file that survives log corruption. Durable when it resolves. Calls must
   * not overlap.
   * @param name printable ASCII, 1 to GROUP_CHARACTERS_MAX characters
   */
  writeGroup(name: string): Promise<void> {
    assert(isGroupName(name), "invalid group id", { name });
    this.#checkAlive();
    const { disk, directory } = this.#parts;
    return this.#guard("group file write", () => writeGroupFile(disk, directory, name));
  }

  /** Undefined without an archive. */
  get archiveHealth(): ArchiveHealth | undefined {
    return this.#parts.archive?.health;
  }

  /** Resolves when the archive, if there is a healthy one, has compressed all segments compacted so far. */
  async archived(): Promise<void> {
    await this.#parts.archive?.settled();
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
    if (this.#parts.position.termAt(point.index) === point.term) return { keptEntries: true };
    await this.#parts.writer.reset(point);
    await this.#removeSegments((segment) => segment.maxIndex === 0);
    return { keptEntries: false };
  }

  /** Waits for pending appends, records the durable end and closes the files. */
  async close(): Promise<void> {
    try {
      await this.#parts.writer.append([], undefined);
    } finally {
      await this.#parts.writer.close();
      await this.#parts.archive?.close();
    }
  }

  /** Removes segments oldest first and syncs after each, so that a crash leaves no gap. Never removes the newest. */
  #removeSegments(isSuperfluous: (segment: Segment) => boolean): Promise<void> {
    const { segments, tracer } = this.#parts;
    return this.#exclusively(async () => {
      this.#checkAlive();
      for (let oldest = segments[0]; oldest !== undefined && segments.length > 1; oldest = segments[0]) {
        if (!isSuperfluous(oldest)) return;
        await this.#guard("removal", () => this.#remove(oldest));
        segments.shift();
        tracer.debug("log.segmentRemoved", { path: oldest.path });
      }
    });
  }

  async #remove(segment: Segment): Promise<void> {
    const { disk, directory, archive } = this.#parts;
    if (archive !== undefined) return archive.takeSegment(segment);
    await disk.remove(segment.path);
    await disk.syncDirectory(directory);
  }

  async #guard(operation: string, action: () => Promise<void>): Promise<void> {
    try {
      await action();
    } catch (error) {
      throw this.#parts.writer.fail(new LogFailure(operation, error));
    }
  }

  #checkAlive(): void {
    if (this.#parts.writer.failure !== undefined) throw this.#parts.writer.failure;
  }

  #checkEntries(entries: readonly LogEntry[]): void {
    const { position, limits } = this.#parts;
    const first = entries[0];
    if (first === undefined) return;
    const covered = this.#covered();
    assert(first.index > covered, "cannot replace an entry that a snapshot covers", {
      index: first.index,
      covered,
    });
    assert(first.index <= position.last + 1, "an entry leaves a gap", {
      index: first.index,
      last: position.last,
    });
    let term = position.termAt(first.index - 1) ?? 0;
    for (const [at, entry] of entries.entries()) {
      assert(entry.index === first.index + at, "entries are not in sequence", { index: entry.index });
      assert(entry.term >= term, "entry terms must not decrease", { index: entry.index, term: entry.term });
      assert(entry.payload.length <= limits.entryBytesMax, "an entry is too large", { index: entry.index });
      term = entry.term;
    }
  }

  /**
   * Returns the last index that can no longer be replaced. A snapshot from the leader becomes the newest before
   * `resetTo` discards the conflicting or outdated entries. Until then those entries may be replaced.
   */
  #covered(): LogIndex {
    const { position } = this.#parts;
    const { snapshot } = this;
    if (snapshot === undefined || position.termAt(snapshot.index) !== snapshot.term) return position.base;
    return asIndex(Math.max(snapshot.index, position.base));
  }

  #nextHardState(next: HardStateUpdate | undefined): HardState | undefined {
    if (next === undefined) return undefined;
    const { term, votedFor, healing, lostEnd } = this.#parts.writer.hardState;
    assert(next.term >= term, "the term must not decrease", { term, next: next.term });
    assert((next.votedFor ?? "").length <= MEMBER_ID_UNITS_MAX, "a member's id is too long");
    if (next.term === term && votedFor !== null)
      assert(next.votedFor === votedFor, "the vote must not change within a term", { term });
    const heals = next.healing ?? healing;
    const end = heals && lostEnd !== undefined ? { lostEnd } : {};
    return { term: next.term, votedFor: next.votedFor, healing: heals, ...end };
  }
}
