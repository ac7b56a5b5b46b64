// Converts elapsed time to ticks for the core, and sleeps through idle ticks.
import type { Clock, Timer } from "../../kernel/ports.ts";
import { CATCH_UP_TICKS_MAX } from "../limits.ts";

export interface TickerOptions {
  readonly clock: Clock;
  readonly tickMs: number;
  /** Returns the number of upcoming idle ticks. */
  idleTicks(): number;
  /** This many idle ticks have passed. */
  onIdle(count: number): void;
  /** A tick that is not idle has passed. */
  onTick(): void;
  /** The process was paused and woke up this many ticks late. Some of them are dropped. */
  onSkipped(ticks: number): void;
}

export class Ticker {
  private readonly options: TickerOptions;
  private timer: Timer | null = null;
  /** The monotonic time up to which ticks have been delivered. Null unless running. */
  private tickedAt: number | null = null;
  private wakeAt = Number.POSITIVE_INFINITY;

  constructor(options: TickerOptions) {
    this.options = options;
  }

  /** @param delayMs an extra delay before the first tick */
  start(delayMs = 0): void {
    this.tickedAt = this.options.clock.monotonicMs() + delayMs;
    this.schedule();
  }

  stop(): void {
    this.tickedAt = null;
    this.timer?.cancel();
  }

  /**
   * Delivers all elapsed ticks. After an unexpected pause it delivers only a few, so that buffered messages are read
   * first.
   */
  advance(): void {
    if (this.tickedAt === null) return;
    const now = this.options.clock.monotonicMs();
    const due = this.ticksDue(now, this.tickedAt);
    if (due <= 0) return;
    const overslept = this.hasOverslept(now);
    this.tickedAt = overslept ? now : this.tickedAt + due * this.options.tickMs;
    if (overslept) this.options.onSkipped(Math.floor((now - this.wakeAt) / this.options.tickMs));
    this.feed(overslept ? Math.min(due, CATCH_UP_TICKS_MAX) : due);
  }

  /** Delivers only the elapsed idle ticks. Call before any other input. */
  advanceIdle(): void {
    if (this.tickedAt === null) return;
    const now = this.options.clock.monotonicMs();
    const due = this.ticksDue(now, this.tickedAt);
    if (due <= 0 || this.hasOverslept(now)) return;
    const passed = Math.min(due, this.options.idleTicks());
    this.tickedAt += passed * this.options.tickMs;
    if (passed > 0) this.options.onIdle(passed);
  }

  /** Schedules a wakeup for the next tick that is not idle. Call after the core's state changes. */
  schedule(): void {
    if (this.tickedAt === null) return;
    const { clock, tickMs } = this.options;
    const wakeAt = this.tickedAt + (this.options.idleTicks() + 1) * tickMs;
    if (this.wakeAt <= wakeAt) return;
    this.timer?.cancel();
    this.wakeAt = wakeAt;
    this.timer = clock.after(Math.max(0, wakeAt - clock.monotonicMs()), () => this.wake());
  }

  private wake(): void {
    this.advance();
    this.wakeAt = Number.POSITIVE_INFINITY;
    this.schedule();
  }

  private feed(ticks: number): void {
    for (let remaining = ticks; remaining > 0 && this.tickedAt !== null;) {
      const idle = Math.min(remaining, this.options.idleTicks());
      if (idle > 0) this.options.onIdle(idle);
      remaining -= idle;
      if (remaining === 0) return;
      this.options.onTick();
      remaining -= 1;
    }
  }

  /** Corrects for floating-point rounding, so that a wakeup computed by `schedule` always counts as a tick. */
  private ticksDue(now: number, tickedAt: number): number {
    const { tickMs } = this.options;
    const whole = Math.floor((now - tickedAt) / tickMs);
    return tickedAt + (whole + 1) * tickMs <= now ? whole + 1 : whole;
  }

  private hasOverslept(now: number): boolean {
    return now - this.wakeAt > CATCH_UP_TICKS_MAX * this.options.tickMs;
  }
}
