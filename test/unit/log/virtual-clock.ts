// A minimal clock for a virtual disk. It jumps to the next timer whenever nothing else can run.
import { asMillis } from "../../../src/kernel/ids.ts";
import type { Clock } from "../../../src/kernel/ports.ts";

interface ScheduledTimer {
  readonly at: number;
  readonly order: number;
  readonly action: () => void;
}

export class VirtualClock implements Clock {
  #now = 0;
  #order = 0;
  #timers: ScheduledTimer[] = [];

  wallMs(): ReturnType<Clock["wallMs"]> {
    return asMillis(this.#now);
  }

  monotonicMs(): ReturnType<Clock["monotonicMs"]> {
    return asMillis(this.#now);
  }

  after(delayMs: number, action: () => void): { cancel(): void } {
    const timer: ScheduledTimer = { at: this.#now + delayMs, order: this.#order++, action };
    this.#timers.push(timer);
    return {
      cancel: () => {
        this.#timers = this.#timers.filter((each) => each !== timer);
      },
    };
  }

  /** Runs the earliest timer after all pending promises. Returns false if there is none. */
  async step(): Promise<boolean> {
    await new Promise((resolve) => setImmediate(resolve));
    const next = this.#timers.toSorted((a, b) => a.at - b.at || a.order - b.order)[0];
    if (next === undefined) return false;
    this.#timers = this.#timers.filter((each) => each !== next);
    this.#now = next.at;
    next.action();
    return true;
  }

  /** Runs timers until the promise settles. Throws if it never can. */
  async until<Value>(promise: Promise<Value>): Promise<Value> {
    let settled = false;
    const watch = (): void => {
      settled = true;
    };
    promise.then(watch, watch);
    while (!settled) {
      const moved = await this.step();
      if (!moved && !settled) throw new Error("the promise can never settle: no timers are pending");
    }
    return promise;
  }
}
