// This master's view of the cluster clock. It continues from the timestamp of the newest entry and advances with the
// local monotonic clock, so time without a leader counts. Time during which the whole cluster was down does not.
import { asMillis, type Millis } from "../kernel/ids.ts";
import type { Clock } from "../kernel/ports.ts";

export class ClusterClock {
  readonly #clock: Pick<Clock, "monotonicMs" | "wallMs">;
  /** The timestamp of the newest entry, or null before the first. */
  #time: Millis | null = null;
  /** The monotonic clock reading that corresponds to `#time`. */
  #monotonicMs = 0;

  constructor(clock: Pick<Clock, "monotonicMs" | "wallMs">) {
    this.#clock = clock;
  }

  /** Returns whole milliseconds. The wall clock is read only once, when a new cluster starts. */
  now(): Millis {
    if (this.#time === null) this.#set(asMillis(Math.floor(this.#clock.wallMs())));
    const sinceMs = Math.max(0, Math.floor(this.#clock.monotonicMs() - this.#monotonicMs));
    return asMillis((this.#time ?? 0) + sinceMs);
  }

  /** Advances to the timestamp of another leader's entry or of a snapshot. Replayed entries have no effect. */
  observe(time: Millis): void {
    if (time > (this.#time ?? 0)) this.#set(time);
  }

  /** Records the timestamp of this master's own entry, which came from `now`. Does not change the clock's reading. */
  recordOwn(time: Millis): void {
    if (this.#time === null || time <= this.#time) return;
    this.#monotonicMs += time - this.#time;
    this.#time = time;
  }

  #set(time: Millis): void {
    this.#time = time;
    this.#monotonicMs = this.#clock.monotonicMs();
  }
}
