// Measures how much the leader itself delays the frameworks. A framework needs several commits to get an offer and to launch
// a task into it. An overloaded leader that blamed the framework for that time would grant the same room again and rescind
// the offer, and so add refused launches to its load.
import type { Clock } from "../../kernel/ports.ts";
import {
  DEADLINE_CHECK_MS,
  GRACE_FACTOR,
  GRACE_MS_MAX,
  OWN_DELAY_MEMORY_MS,
  OWN_DELAY_MS_MIN,
} from "../limits.ts";

export class OwnDelay {
  readonly #clock: Pick<Clock, "monotonicMs">;
  /** The longest recent delay. */
  #longest = { ms: 0, untilMs: Number.NEGATIVE_INFINITY };
  #tickedAt: number | undefined;
  #isTiming = false;

  constructor(clock: Pick<Clock, "monotonicMs">) {
    this.#clock = clock;
  }

  /** Returns the callback to submit a command with. It times one command at a time. */
  timed<Outcome>(done: (outcome: Outcome) => void): (outcome: Outcome) => void {
    if (this.#isTiming) return done;
    this.#isTiming = true;
    const submittedAt = this.#clock.monotonicMs();
    return (outcome) => {
      this.#isTiming = false;
      this.#record(this.#clock.monotonicMs() - submittedAt);
      done(outcome);
    };
  }

  /** Call it every DEADLINE_CHECK_MS. @returns the time that frameworks get beyond the usual timeouts of offers */
  tick(): number {
    const now = this.#clock.monotonicMs();
    this.#record(now - (this.#tickedAt ?? now) - DEADLINE_CHECK_MS);
    this.#tickedAt = now;
    const { ms } = this.#longest;
    return ms < OWN_DELAY_MS_MIN ? 0 : Math.min(Math.ceil(GRACE_FACTOR * ms), GRACE_MS_MAX);
  }

  #record(ms: number): void {
    const now = this.#clock.monotonicMs();
    if (ms >= this.#longest.ms || now >= this.#longest.untilMs)
      this.#longest = { ms, untilMs: now + OWN_DELAY_MEMORY_MS };
  }
}
