// An in-memory disk with latency and failures. A crash preserves only durable writes.
import { asTerm, type GroupId, type LogIndex } from "../../../../src/kernel/ids.ts";
import type { Clock } from "../../../../src/kernel/ports.ts";
import { crc32c } from "../../../../src/log/index.ts";
import type {
  AppendBatch,
  Entry,
  HardState,
  RaftStorage,
  Recovered,
  SnapshotMeta,
  SnapshotSink,
} from "../../../../src/raft/index.ts";

export class MemoryStorage implements RaftStorage {
  hardState: HardState = { term: asTerm(0), votedFor: null, healing: false };
  entries: Entry[] = [];
  private saved: { readonly meta: SnapshotMeta; readonly bytes: Uint8Array } | undefined;
  private pinned: { readonly meta: SnapshotMeta; readonly bytes: Uint8Array }[] = [];
  private readonly digests: WeakMap<object, string> = new WeakMap();
  private readonly clock: Clock;
  /** Counts process starts. Pending writes of an earlier process are lost. */
  private incarnation = 0;
  /** Operations finish in order, even if `delayMs` is lowered. */
  private lastDoneMs = 0;
  groupId: GroupId | undefined;
  delayMs = 1;
  /** Rejects from now on. */
  broken = false;
  /** Never responds from now on. */
  hung = false;
  appends = 0;
  firstRetained = 1;

  constructor(clock: Clock) {
    this.clock = clock;
  }

  crash(): Recovered {
    this.incarnation++;
    this.lastDoneMs = 0;
    this.pinned = [];
    this.broken = false;
    this.hung = false;
    const { hardState, groupId } = this;
    return { hardState, snapshot: this.saved?.meta, entries: [...this.entries], groupId };
  }

  saveGroupId(groupId: GroupId): Promise<void> {
    return this.durable(() => {
      this.groupId = groupId;
    });
  }

  append(batch: AppendBatch): Promise<void> {
    this.appends++;
    return this.durable(() => {
      if (batch.hardState !== undefined) this.hardState = batch.hardState;
      const first = batch.entries?.[0];
      if (batch.entries === undefined || first === undefined) return;
      const last = this.entries.at(-1)?.index ?? this.saved?.meta.index ?? 0;
      if (first.index > last + 1) throw new Error(`a gap: entry ${first.index} after ${last}`);
      this.entries = this.entries.filter((entry) => entry.index < first.index).concat(batch.entries);
    });
  }

  async writeSnapshot(
    meta: SnapshotMeta,
    chunks: Iterable<Uint8Array> | AsyncIterable<Uint8Array>,
  ): Promise<void> {
    const parts: Uint8Array[] = [];
    for await (const chunk of chunks) parts.push(chunk.slice());
    await this.durable(() => {
      this.saved = { meta, bytes: new Uint8Array(Buffer.concat(parts)) };
    });
  }

  beginSnapshotReceive(meta: SnapshotMeta): SnapshotSink {
    const parts: Uint8Array[] = [];
    return {
      write: (chunk) =>
        this.durable(() => {
          parts.push(chunk);
        }),
      finish: () =>
        this.durable(() => {
          this.saved = { meta, bytes: new Uint8Array(Buffer.concat(parts)) };
        }),
      abort: () => Promise.resolve(),
    };
  }

  async readSnapshotChunk(
    { index }: SnapshotMeta,
    offset: number,
    length: number,
  ): Promise<Uint8Array | undefined> {
    await this.durable(() => undefined);
    const known = [...this.pinned, ...(this.saved === undefined ? [] : [this.saved])];
    return known.find(({ meta }) => meta.index === index)?.bytes.slice(offset, offset + length);
  }

  async snapshotDigest({ index }: SnapshotMeta): Promise<string | undefined> {
    const known = [...this.pinned, ...(this.saved === undefined ? [] : [this.saved])];
    const found = known.find(({ meta }) => meta.index === index);
    if (found === undefined) return undefined;
    const digest =
      this.digests.get(found) ?? `${found.bytes.length}-${crc32c(found.bytes, 0, found.bytes.length)}`;
    this.digests.set(found, digest);
    return digest;
  }

  async pinSnapshots(indexes: readonly LogIndex[]): Promise<void> {
    const known = [...this.pinned, ...(this.saved === undefined ? [] : [this.saved])];
    this.pinned = known.filter(({ meta }) => indexes.includes(meta.index));
  }

  snapshot(): SnapshotMeta | undefined {
    return this.saved?.meta;
  }

  compact(firstRetained: LogIndex): Promise<void> {
    return this.durable(() => {
      this.firstRetained = firstRetained;
      this.entries = this.entries.filter((entry) => entry.index >= firstRetained);
    });
  }

  resetTo(): Promise<void> {
    return this.durable(() => {
      this.entries = [];
    });
  }

  private durable(effect: () => void): Promise<void> {
    const { incarnation } = this;
    const nowMs = this.clock.monotonicMs();
    this.lastDoneMs = Math.max(this.lastDoneMs, nowMs + this.delayMs);
    return new Promise((resolve, reject) => {
      this.clock.after(this.lastDoneMs - nowMs, () => {
        if (incarnation !== this.incarnation || this.hung) return;
        if (this.broken) {
          reject(new Error("the disk is broken"));
          return;
        }
        effect();
        resolve();
      });
    });
  }
}
