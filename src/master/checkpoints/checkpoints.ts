// Writes this member's checkpoints to disk. A leader's state is ahead of the commit index, so its checkpoint first
// waits for the entry to commit. Chunks are then encoded as the disk accepts them, with pauses for other work. A
// checkpoint that falls due while another is in progress is skipped.
import type { LogIndex } from "../../kernel/ids.ts";
import type { Clock } from "../../kernel/ports.ts";
import { concatChunks } from "../../state/checkpoint/concat.ts";
import { CHECKPOINT_PAUSE_FACTOR, YIELD_AFTER_MS } from "../limits.ts";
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

  /**
   * A busy event loop extends each pause, and the log and the before-images stay in memory until the checkpoint ends. The
   * next step therefore makes up for the delay.
   */
  async *#chunks(checkpoint: Checkpoint): AsyncGenerator<Uint8Array> {
    const { clock } = this.#options;
    for (let delayMs = 0; ;) {
      const started = clock.monotonicMs();
      const chunks = this.#encode(checkpoint, Math.min(YIELD_AFTER_MS, delayMs / CHECKPOINT_PAUSE_FACTOR));
      const ended = clock.monotonicMs();
      if (checkpoint.isDone()) this.#finish(checkpoint);
      if (chunks.length === 0) return;
      yield concatChunks(chunks);
      const pauseMs = (ended - started) * CHECKPOINT_PAUSE_FACTOR;
      await this.#pause(pauseMs);
      delayMs = clock.monotonicMs() - ended - pauseMs;
    }
  }

  /** Encodes one chunk, and more until the time is used. A simulated clock stands still, so it gets one. */
  #encode(checkpoint: Checkpoint, budgetMs: number): readonly Uint8Array[] {
    const { clock } = this.#options;
    const started = clock.monotonicMs();
    const chunks: Uint8Array[] = [];
    for (let chunk = checkpoint.next(); chunk !== null; chunk = checkpoint.next()) {
      chunks.push(chunk);
      const workedMs = clock.monotonicMs() - started;
      if (workedMs === 0 || workedMs >= budgetMs) break;
    }
    return chunks;
  }

  #pause(ms: number): Promise<void> {
    return new Promise((resolve) => void this.#options.clock.after(ms, resolve));
  }
}
