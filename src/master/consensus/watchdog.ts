// Detects an unresponsive main thread. A thread that responds after the timeout is slow rather than stuck, so its
// timeout backs off. Otherwise, slow masters would transfer leadership to each other forever.
import type { Clock } from "../../kernel/ports.ts";
import {
  MAIN_THREAD_BACKOFF_RESET_MS,
  MAIN_THREAD_TIMEOUT_MS,
  MAIN_THREAD_TIMEOUT_MS_MAX,
} from "../limits.ts";

export class MainThreadWatchdog {
  readonly #clock: Pick<Clock, "monotonicMs">;
  #lastPongMs: number;
  #timeoutMs = MAIN_THREAD_TIMEOUT_MS;
  #hasTimedOut = false;
  #resetAtMs = 0;

  constructor(clock: Pick<Clock, "monotonicMs">) {
    this.#clock = clock;
    this.#lastPongMs = clock.monotonicMs();
  }

  /** Only a leader sends pings, so a new leader restarts the timeout. */
  restart(): void {
    this.#lastPongMs = this.#clock.monotonicMs();
  }

  onPong(): void {
    this.restart();
    if (this.#hasTimedOut) {
      this.#timeoutMs = Math.min(2 * this.#timeoutMs, MAIN_THREAD_TIMEOUT_MS_MAX);
      this.#resetAtMs = this.#lastPongMs + MAIN_THREAD_BACKOFF_RESET_MS;
    } else if (this.#lastPongMs >= this.#resetAtMs) this.#timeoutMs = MAIN_THREAD_TIMEOUT_MS;
    this.#hasTimedOut = false;
  }

  /** Returns how long the main thread has been silent, once per timeout. Returns null otherwise. */
  check(): number | null {
    const silentMs = this.#clock.monotonicMs() - this.#lastPongMs;
    if (silentMs < this.#timeoutMs) return null;
    this.#lastPongMs += this.#timeoutMs;
    this.#hasTimedOut = true;
    return silentMs;
  }
}
