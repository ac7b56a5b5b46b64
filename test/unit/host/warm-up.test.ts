// The master of a small cluster collects its startup garbage, and that of a large one warms up instead.
import { performance } from "node:perf_hooks";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { warmUp } from "../../../src/api/index.ts";
import { warmUpLargeCluster } from "../../../src/host/daemons/warm-up.ts";
import { collectStartupGarbage } from "../../../src/host/node/startup-garbage.ts";

vi.mock("../../../src/api/index.ts", () => ({ warmUp: vi.fn() }));

const MIB = 1024 * 1024;
const gc = vi.fn();

function setThread(utilization: number, heapUsed: number): void {
  vi.spyOn(performance, "eventLoopUtilization").mockReturnValue({ idle: 0, active: 0, utilization });
  vi.spyOn(process, "memoryUsage").mockReturnValue({ ...process.memoryUsage(), heapUsed });
}

function callsAfterAMinute(): { readonly collections: number; readonly warmUps: number } {
  vi.advanceTimersByTime(60_000);
  return { collections: gc.mock.calls.length, warmUps: vi.mocked(warmUp).mock.calls.length };
}

beforeEach(() => {
  vi.useFakeTimers();
  vi.stubGlobal("gc", gc);
  setThread(0, 15 * MIB);
});
afterEach(() => {
  vi.useRealTimers();
  vi.unstubAllGlobals();
  vi.clearAllMocks();
  vi.restoreAllMocks();
});

test("a small cluster's master collects once, and warms up once when the tenth agent joins", () => {
  let agents = 9;
  warmUpLargeCluster(() => agents);
  expect(callsAfterAMinute()).toEqual({ collections: 1, warmUps: 0 });
  agents = 10;
  expect(callsAfterAMinute()).toEqual({ collections: 1, warmUps: 1 });
});

test("a large cluster's master does not collect", () => {
  warmUpLargeCluster(() => 10);
  expect(callsAfterAMinute()).toEqual({ collections: 0, warmUps: 1 });
});

test("the collection waits until the thread is idle and may pause", () => {
  let mayPause = false;
  collectStartupGarbage(() => mayPause);
  expect(callsAfterAMinute().collections).toBe(0);
  mayPause = true;
  setThread(0.5, 15 * MIB);
  expect(callsAfterAMinute().collections).toBe(0);
  setThread(0, 15 * MIB);
  expect(callsAfterAMinute().collections).toBe(1);
});

test("a large heap is never collected", () => {
  setThread(0, 500 * MIB);
  collectStartupGarbage();
  expect(callsAfterAMinute().collections).toBe(0);
});
