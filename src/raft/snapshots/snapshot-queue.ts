// Serializes all access to the newest snapshot: publishing, receiving, restoring and reading chunks for followers.
// Chunks of different snapshots therefore never mix. A local snapshot is written outside the queue, at the state
// machine's pace, and only its publication is queued.
import { assert } from "../../kernel/assert.ts";
import type { LogIndex } from "../../kernel/ids.ts";
import type { ChunkRequest, Input, ReceiveStep } from "../io.ts";
import type { Message } from "../messages.ts";
import type { RaftStorage, SnapshotSink } from "../node/storage.ts";
import type { SnapshotMeta } from "../types.ts";
import { SnapshotSave, SnapshotSupersededError } from "./snapshot-save.ts";

export interface SnapshotQueueOptions {
  readonly storage: RaftStorage;
  readonly chunkBytes: number;
  /** The snapshots that are being sent to followers. */
  sending(): readonly LogIndex[];
  /** Resolves when no log reset is in progress. */
  waitForLogReset(): Promise<void>;
  feed(input: Input): void;
  onFailure(error: unknown): void;
}

export type SnapshotData = Uint8Array | Iterable<Uint8Array> | AsyncIterable<Uint8Array>;

export class SnapshotQueue {
  private readonly options: SnapshotQueueOptions;
  private last: Promise<void> = Promise.resolve();
  private sink: { readonly meta: SnapshotMeta; readonly sink: SnapshotSink } | null = null;
  /** Chunks that are requested but not read yet. */
  private readonly requested: Set<string> = new Set();
  private saves: Promise<void> = Promise.resolve();
  private saving: { readonly meta: SnapshotMeta; readonly save: SnapshotSave } | null = null;
  /** While "stopping", no snapshots are saved. Once "failed", no tasks run. */
  private phase: "running" | "stopping" | "failed" = "running";

  constructor(options: SnapshotQueueOptions) {
    this.options = options;
  }

  /** Runs the task after all earlier ones. A failed task stops the node. */
  run(task: () => Promise<void>): Promise<void> {
    const done = this.last.then(() => (this.phase === "failed" ? undefined : task()));
    this.last = done.catch((error: unknown) => this.fail(error));
    return this.last;
  }

  /** Aborts a save in progress and waits for the queued tasks. Never rejects. */
  async stop(): Promise<void> {
    if (this.phase === "running") this.phase = "stopping";
    this.saving?.save.abandon();
    await this.saves;
    await this.last;
  }

  /**
   * Saves a snapshot of the local state machine. Saves run one at a time. If a newer snapshot arrives first, the save
   * is aborted and `saved` is not called.
   */
  save(meta: SnapshotMeta, data: SnapshotData, saved: () => void): Promise<void> {
    this.saves = this.saves.then(() => this.write(meta, data, saved)).catch((error) => this.fail(error));
    return this.saves;
  }

  /** Reads the whole newest snapshot. Use only inside a queued task. */
  async *read(): AsyncIterable<Uint8Array> {
    const { storage, chunkBytes } = this.options;
    const meta = storage.snapshot();
    for (let offset = 0; meta !== undefined;) {
      const bytes = await storage.readSnapshotChunk(meta, offset, chunkBytes);
      assert(bytes !== undefined, "the newest snapshot must be readable");
      if (bytes.length > 0) yield bytes;
      if (bytes.length < chunkBytes) return;
      offset += bytes.length;
    }
  }

  /**
   * Reads a chunk of the newest or a pinned snapshot and sends it, or tells the core that the snapshot is gone.
   * Duplicate requests are coalesced, so a stalled disk does not grow the queue.
   */
  serve(request: ChunkRequest, from: Message["from"], send: (message: Message) => void): void {
    const { to, term, meta, offset, length } = request;
    const key = `${meta.index} ${offset} ${term} ${to}`;
    if (this.requested.has(key)) return;
    this.requested.add(key);
    void this.run(async () => {
      this.requested.delete(key);
      const { storage, feed } = this.options;
      const bytes = await storage.readSnapshotChunk(meta, offset, length);
      const digest = await storage.snapshotDigest(meta);
      if (bytes === undefined || digest === undefined) {
        feed({ kind: "snapshot-gone", to, meta });
        return;
      }
      const done = bytes.length < length;
      send({ kind: "snapshot-chunk", from, to, term, meta, digest, offset, bytes, done });
    });
  }

  receive(received: ReceiveStep): void {
    void this.run(async () => {
      switch (received.kind) {
        case "begin":
          await this.abort();
          this.sink = { meta: received.meta, sink: this.options.storage.beginSnapshotReceive(received.meta) };
          break;
        case "chunk":
          await this.store(received);
          break;
        case "abort":
          await this.abort();
          break;
      }
    });
  }

  private async write(meta: SnapshotMeta, data: SnapshotData, saved: () => void): Promise<void> {
    if (this.phase !== "running" || meta.index <= this.newestIndex()) return;
    const save = new SnapshotSave(data, () => this.acquire(meta));
    this.saving = { meta, save };
    try {
      await this.options.storage.writeSnapshot(meta, save.chunks());
      this.options.feed({ kind: "snapshot-saved", meta });
      saved();
    } catch (error) {
      if (!(error instanceof SnapshotSupersededError)) throw error;
    } finally {
      this.saving = null;
      save.end();
    }
  }

  /** Waits for the queue and resolves with a function that releases it, or with null if the snapshot is superseded. */
  private acquire(meta: SnapshotMeta): Promise<(() => void) | null> {
    return new Promise((resolve) => {
      void this.run(async () => {
        if (meta.index > this.newestIndex()) await this.options.waitForLogReset();
        if (meta.index <= this.newestIndex()) {
          resolve(null);
          return;
        }
        await this.options.storage.pinSnapshots(this.options.sending());
        await new Promise<void>((release) => resolve(release));
      });
    });
  }

  private async store(received: Extract<ReceiveStep, { kind: "chunk" }>): Promise<void> {
    const { meta, bytes, done } = received;
    if (this.sink === null || this.sink.meta.index !== meta.index) return;
    await this.sink.sink.write(bytes);
    if (!done) {
      this.options.feed({ kind: "chunk-stored", meta, offset: received.offset + bytes.length });
      return;
    }
    // A newer local snapshot may have been saved meanwhile. Going back would leave a gap before the log.
    if (meta.index <= this.newestIndex()) {
      await this.abort();
      this.options.feed({ kind: "receive-failed", meta });
      return;
    }
    // The log may still be resetting to the previous snapshot, which must remain the newest until that finishes.
    await this.options.waitForLogReset();
    await this.options.storage.pinSnapshots(this.options.sending());
    await this.sink.sink.finish();
    this.sink = null;
    if (this.saving !== null && this.saving.meta.index <= meta.index) this.saving.save.abandon();
    this.options.feed({ kind: "snapshot-received", meta });
  }

  private async abort(): Promise<void> {
    await this.sink?.sink.abort();
    this.sink = null;
  }

  private newestIndex(): LogIndex | 0 {
    return this.options.storage.snapshot()?.index ?? 0;
  }

  private fail(error: unknown): void {
    if (this.phase === "failed") return;
    this.phase = "failed";
    this.saving?.save.abandon();
    this.options.onFailure(error);
  }
}
