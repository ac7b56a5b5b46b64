// The lag monitor measures event-loop lag and detects clock jumps.
import { performance } from "node:perf_hooks";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { type LagMonitor, startLagMonitor } from "../../../../src/host/node/event-loop-lag.ts";

let monitor: LagMonitor;
beforeEach(() => {
  vi.useFakeTimers();
  monitor = startLagMonitor();
});
afterEach(() => {
  monitor.stop();
  vi.useRealTimers();
  vi.restoreAllMocks();
});

test("counts two jumps when the clock is set forward and back, and none while it runs normally", () => {
  vi.advanceTimersByTime(60_000);
  expect(monitor.clockJumps()).toBe(0);
  for (const setByMs of [3_600_000, -3_600_000, 500]) {
    vi.setSystemTime(Date.now() + setByMs);
    vi.advanceTimersByTime(1_000);
  }
  expect(monitor.clockJumps()).toBe(2);
  expect(monitor.lag()).toMatchObject({ sumMs: 0, lastMs: 0 });
});

test.each([
  { utilization: 0.5, samples: 100 },
  { utilization: 0.01, samples: 10 },
])("takes $samples samples in ten seconds at a utilization of $utilization", ({ utilization, samples }) => {
  vi.spyOn(performance, "eventLoopUtilization").mockReturnValue({ idle: 0, active: 0, utilization });
  vi.advanceTimersByTime(10_000);
  expect(monitor.lag().recent).toHaveLength(samples);
});
