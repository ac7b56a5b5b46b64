// Reads the body of a store response, either as a whole or as a stream of lines.
import { STORE_UNREAD_CHARACTERS_MAX } from "./limits.ts";
import type { OutsideClock, OutsideTimer, TransportAnswer } from "./outside.ts";

const LINE_FEED = 0x0a;

/**
 * Returns the whole body, or null if it is truncated.
 * @param idleTimeoutMs the response is aborted after this time without data
 */
export function wholeText(
  answer: TransportAnswer,
  clock: OutsideClock,
  silenceMsMax: number,
): Promise<string | null> {
  return new Promise((resolve) => {
    const parts: Uint8Array[] = [];
    const listen = (): OutsideTimer => clock.after(silenceMsMax, () => answer.close());
    let silence = listen();
    answer.read({
      onBytes(bytes) {
        parts.push(bytes);
        silence.cancel();
        silence = listen();
      },
      onEnd(error) {
        silence.cancel();
        resolve(error === undefined ? Buffer.concat(parts).toString("utf8") : null);
      },
    });
  });
}

/**
 * Reads a streamed body line by line. Closes the stream if the consumer falls too far behind; the watch then resumes
 * from its last revision.
 */
export class Lines {
  readonly #answer: TransportAnswer;
  readonly #clock: OutsideClock;
  readonly #silenceMsMax: number;
  #lines: string[] = [];
  #rest: Uint8Array[] = [];
  #unread = 0;
  #isOver = false;
  #silence: { cancel(): void } | undefined;
  #wake: () => void = () => undefined;

  /** @param idleTimeoutMs the stream is closed after this time without data */
  constructor(answer: TransportAnswer, clock: OutsideClock, silenceMsMax: number) {
    this.#answer = answer;
    this.#clock = clock;
    this.#silenceMsMax = silenceMsMax;
    this.#listen();
    answer.read({ onBytes: (bytes) => this.#take(bytes), onEnd: () => this.end() });
  }

  /** Returns undefined at the end of the stream. */
  async next(): Promise<string | undefined> {
    while (this.#lines.length === 0 && !this.#isOver) {
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
    const line = this.#lines.shift();
    this.#unread -= line?.length ?? 0;
    return line;
  }

  end(): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#silence?.cancel();
    this.#answer.close();
    this.#wake();
  }

  #listen(): void {
    this.#silence?.cancel();
    this.#silence = this.#clock.after(this.#silenceMsMax, () => this.end());
  }

  #take(bytes: Uint8Array): void {
    if (this.#isOver) return;
    this.#listen();
    let from = 0;
    for (let end = bytes.indexOf(LINE_FEED); end >= 0; end = bytes.indexOf(LINE_FEED, from)) {
      const line = Buffer.concat([...this.#rest, bytes.subarray(from, end)]).toString("utf8");
      this.#rest = [];
      this.#lines.push(line);
      this.#unread += line.length;
      from = end + 1;
    }
    if (from < bytes.length) this.#rest.push(bytes.subarray(from));
    if (this.#unread > STORE_UNREAD_CHARACTERS_MAX && this.#lines.length > 1) this.end();
    this.#wake();
  }
}
