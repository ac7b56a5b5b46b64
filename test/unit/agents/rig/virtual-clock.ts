// A clock that advances only when the test advances it.
import { asMillis } from "../../../../src/kernel/ids.ts";
import type { Clock, Timer } from "../../../../src/kernel/ports.ts";

const EPOCH_MS = 1_700_000_000_000;

interface Pending {
  readonly atMs: number;
  readonly order: number;
  readonly action: () => void;
}

export class VirtualClock implements Clock {
  #nowMs = 0;
  #order = 0;
  readonly #pending = new Set<Pending>();

  wallMs() {
    return asMillis(EPOCH_MS + this.#nowMs);
  }

  monotonicMs() {
    return asMillis(this.#nowMs);
  }

  after(delayMs: number, action: () => void): Timer {
    const pending = { atMs: this.#nowMs + Math.max(0, delayMs), order: this.#order++, action };
    this.#pending.add(pending);
    return { cancel: () => void this.#pending.delete(pending) };
  }

  /**
   * Runs the timers due in the next `ms` in order, letting the promises that each one triggers settle before the next.
   */
  async advance(ms: number): Promise<void> {
    const untilMs = this.#nowMs + ms;
    await settled();
    for (let next = this.#next(untilMs); next !== undefined; next = this.#next(untilMs)) {
      this.#pending.delete(next);
      this.#nowMs = Math.max(this.#nowMs, next.atMs);
      next.action();
      await settled();
    }
    this.#nowMs = untilMs;
  }

  #next(untilMs: number): Pending | undefined {
    const due = [...this.#pending].filter(({ atMs }) => atMs <= untilMs);
    return due.sort((a, b) => a.atMs - b.atMs || a.order - b.order)[0];
  }
}

/** Resolves when all pending promise callbacks have run. */
export function settled(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}
