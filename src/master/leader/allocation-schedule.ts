// Schedules allocation cycles: at a fixed interval, and soon after events that may produce offers. A cycle runs in
// slices. Each slice is followed by a pause proportional to its duration and its number of offers, because every offer
// must be sent, responded to and possibly made again. A framework that declines and revives in a loop therefore cannot
// saturate the master.
import type { Clock, Timer } from "../../kernel/ports.ts";
import {
  ALLOCATION_GAP_MS,
  ALLOCATION_PAUSE_FACTOR,
  CYCLE_PAUSE_PER_OFFER_MS,
  SLICE_GAP_MS,
  SLICE_PAUSE_PER_OFFER_MS,
} from "../limits.ts";

export interface SliceResult {
  readonly tookMs: number;
  readonly offers: number;
  /** True if the cycle has more slices. */
  readonly isInProgress: boolean;
}

export class AllocationSchedule {
  readonly #clock: Pick<Clock, "monotonicMs" | "after">;
  readonly #intervalMs: () => number;
  readonly #allocate: () => void;
  /** Set from when a slice is scheduled until it completes. */
  #timer: Timer | null = null;
  #inProgress = false;
  /** Another cycle was requested during the current one. */
  #isRequested = false;
  /** The earliest start of the next cycle, on the monotonic clock. */
  #pauseUntil = 0;
  /** Totals of the current cycle. */
  #tookMs = 0;
  #offers = 0;

  /**
   * @param intervalMs the upper bound on the pause after a cycle
   * @param allocate submits a slice; `onSliceDone` or `onSliceRejected` must follow
   */
  constructor(clock: Pick<Clock, "monotonicMs" | "after">, intervalMs: () => number, allocate: () => void) {
    this.#clock = clock;
    this.#intervalMs = intervalMs;
    this.#allocate = allocate;
  }

  /**
   * Requests a cycle that starts no earlier than now.
   * @param gapMs how long a new cycle waits for further requests
   */
  request(gapMs = ALLOCATION_GAP_MS): void {
    if (this.#inProgress) this.#isRequested = true;
    else if (this.#timer === null)
      this.#scheduleSlice(Math.max(gapMs, this.#pauseUntil - this.#clock.monotonicMs()));
  }

  onSliceDone({ tookMs, offers, isInProgress }: SliceResult): void {
    this.#clear();
    this.#inProgress = isInProgress;
    this.#tookMs += tookMs;
    this.#offers += offers;
    if (isInProgress) {
      const pauseMs = Math.max(ALLOCATION_PAUSE_FACTOR * tookMs, SLICE_PAUSE_PER_OFFER_MS * offers);
      this.#scheduleSlice(Math.max(SLICE_GAP_MS, pauseMs));
      return;
    }
    const pauseMs = Math.max(ALLOCATION_PAUSE_FACTOR * this.#tookMs, CYCLE_PAUSE_PER_OFFER_MS * this.#offers);
    this.#pauseUntil = this.#clock.monotonicMs() + Math.min(pauseMs, this.#intervalMs());
    this.#tookMs = 0;
    this.#offers = 0;
    if (!this.#isRequested) return;
    this.#isRequested = false;
    this.request();
  }

  /** The master was too busy to run the slice, so retry it. */
  onSliceRejected(): void {
    this.#scheduleSlice(ALLOCATION_GAP_MS);
  }

  /** Cancels the current cycle and any pending request. */
  stop(): void {
    this.#clear();
    this.#inProgress = false;
    this.#isRequested = false;
    this.#pauseUntil = 0;
    this.#tookMs = 0;
    this.#offers = 0;
  }

  #scheduleSlice(delayMs: number): void {
    this.#clear();
    this.#timer = this.#clock.after(delayMs, () => this.#allocate());
  }

  #clear(): void {
    this.#timer?.cancel();
    this.#timer = null;
  }
}
