// Writes this member's checkpoints to disk. A leader's state is ahead of the commit index, so its checkpoint first
// waits for the entry to commit. Chunks are then encoded as the disk accepts them, with pauses for other work. A
// checkpoint that falls due while another is in progress is skipped.
import type { LogIndex } from "../../kernel/ids.ts";
import type { Clock } from "../../kernel/ports.ts";
import { CHECKPOINT_PAUSE_FACTOR } from "../limits.ts";
import type { Checkpoint, Replica } from "../replica.ts";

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
  #encoding: Checkpoint | null = null;

  constructor(options: CheckpointsOptions, savedIndex: LogIndex) {
    this.#options = options;
    this.#savedIndex = savedIndex;
  }

  /**
   * Starts a checkpoint of the replica's current state.
   * @param committed whether the entry is committed. An uncommitted checkpoint does not replace a pending one, or none
   * would ever be saved at short intervals.
   */
  onDue(committed: boolean): void {
    if (this.#encoding !== null) return;
    if (this.#pending !== null && (!committed || !this.#pending.isDone())) return;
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
  onRestored(index: LogIndex): void {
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
    if (checkpoint.isDone()) this.#options.onDigest(checkpoint.index, checkpoint.digest());
    else this.#encoding = checkpoint;
    try {
      await this.#options.save(checkpoint.index, this.#chunks(checkpoint));
    } catch (error) {
      this.#options.onFailure(error);
    } finally {
      this.#finish(checkpoint);
    }
  }

  /** Also runs if the chunks were never read because a newer snapshot arrived. */
  #finish(checkpoint: Checkpoint): void {
    if (this.#encoding !== checkpoint) return;
    this.#encoding = null;
    if (checkpoint.isDone()) this.#options.onDigest(checkpoint.index, checkpoint.digest());
    else checkpoint.abandon();
  }

  async *#chunks(checkpoint: Checkpoint): AsyncGenerator<Uint8Array> {
    const { clock } = this.#options;
    for (;;) {
      const started = clock.monotonicMs();
      const chunk = checkpoint.next();
      const workedMs = clock.monotonicMs() - started;
      if (checkpoint.isDone()) this.#finish(checkpoint);
      if (chunk === null) return;
      yield chunk;
      await this.#pause(workedMs * CHECKPOINT_PAUSE_FACTOR);
    }
  }

  #pause(ms: number): Promise<void> {
    return new Promise((resolve) => void this.#options.clock.after(ms, resolve));
  }
}
