// A set of timers that can be canceled together.
import type { Clock, Timer } from "../kernel/ports.ts";

export class TimerGroup {
  private readonly clock: Clock;
  private readonly running = new Set<Timer>();

  constructor(clock: Clock) {
    this.clock = clock;
  }

  after(delayMs: number, action: () => void): void {
    const timer = this.clock.after(delayMs, () => {
      this.running.delete(timer);
      action();
    });
    this.running.add(timer);
  }

  /** The first run is after one period. */
  every(periodMs: number, action: () => void): void {
    this.after(periodMs, () => {
      this.every(periodMs, action);
      action();
    });
  }

  cancelAll(): void {
    for (const timer of this.running) timer.cancel();
    this.running.clear();
  }
}
