// Reads the body of a store response, either as a whole or as a stream of lines.
import { STORE_UNREAD_CHARACTERS_MAX } from "../limits.ts";
import type { PlatformClock, PlatformTimer, TransportResponse } from "../platform.ts";

const LINE_FEED = 0x0a;

/**
 * Returns the whole body, or null if it is truncated.
 * @param idleTimeoutMs the response is aborted after this time without data
 */
export function readWholeBody(
  response: TransportResponse,
  clock: PlatformClock,
  idleTimeoutMs: number,
): Promise<string | null> {
  return new Promise((resolve) => {
    const chunks: Uint8Array[] = [];
    const startIdleTimer = (): PlatformTimer => clock.after(idleTimeoutMs, () => response.close());
    let idleTimer = startIdleTimer();
    response.read({
      onBytes(bytes) {
        chunks.push(bytes);
        idleTimer.cancel();
        idleTimer = startIdleTimer();
      },
      onEnd(error) {
        idleTimer.cancel();
        resolve(error === undefined ? Buffer.concat(chunks).toString("utf8") : null);
      },
    });
  });
}

/**
 * Reads a streamed body line by line. Closes the stream if the consumer falls too far behind; the watch then resumes
 * from its last revision.
 */
export class LineReader {
  readonly #response: TransportResponse;
  readonly #clock: PlatformClock;
  readonly #idleTimeoutMs: number;
  #lines: string[] = [];
  #partialLine: Uint8Array[] = [];
  #unread = 0;
  #isClosed = false;
  #idleTimer: { cancel(): void } | undefined;
  #wake: () => void = () => undefined;

  /** @param idleTimeoutMs the stream is closed after this time without data */
  constructor(response: TransportResponse, clock: PlatformClock, idleTimeoutMs: number) {
    this.#response = response;
    this.#clock = clock;
    this.#idleTimeoutMs = idleTimeoutMs;
    this.#resetIdleTimer();
    response.read({ onBytes: (bytes) => this.#onBytes(bytes), onEnd: () => this.close() });
  }

  /** Returns undefined at the end of the stream. */
  async next(): Promise<string | undefined> {
    while (this.#lines.length === 0 && !this.#isClosed) {
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
    const line = this.#lines.shift();
    this.#unread -= line?.length ?? 0;
    return line;
  }

  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#idleTimer?.cancel();
    this.#response.close();
    this.#wake();
  }

  #resetIdleTimer(): void {
    this.#idleTimer?.cancel();
    this.#idleTimer = this.#clock.after(this.#idleTimeoutMs, () => this.close());
  }

  #onBytes(bytes: Uint8Array): void {
    if (this.#isClosed) return;
    this.#resetIdleTimer();
    let from = 0;
    for (let end = bytes.indexOf(LINE_FEED); end >= 0; end = bytes.indexOf(LINE_FEED, from)) {
      const line = Buffer.concat([...this.#partialLine, bytes.subarray(from, end)]).toString("utf8");
      this.#partialLine = [];
      this.#lines.push(line);
      this.#unread += line.length;
      from = end + 1;
    }
    if (from < bytes.length) this.#partialLine.push(bytes.subarray(from));
    if (this.#unread > STORE_UNREAD_CHARACTERS_MAX && this.#lines.length > 1) this.close();
    this.#wake();
  }
}
