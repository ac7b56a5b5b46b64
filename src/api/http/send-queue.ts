// The queue of bytes for one client, written with backpressure and in small portions per event-loop tick. A fast client
// of a long response cannot delay others, and a slow client holds only references to shared pieces.
import { LONG_BODY_BYTES, SEND_WINDOW_BYTES } from "../limits.ts";
import type { Backlog, Reader } from "./backlog.ts";

export interface SendQueueOptions {
  readonly backlog: Backlog;
  /** Describes the client in log messages. */
  readonly what: string;
  /** @param done called asynchronously once the connection has accepted the bytes */
  write(bytes: Uint8Array, done: () => void): void;
  /** Called when all queued data has been sent. */
  onEmpty?(): void;
  onCut(reason: string): void;
}

export class SendQueue implements Reader {
  readonly #options: SendQueueOptions;
  #queue: Uint8Array[] = [];
  /** The index of the first piece not yet written to the connection. */
  #next = 0;
  #firstUnsent = 0;
  #writingBytes = 0;
  #isStarted = false;
  #isClosed = false;
  answerBytes = 0;
  unsentBytes = 0;
  movedAt = 0;

  constructor(options: SendQueueOptions) {
    this.#options = options;
  }

  get what(): string {
    return this.#options.what;
  }

  /** Starts writing once the connection is available. */
  start(): void {
    this.#isStarted = true;
    this.#goOn();
  }

  push(piece: Uint8Array): void {
    if (this.#isClosed) return;
    const { backlog } = this.#options;
    if (this.unsentBytes === 0) this.movedAt = backlog.enter(this);
    this.#queue.push(piece);
    this.unsentBytes += piece.length;
    backlog.hold(piece);
    this.#goOn();
  }

  takeTurn(): number {
    const before = this.#writingBytes;
    while (!this.#isClosed && this.#writingBytes < SEND_WINDOW_BYTES) {
      const piece = this.#queue[this.#next];
      if (piece === undefined) break;
      this.#next += 1;
      this.#writingBytes += piece.length;
      this.#options.write(piece, () => this.#sent(piece));
    }
    return this.#writingBytes - before;
  }

  /** Discards the queue after the connection has closed. */
  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    const { backlog } = this.#options;
    backlog.leave(this);
    for (const piece of this.#queue.slice(this.#firstUnsent)) backlog.free(piece);
    this.#queue = [];
  }

  cut(reason: string): void {
    this.close();
    this.#options.onCut(reason);
  }

  /** Writes small amounts immediately and schedules larger ones. */
  #goOn(): void {
    if (!this.#isStarted || this.#isClosed || this.#next === this.#queue.length) return;
    if (this.unsentBytes <= LONG_BODY_BYTES) this.takeTurn();
    else if (this.#writingBytes < SEND_WINDOW_BYTES) this.#options.backlog.queue(this);
  }

  #sent(piece: Uint8Array): void {
    if (this.#isClosed) return;
    const { backlog, onEmpty } = this.#options;
    this.#firstUnsent += 1;
    this.#writingBytes -= piece.length;
    this.unsentBytes -= piece.length;
    this.movedAt = backlog.move();
    backlog.free(piece);
    if (this.#firstUnsent === this.#queue.length) {
      this.#queue = [];
      this.#next = 0;
      this.#firstUnsent = 0;
      backlog.leave(this);
      onEmpty?.();
    } else this.#goOn();
  }
}
