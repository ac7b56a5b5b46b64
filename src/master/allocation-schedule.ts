// Schedules allocation cycles: at a fixed interval, and soon after events that may produce offers. A cycle runs in
// slices. Each slice is followed by a pause proportional to its duration and its number of offers, because every offer
// must be sent, responded to and possibly made again. A framework that declines and revives in a loop therefore cannot
// saturate the master.
import type { Clock, Timer } from "../kernel/ports.ts";
import {
  ALLOCATION_GAP_MS,
  ALLOCATION_REST_FACTOR,
  CYCLE_REST_PER_OFFER_MS,
  SLICE_GAP_MS,
  SLICE_REST_PER_OFFER_MS,
} from "./limits.ts";

export interface SliceDone {
  readonly tookMs: number;
  readonly offers: number;
  /** True if the cycle has more slices. */
  readonly isUnderWay: boolean;
}

export class AllocationSchedule {
  readonly #clock: Pick<Clock, "monotonicMs" | "after">;
  readonly #intervalMs: () => number;
  readonly #allocate: () => void;
  /** Set from when a slice is scheduled until it completes. */
  #timer: Timer | null = null;
  #isUnderWay = false;
  /** Another cycle was requested during the current one. */
  #isWanted = false;
  /** The earliest start of the next cycle, on the monotonic clock. */
  #restUntil = 0;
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

  /** Requests a cycle that starts no earlier than now. */
  ask(): void {
    if (this.#isUnderWay) this.#isWanted = true;
    else if (this.#timer === null)
      this.#sliceAfter(Math.max(ALLOCATION_GAP_MS, this.#restUntil - this.#clock.monotonicMs()));
  }

  done({ tookMs, offers, isUnderWay }: SliceDone): void {
    this.#clear();
    this.#isUnderWay = isUnderWay;
    this.#tookMs += tookMs;
    this.#offers += offers;
    if (isUnderWay) {
      const rest = Math.max(ALLOCATION_REST_FACTOR * tookMs, SLICE_REST_PER_OFFER_MS * offers);
      this.#sliceAfter(Math.max(SLICE_GAP_MS, rest));
      return;
    }
    const rest = Math.max(ALLOCATION_REST_FACTOR * this.#tookMs, CYCLE_REST_PER_OFFER_MS * this.#offers);
    this.#restUntil = this.#clock.monotonicMs() + Math.min(rest, this.#intervalMs());
    this.#tookMs = 0;
    this.#offers = 0;
    if (!this.#isWanted) return;
    this.#isWanted = false;
    this.ask();
  }

  /** The master was too busy to run the slice, so retry it. */
  refused(): void {
    this.#sliceAfter(ALLOCATION_GAP_MS);
  }

  /** Cancels the current cycle and any pending request. */
  stop(): void {
    this.#clear();
    this.#isUnderWay = false;
    this.#isWanted = false;
    this.#restUntil = 0;
    this.#tookMs = 0;
    this.#offers = 0;
  }

  #sliceAfter(delayMs: number): void {
    this.#clear();
    this.#timer = this.#clock.after(delayMs, () => this.#allocate());
  }

  #clear(): void {
    this.#timer?.cancel();
    this.#timer = null;
  }
}
