// The queue of bytes for one client, written with backpressure and in small portions per event-loop tick. A fast client
// of a long response cannot delay others, and a slow client holds only references to shared pieces.
import { LONG_BODY_BYTES, SEND_WINDOW_BYTES } from "../limits.ts";
import type { Backlog, BacklogReader } from "./backlog.ts";

export interface SendQueueOptions {
  readonly backlog: Backlog;
  /** Describes the client in log messages. */
  readonly description: string;
  /** @param done called asynchronously once the connection has accepted the bytes */
  write(bytes: Uint8Array, done: () => void): void;
  /** Called when all queued data has been sent. */
  onEmpty?(): void;
  onDisconnect(reason: string): void;
}

export class SendQueue implements BacklogReader {
  readonly #options: SendQueueOptions;
  #queue: Uint8Array[] = [];
  /** The index of the first piece not yet written to the connection. */
  #next = 0;
  #firstUnsent = 0;
  #writingBytes = 0;
  #isStarted = false;
  #isClosed = false;
  responseBytes = 0;
  unsentBytes = 0;
  progressAt = 0;

  constructor(options: SendQueueOptions) {
    this.#options = options;
  }

  get description(): string {
    return this.#options.description;
  }

  /** Starts writing once the connection is available. */
  start(): void {
    this.#isStarted = true;
    this.#pump();
  }

  push(piece: Uint8Array): void {
    if (this.#isClosed) return;
    const { backlog } = this.#options;
    if (this.unsentBytes === 0) this.progressAt = backlog.add(this);
    this.#queue.push(piece);
    this.unsentBytes += piece.length;
    backlog.retain(piece);
    this.#pump();
  }

  writeSome(): number {
    const before = this.#writingBytes;
    while (!this.#isClosed && this.#writingBytes < SEND_WINDOW_BYTES) {
      const piece = this.#queue[this.#next];
      if (piece === undefined) break;
      this.#next += 1;
      this.#writingBytes += piece.length;
      this.#options.write(piece, () => this.#onSent(piece));
    }
    return this.#writingBytes - before;
  }

  /** Discards the queue after the connection has closed. */
  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    const { backlog } = this.#options;
    backlog.remove(this);
    for (const piece of this.#queue.slice(this.#firstUnsent)) backlog.release(piece);
    this.#queue = [];
  }

  disconnect(reason: string): void {
    this.close();
    this.#options.onDisconnect(reason);
  }

  /** Writes small amounts immediately and schedules larger ones. */
  #pump(): void {
    if (!this.#isStarted || this.#isClosed || this.#next === this.#queue.length) return;
    if (this.unsentBytes <= LONG_BODY_BYTES) this.writeSome();
    else if (this.#writingBytes < SEND_WINDOW_BYTES) this.#options.backlog.schedule(this);
  }

  #onSent(piece: Uint8Array): void {
    if (this.#isClosed) return;
    const { backlog, onEmpty } = this.#options;
    this.#firstUnsent += 1;
    this.#writingBytes -= piece.length;
    this.unsentBytes -= piece.length;
    this.progressAt = backlog.advanceProgress();
    backlog.release(piece);
    if (this.#firstUnsent === this.#queue.length) {
      this.#queue = [];
      this.#next = 0;
      this.#firstUnsent = 0;
      backlog.remove(this);
      onEmpty?.();
    } else this.#pump();
  }
}
