// Writes, receives and reads the snapshots of one log. Their effect on entries is handled in log.ts.
import { assert } from "../../kernel/assert.ts";
import type { Disk } from "../../kernel/ports.ts";
import { LogCorruptionError, LogIoError } from "../errors.ts";
import type { LogLimits } from "../limits.ts";
import { createSerialQueue } from "../serial-queue.ts";
import type { LogPoint, SnapshotMeta } from "../types.ts";
import { pruneSnapshots, snapshotPath } from "./files.ts";
import { snapshotName, TEMPORARY_SUFFIX } from "./format.ts";
import { SnapshotReader } from "./reader.ts";
import { SnapshotWriter } from "./writer.ts";

/** Receives a snapshot from the leader (Raft paper, section 7). Must end with `finish` or `abort`. */
export interface SnapshotSink {
  /**
   * Appends the new part of a chunk. Ignores duplicates and chunks that would leave a gap. Resolves with the number of
   * bytes received, which is the offset at which the leader should continue.
   */
  write(offset: number, chunk: Uint8Array): Promise<number>;
  /** Makes the snapshot durable and the newest one. Does not change the log's entries: see `Log.resetTo`. */
  finish(): Promise<SnapshotMeta>;
  abort(): Promise<void>;
}

export interface SnapshotsContext {
  readonly disk: Disk;
  readonly directory: string;
  readonly limits: LogLimits;
  /** Called on every failed write to stop the log. Returns the error to reject with. */
  readonly fail: (failure: LogIoError) => LogIoError;
  /** If set, handles pruned snapshots instead of deleting them. */
  readonly remove: ((point: LogPoint) => Promise<void>) | undefined;
}

export class Snapshots {
  readonly #context: SnapshotsContext;
  readonly #exclusively = createSerialQueue();
  #newest: SnapshotMeta | undefined;
  #startedCount = 0;

  constructor(context: SnapshotsContext, newest: SnapshotMeta | undefined) {
    this.#context = context;
    this.#newest = newest;
  }

  get newest(): SnapshotMeta | undefined {
    return this.#newest;
  }

  async write(
    point: LogPoint,
    chunks: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
  ): Promise<SnapshotMeta> {
    const writer = await this.#createWriter(point);
    try {
      for await (const chunk of chunks) await this.#guard(() => writer.write(chunk));
    } catch (error) {
      if (!(error instanceof LogIoError)) await this.#guard(() => writer.abort());
      throw error;
    }
    return this.#publish(writer);
  }

  async beginReceive(point: LogPoint): Promise<SnapshotSink> {
    const writer = await this.#createWriter(point);
    const inOrder = createSerialQueue();
    return {
      write: (offset, chunk) => inOrder(() => this.#guard(() => receive(writer, offset, chunk))),
      finish: () => inOrder(() => this.#publish(writer)),
      abort: () => inOrder(() => this.#guard(() => writer.abort())),
    };
  }

  /** Opens the newest snapshot, if any. The reader must be closed. */
  read(): Promise<SnapshotReader | undefined> {
    return this.#exclusively(async () => {
      if (this.#newest === undefined) return undefined;
      return SnapshotReader.open(this.#context.disk, snapshotPath(this.#context.directory, this.#newest));
    });
  }

  #createWriter(point: LogPoint): Promise<SnapshotWriter> {
    assert(point.index > 0, "a snapshot's index must be positive");
    const { disk, directory, limits } = this.#context;
    this.#startedCount += 1;
    const temporary = `${directory}/${snapshotName(point)}.${this.#startedCount}${TEMPORARY_SUFFIX}`;
    const target = { disk, directory, temporary, blockBytes: limits.snapshotBlockBytes };
    return this.#guard(() => SnapshotWriter.create(target, point));
  }

  /** Runs exclusively, so that no snapshot is pruned while it is being opened. */
  #publish(writer: SnapshotWriter): Promise<SnapshotMeta> {
    const { disk, directory, limits, remove } = this.#context;
    return this.#exclusively(() =>
      this.#guard(async () => {
        const meta = await writer.finish();
        if (meta.index >= (this.#newest?.index ?? 0)) this.#newest = meta;
        await pruneSnapshots(disk, directory, limits.snapshotsRetained, remove);
        return meta;
      }),
    );
  }

  async #guard<Value>(action: () => Promise<Value>): Promise<Value> {
    try {
      return await action();
    } catch (error) {
      if (error instanceof LogCorruptionError) throw error;
      throw this.#context.fail(new LogIoError("snapshot", error));
    }
  }
}

async function receive(writer: SnapshotWriter, offset: number, chunk: Uint8Array): Promise<number> {
  const known = writer.bytes - offset;
  if (known >= 0 && known < chunk.length) await writer.write(chunk.subarray(known));
  return writer.bytes;
}
