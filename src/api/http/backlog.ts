// Tracks the unsent bytes of all streams and long responses. Bytes shared by several clients count once. When the total
// exceeds the limit, the client that has been stalled longest is disconnected.
import type { Tracer } from "../../kernel/ports.ts";
import { TURN_BYTES_MAX } from "../limits.ts";

export interface Reader {
  /** Describes the reader in log messages. */
  readonly what: string;
  /** The size of the response or initial state. The largest of these is allowed on top of the limit. */
  readonly answerBytes: number;
  readonly unsentBytes: number;
  /** The backlog's progress counter when the reader last consumed data or first fell behind. */
  readonly movedAt: number;
  /**
   * Writes some queued data to the connection.
   * @returns the number of bytes written
   */
  takeTurn(): number;
  /** Disconnects the reader and frees its queued data. */
  cut(reason: string): void;
}

export class Backlog {
  readonly #bytesMax: number;
  readonly #tracer: Tracer;
  readonly #readers = new Set<Reader>();
  /** The reference count of each queued piece. */
  readonly #held = new Map<Uint8Array, number>();
  /** Readers with a lot of data to send, in round-robin order. */
  readonly #inLine = new Set<Reader>();
  #bytes = 0;
  #moves = 0;
  #isAsked = false;

  constructor(bytesMax: number, tracer: Tracer) {
    this.#bytesMax = bytesMax;
    this.#tracer = tracer;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /**
   * Registers a reader that has unsent data.
   * @returns the current progress counter
   */
  enter(reader: Reader): number {
    this.#readers.add(reader);
    return this.move();
  }

  /** Removes a reader that has caught up or disconnected. */
  leave(reader: Reader): void {
    this.#readers.delete(reader);
    this.#inLine.delete(reader);
  }

  /** Schedules the reader for a later event-loop tick, so that many long responses cannot monopolize one tick. */
  queue(reader: Reader): void {
    this.#inLine.add(reader);
    if (this.#isAsked) return;
    this.#isAsked = true;
    setImmediate(() => this.#takeTurns());
  }

  move(): number {
    this.#moves += 1;
    return this.#moves;
  }

  hold(piece: Uint8Array): void {
    const holders = this.#held.get(piece) ?? 0;
    this.#held.set(piece, holders + 1);
    if (holders > 0) return;
    this.#bytes += piece.length;
    if (this.#bytes > this.#bytesMax) this.#relieve();
  }

  free(piece: Uint8Array): void {
    const holders = this.#held.get(piece) ?? 0;
    if (holders > 1) this.#held.set(piece, holders - 1);
    else if (this.#held.delete(piece)) this.#bytes -= piece.length;
  }

  #takeTurns(): void {
    this.#isAsked = false;
    let bytes = 0;
    for (const reader of this.#inLine) {
      if (bytes >= TURN_BYTES_MAX) break;
      this.#inLine.delete(reader);
      bytes += reader.takeTurn();
    }
    const [next] = this.#inLine;
    if (next !== undefined) this.queue(next);
  }

  #relieve(): void {
    let answer = 0;
    for (const { answerBytes } of this.#readers) answer = Math.max(answer, answerBytes);
    while (this.#bytes > this.#bytesMax + answer) {
      const slowest = this.#slowest();
      if (slowest === null) return;
      const { what, unsentBytes } = slowest;
      this.#tracer.warn("disconnected the slowest reader: the total of unsent bytes exceeds the limit", {
        what,
        unsentBytes,
        allUnsentBytes: this.#bytes,
      });
      this.leave(slowest);
      slowest.cut("the total of unsent bytes exceeds the limit");
    }
  }

  #slowest(): Reader | null {
    let slowest: Reader | null = null;
    for (const reader of this.#readers) {
      if (slowest === null || reader.movedAt < slowest.movedAt) slowest = reader;
    }
    return slowest;
  }
}
