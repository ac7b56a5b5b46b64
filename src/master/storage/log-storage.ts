// Adapts the log to Raft's storage interface, so that the two modules stay independent. The log has no field for a
// snapshot's membership, so it is stored as a prefix of the content.
import { assert } from "../../kernel/assert.ts";
import { DurationHistogram } from "../../kernel/histogram.ts";
import { asId, type GroupId, type LogIndex } from "../../kernel/ids.ts";
import type { Clock } from "../../kernel/ports.ts";
import type { ArchiveHealth, Log, LogWriteStats, OpenedLog, SnapshotReader } from "../../log/index.ts";
import type {
  AppendBatch,
  Membership,
  RaftStorage,
  Recovered,
  SnapshotMeta,
  SnapshotSink,
} from "../../raft/index.ts";
import { decodeMembership, encodeMembership, MEMBERSHIP_BYTES_MAX } from "./membership-header.ts";

export class LogStorage implements RaftStorage {
  readonly recovered: Recovered;
  /** The latency from an append until it is durable. */
  readonly appends: DurationHistogram = new DurationHistogram();
  private readonly log: Log;
  /** Without a clock, append latency is not measured. */
  private readonly clock: Pick<Clock, "monotonicMs"> | undefined;
  private newest: SnapshotMeta | undefined;
  /** Open readers for the newest snapshot and the pinned ones, whose files may already be deleted. */
  private readonly readers: Map<LogIndex, SnapshotReader> = new Map();
  private pinned: readonly LogIndex[] = [];

  private constructor(
    opened: OpenedLog,
    membership: Membership | undefined,
    clock: Pick<Clock, "monotonicMs"> | undefined,
  ) {
    this.clock = clock;
    const { log, hardState, snapshot, entries, commit, repaired, group } = opened;
    this.log = log;
    if (snapshot !== undefined && membership !== undefined) {
      this.newest = { index: snapshot.index, term: snapshot.term, membership };
    }
    const groupId = group === undefined ? undefined : asId<GroupId>(group);
    const { lostEnd } = hardState;
    const cut = repaired.find(({ kind }) => kind === "damageCut");
    const damage = cut?.kind === "damageCut" ? `${cut.file}, byte ${cut.offset}: ${cut.why}` : undefined;
    this.recovered = { hardState, snapshot: this.newest, entries, commit, lostEnd, damage, groupId };
  }

  /** @throws LogCorruptionError if the snapshot cannot be read */
  static async open(opened: OpenedLog, clock?: Pick<Clock, "monotonicMs">): Promise<LogStorage> {
    const reader = await opened.log.readSnapshot();
    if (reader === undefined) return new LogStorage(opened, undefined, clock);
    try {
      const { membership } = decodeMembership(await reader.read(0, MEMBERSHIP_BYTES_MAX));
      return new LogStorage(opened, membership, clock);
    } finally {
      await reader.close();
    }
  }

  append(batch: AppendBatch): Promise<void> {
    const { clock } = this;
    const startedMs = clock?.monotonicMs() ?? 0;
    const durable = this.log.append(batch);
    durable.then(
      () => clock && this.appends.add(clock.monotonicMs() - startedMs),
      () => undefined,
    );
    return durable;
  }

  /** The size of the newest snapshot, or 0. */
  snapshotBytes(): number {
    return this.log.snapshot?.bytes ?? 0;
  }

  written(): LogWriteStats {
    return this.log.written;
  }

  async writeSnapshot(
    meta: SnapshotMeta,
    chunks: Iterable<Uint8Array> | AsyncIterable<Uint8Array>,
  ): Promise<void> {
    await this.log.writeSnapshot(meta, withHeader(meta.membership, chunks));
    await this.replaceNewest(meta);
  }

  /** The leader sends its stored content unchanged, so the membership header is already included. */
  beginSnapshotReceive(meta: SnapshotMeta): SnapshotSink {
    const opening = this.log.beginSnapshotReceive(meta);
    // The first write reports a failure to open. This only avoids an unhandled rejection.
    opening.catch(() => undefined);
    let offset = 0;
    return {
      async write(bytes) {
        offset = await (await opening).write(offset, bytes);
      },
      finish: async () => {
        await (await opening).finish();
        await this.replaceNewest(meta);
      },
      async abort() {
        await (await opening).abort();
      },
    };
  }

  async readSnapshotChunk(
    { index }: SnapshotMeta,
    offset: number,
    length: number,
  ): Promise<Uint8Array | undefined> {
    const reader = this.readers.get(index) ?? (await this.openNewest(index));
    return reader?.read(offset, length);
  }

  async snapshotDigest({ index }: SnapshotMeta): Promise<string | undefined> {
    return (this.readers.get(index) ?? (await this.openNewest(index)))?.digest;
  }

  async pinSnapshots(indexes: readonly LogIndex[]): Promise<void> {
    this.pinned = indexes;
    if (
      this.newest !== undefined &&
      indexes.includes(this.newest.index) &&
      !this.readers.has(this.newest.index)
    )
      await this.openNewest(this.newest.index);
    await this.closeReaders((index) => index !== this.newest?.index && !indexes.includes(index));
  }

  snapshot(): SnapshotMeta | undefined {
    return this.newest;
  }

  compact(firstRetained: LogIndex): Promise<void> {
    return this.log.compact(firstRetained);
  }

  saveGroupId(groupId: GroupId): Promise<void> {
    return this.log.writeGroup(groupId);
  }

  async resetTo(meta: SnapshotMeta): Promise<void> {
    await this.log.resetTo({ index: meta.index, term: meta.term });
  }

  /** Null without an archive. */
  archiveHealth(): ArchiveHealth | null {
    return this.log.archiveHealth ?? null;
  }

  async close(): Promise<void> {
    await this.closeReaders(() => true);
    await this.log.close();
  }

  private async replaceNewest(meta: SnapshotMeta): Promise<void> {
    this.newest = meta;
    await this.closeReaders((index) => !this.pinned.includes(index));
  }

  /** Returns undefined if `index` is not the newest snapshot. */
  private async openNewest(index: LogIndex): Promise<SnapshotReader | undefined> {
    if (this.newest?.index !== index) return undefined;
    const reader = await this.log.readSnapshot();
    assert(reader?.meta.index === index, "the newest snapshot must be the last one published", { index });
    this.readers.set(index, reader);
    return reader;
  }

  private async closeReaders(shouldClose: (index: LogIndex) => boolean): Promise<void> {
    for (const [index, reader] of [...this.readers]) {
      if (!shouldClose(index)) continue;
      this.readers.delete(index);
      await reader.close();
    }
  }
}

async function* withHeader(
  membership: Membership,
  chunks: Iterable<Uint8Array> | AsyncIterable<Uint8Array>,
): AsyncGenerator<Uint8Array> {
  yield encodeMembership(membership);
  yield* chunks;
}
