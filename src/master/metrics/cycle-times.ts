// Measures how long allocation cycles run (summed over their slices) and how long they wait to start. Outlives
// leadership terms.
import { DurationHistogram } from "../../kernel/histogram.ts";
import type { CycleMetrics } from "./types.ts";

export class CycleTimes {
  readonly #work = new DurationHistogram();
  readonly #waits = new DurationHistogram();
  /** When the next cycle was first requested, on the monotonic clock. */
  #requestedMs: number | null = null;
  /** The run time of the current cycle, or null if none is running. */
  #workMs: number | null = null;

  recordRequest(nowMs: number): void {
    this.#requestedMs ??= nowMs;
  }

  /** @param inProgress true if the cycle has more slices */
  recordSlice(startedMs: number, endedMs: number, inProgress: boolean): void {
    if (this.#workMs === null && this.#requestedMs !== null) {
      this.#waits.add(startedMs - this.#requestedMs);
      this.#requestedMs = null;
    }
    const workMs = (this.#workMs ?? 0) + endedMs - startedMs;
    this.#workMs = inProgress ? workMs : null;
    if (!inProgress) this.#work.add(workMs);
  }

  /** Discards the current cycle when leadership is lost. */
  abandon(): void {
    this.#requestedMs = null;
    this.#workMs = null;
  }

  snapshot(): CycleMetrics {
    return { work: this.#work.snapshot(), waits: this.#waits.snapshot() };
  }
}
