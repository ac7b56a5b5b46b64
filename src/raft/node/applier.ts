// Applies committed entries to the state machine, in order and exactly once. Entries wait while a snapshot is restored.
// A large backlog is applied in slices, so that the node keeps responding to its peers.
import { assert } from "../../kernel/assert.ts";
import { asIndex, type LogIndex } from "../../kernel/ids.ts";
import type { Clock, Timer } from "../../kernel/ports.ts";
import { APPLY_BYTES_MAX, APPLY_ENTRIES_MAX, APPLY_SLICE_MS } from "../limits.ts";
import { entryBytes } from "../replication/entry-log.ts";
import type { Entry, SnapshotMeta } from "../types.ts";

export interface ApplierOptions {
  readonly clock: Clock;
  apply(entries: readonly Entry[]): void;
  onApplied(): void;
  /** Receives an error that `apply` threw in a deferred slice. */
  onFailure(error: unknown): void;
}

export class Applier {
  private readonly options: ApplierOptions;
  /** Batches that are not applied yet. `offset` is the position in the first batch. */
  private queue: (readonly Entry[])[] = [];
  private offset = 0;
  private restoring = 0;
  private appliedIndex: LogIndex;
  private nextSlice: Timer | null = null;
  private isDelivering = false;

  constructor(start: LogIndex, options: ApplierOptions) {
    this.appliedIndex = start;
    this.options = options;
  }

  /** The index of the last applied entry. */
  applied(): LogIndex {
    return this.appliedIndex;
  }

  push(entries: readonly Entry[]): void {
    this.queue.push(entries);
    if (this.restoring === 0 && this.nextSlice === null && !this.isDelivering) this.deliver();
  }

  /** Pauses applying and drops the queued entries, which the snapshot covers. */
  beginRestore(): void {
    this.restoring++;
    this.clear();
  }

  /** @param meta the restored snapshot, which may be newer than requested and cover queued entries */
  endRestore(meta: SnapshotMeta): void {
    this.restoring--;
    this.appliedIndex = meta.index;
    if (this.restoring > 0) return;
    const rest = this.queue.map((entries) => entries.filter(({ index }) => index > meta.index));
    this.queue = rest.filter((entries) => entries.length > 0);
    this.options.onApplied();
    this.deliver();
  }

  /** Drops the queued entries. */
  stop(): void {
    this.clear();
  }

  private clear(): void {
    this.nextSlice?.cancel();
    this.nextSlice = null;
    this.queue = [];
    this.offset = 0;
  }

  private deliver(): void {
    this.isDelivering = true;
    try {
      this.deliverSlice();
    } finally {
      this.isDelivering = false;
    }
  }

  /** Applies one slice and defers the rest to a later tick. */
  private deliverSlice(): void {
    const { clock, apply, onApplied } = this.options;
    const startedMs = clock.monotonicMs();
    for (let count = 0; this.queue.length > 0;) {
      if (count >= APPLY_ENTRIES_MAX || (count > 0 && clock.monotonicMs() - startedMs >= APPLY_SLICE_MS)) {
        this.deliverLater();
        return;
      }
      const batch = this.nextBatch(APPLY_ENTRIES_MAX - count);
      assert(batch[0]?.index === this.appliedIndex + 1, "entries must be applied in order, exactly once", {
        first: batch[0]?.index,
        applied: this.appliedIndex,
      });
      apply(batch);
      count += batch.length;
      this.appliedIndex = asIndex(this.appliedIndex + batch.length);
      onApplied();
    }
  }

  private deliverLater(): void {
    this.nextSlice = this.options.clock.after(0, () => {
      this.nextSlice = null;
      try {
        this.deliver();
      } catch (error) {
        this.options.onFailure(error);
      }
    });
  }

  /** Removes and returns the next batch, which has at least one entry. */
  private nextBatch(countMax: number): readonly Entry[] {
    const [first = []] = this.queue;
    let end = this.offset;
    let bytes = 0;
    for (let entry = first[end]; entry !== undefined && end - this.offset < countMax; entry = first[end]) {
      bytes += entryBytes(entry);
      if (bytes > APPLY_BYTES_MAX && end > this.offset) break;
      end++;
    }
    const batch = this.offset === 0 && end === first.length ? first : first.slice(this.offset, end);
    this.offset = end;
    if (end < first.length) return batch;
    this.queue.shift();
    this.offset = 0;
    return batch;
  }
}
