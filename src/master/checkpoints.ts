// Writes this member's checkpoints to disk. A leader's state is ahead of the commit index, so its checkpoint first
// waits for the entry to commit. Chunks are then encoded as the disk accepts them, with pauses for other work. A
// checkpoint that falls due while another is in progress is skipped.
import type { LogIndex } from "../kernel/ids.ts";
import type { Clock } from "../kernel/ports.ts";
import { CHECKPOINT_REST_FACTOR } from "./limits.ts";
import type { Checkpoint, Replica } from "./replica.ts";

export interface CheckpointsOptions {
  readonly replica: Replica;
  readonly clock: Clock;
  /** Writes a snapshot at a committed index. Resolves when it is written or skipped. */
  save(index: LogIndex, chunks: AsyncIterable<Uint8Array>): Promise<void>;
  /** Reports the digest of the state at a committed index. */
  onDigest(index: LogIndex, digest: string): void;
  onFailure(error: unknown): void;
}

export class Checkpoints {
  readonly #options: CheckpointsOptions;
  #savedIndex: LogIndex;
  /** The checkpoint that is waiting for its entry to commit. */
  #pending: Checkpoint | null = null;
  /** The checkpoint that is being encoded. */
  #walking: Checkpoint | null = null;

  constructor(options: CheckpointsOptions, savedIndex: LogIndex) {
    this.#options = options;
    this.#savedIndex = savedIndex;
  }

  /**
   * Starts a checkpoint of the replica's current state.
   * @param committed whether the entry is committed. An uncommitted checkpoint does not replace a pending one, or none
   * would ever be saved at short intervals.
   */
  due(committed: boolean): void {
    if (this.#walking !== null) return;
    if (this.#pending !== null && (!committed || !this.#pending.over())) return;
    this.#pending = this.#options.replica.checkpoint();
  }

  onCommitted(index: LogIndex): void {
    const checkpoint = this.#pending;
    if (checkpoint === null || checkpoint.index > index) return;
    this.#pending = null;
    if (checkpoint.index <= this.#savedIndex) checkpoint.abandon();
    else void this.#save(checkpoint);
  }

  /** Call after restoring the state from a snapshot at this index. */
  restored(index: LogIndex): void {
    this.#savedIndex = index;
    this.dropPending();
  }

  /** Drops the pending checkpoint, whose entry may never commit. */
  dropPending(): void {
    this.#pending?.abandon();
    this.#pending = null;
  }

  async #save(checkpoint: Checkpoint): Promise<void> {
    this.#savedIndex = checkpoint.index;
    if (checkpoint.over()) this.#options.onDigest(checkpoint.index, checkpoint.digest());
    else this.#walking = checkpoint;
    try {
      await this.#options.save(checkpoint.index, this.#chunks(checkpoint));
    } catch (error) {
      this.#options.onFailure(error);
    } finally {
      this.#end(checkpoint);
    }
  }

  /** Also runs if the chunks were never read because a newer snapshot arrived. */
  #end(checkpoint: Checkpoint): void {
    if (this.#walking !== checkpoint) return;
    this.#walking = null;
    if (checkpoint.over()) this.#options.onDigest(checkpoint.index, checkpoint.digest());
    else checkpoint.abandon();
  }

  async *#chunks(checkpoint: Checkpoint): AsyncGenerator<Uint8Array> {
    const { clock } = this.#options;
    for (;;) {
      const started = clock.monotonicMs();
      const chunk = checkpoint.next();
      const workedMs = clock.monotonicMs() - started;
      if (checkpoint.over()) this.#end(checkpoint);
      if (chunk === null) return;
      yield chunk;
      await this.#rest(workedMs * CHECKPOINT_REST_FACTOR);
    }
  }

  #rest(ms: number): Promise<void> {
    return new Promise((resolve) => void this.#options.clock.after(ms, resolve));
  }
}
