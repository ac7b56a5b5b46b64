// How many ticks the core gets, and how often the process wakes for them.
import { describe, expect, it } from "vitest";
import { asMillis, type Millis } from "../../../../src/kernel/ids.ts";
import type { Clock, Timer } from "../../../../src/kernel/ports.ts";
import { CATCH_UP_TICKS_MAX } from "../../../../src/raft/limits.ts";
import { Ticker } from "../../../../src/raft/node/ticker.ts";
import { VirtualClock } from "../support/virtual-clock.ts";

const TICK_MS = 10;

/** A core for which all but every `period`-th tick are idle. */
function rig(period: number) {
  const clock = new VirtualClock();
  const seen = { ticks: 0, activeTicks: 0, skipped: 0, wakes: 0, elapsed: 0 };
  const counted = {
    wallMs: () => clock.wallMs(),
    monotonicMs: () => clock.monotonicMs(),
    after: (delayMs: number, action: () => void) =>
      clock.after(delayMs, () => {
        seen.wakes++;
        action();
      }),
  };
  const ticker = new Ticker({
    clock: counted,
    tickMs: TICK_MS,
    idleTicks: () => period - 1 - seen.elapsed,
    onIdle: (count) => {
      seen.ticks += count;
      seen.elapsed += count;
    },
    onTick: () => {
      seen.ticks++;
      seen.activeTicks++;
      seen.elapsed = 0;
    },
    onSkipped: () => {
      seen.skipped++;
    },
  });
  return { clock, ticker, seen };
}

/** Its single timer fires at exactly the scheduled time. */
class SteppedClock implements Clock {
  #now: number;
  #delayMs = 0;
  #action: () => void = () => undefined;

  constructor(now: number) {
    this.#now = now;
  }

  wallMs = (): Millis => asMillis(this.#now);
  monotonicMs = (): Millis => asMillis(this.#now);

  after(delayMs: number, action: () => void): Timer {
    this.#delayMs = delayMs;
    this.#action = action;
    return { cancel: () => undefined };
  }

  wake(): void {
    this.#now += this.#delayMs;
    this.#action();
  }
}

describe("a ticker", () => {
  it("counts every tick but wakes only for non-idle ones", async () => {
    const { clock, ticker, seen } = rig(20);
    ticker.start();
    await clock.advance(1_000 * TICK_MS);
    expect(seen).toMatchObject({ ticks: 1_000, activeTicks: 50, wakes: 50, skipped: 0 });
  });

  it("wakes on every tick if none is idle", async () => {
    const { clock, ticker, seen } = rig(1);
    ticker.start();
    await clock.advance(100 * TICK_MS);
    expect(seen).toMatchObject({ ticks: 100, activeTicks: 100, wakes: 100 });
  });

  it("delivers idle ticks before an input, and keeps sleeping if the deadline moves", async () => {
    const { clock, ticker, seen } = rig(20);
    ticker.start();
    for (let i = 0; i < 100; i++) {
      await clock.advance(15 * TICK_MS);
      ticker.advanceIdle();
      expect(seen.ticks).toBe(15 * (i + 1));
      seen.elapsed = 0;
      ticker.schedule();
    }
    expect(seen.activeTicks).toBe(0);
    expect(seen.wakes).toBeLessThanOrEqual(100);
  });

  it("never delivers a non-idle tick early", async () => {
    const { clock, ticker, seen } = rig(20);
    ticker.start();
    clock.pause(22 * TICK_MS);
    ticker.advanceIdle();
    expect(seen).toMatchObject({ ticks: 19, activeTicks: 0 });
    await clock.advance(0);
    expect(seen).toMatchObject({ ticks: 22, activeTicks: 1, skipped: 0 });
  });

  it("wakes earlier when the deadline becomes earlier", async () => {
    const { clock, ticker, seen } = rig(20);
    ticker.start();
    await clock.advance(3 * TICK_MS);
    ticker.advanceIdle();
    seen.elapsed = 19;
    ticker.schedule();
    await clock.advance(TICK_MS);
    expect(seen).toMatchObject({ ticks: 4, activeTicks: 1 });
  });

  it("replays only a few ticks after a process pause, and reports the pause", async () => {
    const { clock, ticker, seen } = rig(20);
    ticker.start();
    clock.pause(1_000 * TICK_MS);
    ticker.advanceIdle();
    expect(seen.ticks).toBe(0);
    await clock.advance(0);
    expect(seen).toMatchObject({ ticks: CATCH_UP_TICKS_MAX, activeTicks: 0, skipped: 1 });
    await clock.advance(20 * TICK_MS);
    ticker.advanceIdle();
    expect(seen).toMatchObject({ ticks: CATCH_UP_TICKS_MAX + 20, activeTicks: 1, skipped: 1 });
  });

  it("delivers the tick it woke for despite floating-point rounding", () => {
    for (let start = 20; start < 200; start += 0.7301) {
      const clock = new SteppedClock(start);
      const seen = { ticks: 0, wakes: 0 };
      const onTick = (): void => void seen.ticks++;
      const noop = (): void => undefined;
      new Ticker({
        clock,
        tickMs: TICK_MS,
        idleTicks: () => 0,
        onIdle: noop,
        onTick,
        onSkipped: noop,
      }).start();
      for (; seen.wakes < 50; seen.wakes++) clock.wake();
      expect(seen).toEqual({ ticks: 50, wakes: 50 });
    }
  });

  it("does nothing before start and after stop", async () => {
    const { clock, ticker, seen } = rig(1);
    ticker.advanceIdle();
    ticker.advance();
    ticker.schedule();
    await clock.advance(10 * TICK_MS);
    expect(seen).toMatchObject({ ticks: 0, wakes: 0 });
    ticker.start();
    ticker.stop();
    await clock.advance(10 * TICK_MS);
    expect(seen).toMatchObject({ ticks: 0, wakes: 0 });
  });
});
