// Measures how long allocation cycles run (summed over their slices) and how long they wait to start. Outlives
// leadership terms.
import { Durations } from "../../kernel/durations.ts";
import type { CycleMeasures } from "./measures.ts";

export class CycleTimes {
  readonly #work = new Durations();
  readonly #waits = new Durations();
  /** When the next cycle was first requested, on the monotonic clock. */
  #askedMs: number | null = null;
  /** The run time of the current cycle, or null if none is running. */
  #workMs: number | null = null;

  asked(nowMs: number): void {
    this.#askedMs ??= nowMs;
  }

  /** @param inProgress true if the cycle has more slices */
  slice(beganMs: number, endedMs: number, isUnderWay: boolean): void {
    if (this.#workMs === null && this.#askedMs !== null) {
      this.#waits.add(beganMs - this.#askedMs);
      this.#askedMs = null;
    }
    const workMs = (this.#workMs ?? 0) + endedMs - beganMs;
    this.#workMs = isUnderWay ? workMs : null;
    if (!isUnderWay) this.#work.add(workMs);
  }

  /** Discards the current cycle when leadership is lost. */
  abandon(): void {
    this.#askedMs = null;
    this.#workMs = null;
  }

  measured(): CycleMeasures {
    return { work: this.#work.measured(), waits: this.#waits.measured() };
  }
}
