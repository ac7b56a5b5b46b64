// A manually advanced clock. Pending promises settle between timers.
import { asMillis, type Millis } from "../../../../src/kernel/ids.ts";
import type { Clock, Timer } from "../../../../src/kernel/ports.ts";

interface ScheduledTimer {
  readonly at: number;
  readonly order: number;
  readonly action: () => void;
}

export class VirtualClock implements Clock {
  private now = 0;
  private order = 0;
  private timers: ScheduledTimer[] = [];

  wallMs(): Millis {
    return asMillis(1_700_000_000_000 + this.now);
  }

  monotonicMs(): Millis {
    return asMillis(this.now);
  }

  after(delayMs: number, action: () => void): Timer {
    const timer: ScheduledTimer = { at: this.now + Math.max(0, delayMs), order: this.order++, action };
    this.timers.push(timer);
    return {
      cancel: () => {
        this.timers = this.timers.filter((other) => other !== timer);
      },
    };
  }

  /** The clock for one process. Its timers stop after `die`. */
  ofProcess(): { readonly clock: Clock; die(): void } {
    let dead = false;
    const clock: Clock = {
      wallMs: () => this.wallMs(),
      monotonicMs: () => this.monotonicMs(),
      after: (delayMs, action) =>
        this.after(delayMs, () => {
          if (!dead) action();
        }),
    };
    const die = (): void => {
      dead = true;
    };
    return { clock, die };
  }

  async advance(ms: number): Promise<void> {
    const end = this.now + ms;
    await settled();
    for (let next = this.next(end); next !== undefined; next = this.next(end)) {
      this.now = Math.max(this.now, next.at);
      this.timers = this.timers.filter((timer) => timer !== next);
      next.action();
      await settled();
    }
    this.now = end;
  }

  until(condition: () => boolean, limitMs?: number): Promise<number> {
    return advanceUntil(this, condition, limitMs);
  }

  /** The process is paused: time passes, nothing runs. */
  pause(ms: number): void {
    this.now += ms;
  }

  private next(end: number): ScheduledTimer | undefined {
    let first: ScheduledTimer | undefined;
    for (const timer of this.timers) {
      if (timer.at > end) continue;
      if (
        first === undefined ||
        timer.at < first.at ||
        (timer.at === first.at && timer.order < first.order)
      ) {
        first = timer;
      }
    }
    return first;
  }
}

/** Advances until the condition holds; fails after `limitMs`. @returns the virtual milliseconds that it took */
export async function advanceUntil(
  clock: Pick<VirtualClock, "monotonicMs" | "advance">,
  condition: () => boolean,
  limitMs = 20_000,
): Promise<number> {
  const start = clock.monotonicMs();
  while (!condition()) {
    if (clock.monotonicMs() - start > limitMs)
      throw new Error(`the condition was not met within ${limitMs} ms`);
    await clock.advance(1);
  }
  return clock.monotonicMs() - start;
}

/** Lets all settled promises run their continuations. */
export function settled(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}
