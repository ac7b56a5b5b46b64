// Tracks the unsent bytes of all streams and long responses. Bytes shared by several clients count once. When the total
// exceeds the limit, the client that has been stalled longest is disconnected.
import type { Logger } from "../../kernel/ports.ts";
import { TICK_BYTES_MAX } from "../limits.ts";

export interface BacklogReader {
  /** Describes the reader in log messages. */
  readonly description: string;
  /** The size of the response or initial state. The largest of these is allowed on top of the limit. */
  readonly responseBytes: number;
  readonly unsentBytes: number;
  /** The backlog's progress counter when the reader last consumed data or first fell behind. */
  readonly progressAt: number;
  /**
   * Writes some queued data to the connection.
   * @returns the number of bytes written
   */
  writeSome(): number;
  /** Disconnects the reader and frees its queued data. */
  disconnect(reason: string): void;
}

type Defer = (action: () => void) => void;

export class Backlog {
  readonly #defer: Defer;
  readonly #bytesMax: number;
  readonly #logger: Logger;
  readonly #readers = new Set<BacklogReader>();
  /** The reference count of each queued piece. */
  readonly #refCounts = new Map<Uint8Array, number>();
  /** Readers with a lot of data to send, in round-robin order. */
  readonly #scheduled = new Set<BacklogReader>();
  #bytes = 0;
  #progress = 0;
  #isScheduled = false;

  /** @param defer runs an action in a later event-loop tick */
  constructor(bytesMax: number, logger: Logger, defer: Defer = (action) => setImmediate(action)) {
    this.#defer = defer;
    this.#bytesMax = bytesMax;
    this.#logger = logger;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /**
   * Registers a reader that has unsent data.
   * @returns the current progress counter
   */
  add(reader: BacklogReader): number {
    this.#readers.add(reader);
    return this.advanceProgress();
  }

  /** Removes a reader that has caught up or disconnected. */
  remove(reader: BacklogReader): void {
    this.#readers.delete(reader);
    this.#scheduled.delete(reader);
  }

  /** Schedules the reader for a later event-loop tick, so that many long responses cannot monopolize one tick. */
  schedule(reader: BacklogReader): void {
    this.#scheduled.add(reader);
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#defer(() => this.#writeScheduled());
  }

  advanceProgress(): number {
    this.#progress += 1;
    return this.#progress;
  }

  retain(piece: Uint8Array): void {
    const refCount = this.#refCounts.get(piece) ?? 0;
    this.#refCounts.set(piece, refCount + 1);
    if (refCount > 0) return;
    this.#bytes += piece.length;
    if (this.#bytes > this.#bytesMax) this.#evictSlowest();
  }

  release(piece: Uint8Array): void {
    const refCount = this.#refCounts.get(piece) ?? 0;
    if (refCount > 1) this.#refCounts.set(piece, refCount - 1);
    else if (this.#refCounts.delete(piece)) this.#bytes -= piece.length;
  }

  #writeScheduled(): void {
    this.#isScheduled = false;
    let bytes = 0;
    for (const reader of this.#scheduled) {
      if (bytes >= TICK_BYTES_MAX) break;
      this.#scheduled.delete(reader);
      bytes += reader.writeSome();
    }
    const [next] = this.#scheduled;
    if (next !== undefined) this.schedule(next);
  }

  #evictSlowest(): void {
    let largestResponse = 0;
    for (const { responseBytes } of this.#readers) largestResponse = Math.max(largestResponse, responseBytes);
    while (this.#bytes > this.#bytesMax + largestResponse) {
      const slowest = this.#slowest();
      if (slowest === null) return;
      const { description, unsentBytes } = slowest;
      this.#logger.warn("disconnected the slowest reader: the total of unsent bytes exceeds the limit", {
        description,
        unsentBytes,
        allUnsentBytes: this.#bytes,
      });
      this.remove(slowest);
      slowest.disconnect("the total of unsent bytes exceeds the limit");
    }
  }

  #slowest(): BacklogReader | null {
    let slowest: BacklogReader | null = null;
    for (const reader of this.#readers) {
      if (slowest === null || reader.progressAt < slowest.progressAt) slowest = reader;
    }
    return slowest;
  }
}
