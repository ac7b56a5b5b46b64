// Tracks the health of the archive. After an error it schedules retries indefinitely, with exponential backoff. Failure
// and recovery are each logged once.
import type { Clock, Timer, Tracer } from "../kernel/ports.ts";
import { ARCHIVE_RETRY_MS_MAX, ARCHIVE_RETRY_MS_MIN } from "./limits.ts";

export type ArchiveHealth =
  | { readonly kind: "working" }
  /** `sinceMs` is the Unix time of the first error, and `why` is the message of the latest one. */
  | { readonly kind: "failing"; readonly why: string; readonly sinceMs: number; readonly tries: number };

interface Failing {
  readonly sinceMs: number;
  why: string;
  isNoSpace: boolean;
  tries: number;
}

export class HealthOfArchive {
  readonly #clock: Clock;
  readonly #tracer: Tracer;
  readonly #retry: () => void;
  #failing: Failing | undefined;
  /** Set while waiting for the next retry. */
  #pause: Timer | undefined;
  #isStopped = false;

  /** @param retry called when a retry is due; it must result in a call to `recordFailure` or `recordSuccess` */
  constructor(clock: Clock, tracer: Tracer, retry: () => void) {
    this.#clock = clock;
    this.#tracer = tracer;
    this.#retry = retry;
  }

  get health(): ArchiveHealth {
    if (this.#failing === undefined) return { kind: "working" };
    const { why, sinceMs, tries } = this.#failing;
    return { kind: "failing", why, sinceMs, tries };
  }

  get isFailing(): boolean {
    return this.#failing !== undefined;
  }

  /** True if the last write found the disk full. The remaining space is then left to the log. */
  get lacksSpace(): boolean {
    return this.#failing?.isNoSpace === true;
  }

  /** False between an error and the next retry. */
  get mayTry(): boolean {
    return this.#pause === undefined;
  }

  failed(error: unknown): void {
    const why = error instanceof Error ? error.message : String(error);
    const isNoSpace = isNoSpaceError(error);
    if (this.#failing === undefined) {
      this.#failing = { sinceMs: this.#clock.wallMs(), why, isNoSpace, tries: 0 };
      const consequence = "compression is suspended until a retry succeeds";
      this.#tracer.warn("log.archiveFailed", { why, consequence });
    }
    this.#failing.why = why;
    this.#failing.isNoSpace = isNoSpace;
    if (this.#pause === undefined && !this.#isStopped) this.#wait(this.#failing);
  }

  works(): void {
    if (this.#failing === undefined) return;
    const { sinceMs, tries } = this.#failing;
    this.#failing = undefined;
    this.#tracer.info("log.archiveRecovered", { afterMs: this.#clock.wallMs() - sinceMs, tries });
  }

  stop(): void {
    this.#isStopped = true;
    this.#pause?.cancel();
  }

  #wait(failing: Failing): void {
    const delayMs = Math.min(ARCHIVE_RETRY_MS_MAX, ARCHIVE_RETRY_MS_MIN * 2 ** failing.tries);
    failing.tries += 1;
    this.#pause = this.#clock.after(delayMs, () => {
      this.#pause = undefined;
      this.#retry();
    });
  }
}

export function isNoSpaceError(error: unknown): boolean {
  const code = error instanceof Error && "code" in error ? error.code : undefined;
  return code === "ENOSPC" || code === "EDQUOT";
}
