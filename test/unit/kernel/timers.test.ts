import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { delay, repeat } from "../../../src/kernel/concurrency/timers.ts";

const clock = {
  after(delayMs: number, action: () => void) {
    const timeout = setTimeout(action, delayMs);
    return { cancel: () => clearTimeout(timeout) };
  },
};

beforeEach(() => void vi.useFakeTimers({ now: 0 }));
afterEach(() => void vi.useRealTimers());

test("a delay ends after its time, or when its signal is aborted", async () => {
  const controller = new AbortController();
  const ends: Record<string, number> = {};
  void delay(clock, 100).then(() => (ends.plain = Date.now()));
  void delay(clock, 500, controller.signal).then(() => (ends.aborted = Date.now()));
  void delay(clock, 500, AbortSignal.abort()).then(() => (ends.abortedBefore = Date.now()));
  await vi.advanceTimersByTimeAsync(30);
  controller.abort();
  await vi.advanceTimersByTimeAsync(70);
  expect(ends).toEqual({ plain: 100, aborted: 30, abortedBefore: 0 });
  expect(vi.getTimerCount()).toBe(0);
});

test.each([
  { now: false, cancelAt: 300, expected: [100, 230] },
  { now: true, cancelAt: 200, expected: [0, 130] },
  { now: true, cancelAt: 140, expected: [0, 130] },
])(
  "repeated work waits for the previous run and stops on cancel: %o",
  async ({ now, cancelAt, expected }) => {
    const starts: number[] = [];
    const work = () => {
      starts.push(Date.now());
      return delay(clock, 30);
    };
    const timer = repeat(clock, 100, work, { now });
    await vi.advanceTimersByTimeAsync(cancelAt);
    timer.cancel();
    await vi.advanceTimersByTimeAsync(1_000);
    expect(starts).toEqual(expected);
  },
);
