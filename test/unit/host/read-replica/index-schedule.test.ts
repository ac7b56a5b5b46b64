// When a master indexes its history without a reader.
import { expect, test } from "vitest";
import {
  INDEX_INTERVAL_MS,
  QUIET_MS,
  scheduleIndexing,
  UNINDEXED_EVENTS_MAX,
} from "../../../../src/host/read-replica/index-schedule.ts";
import { ManualClock } from "../../api/support/manual-clock.ts";

function start() {
  const clock = new ManualClock();
  const master = { events: 0, hasRoom: true, runs: 0, trims: 0 };
  scheduleIndexing({
    clock,
    eventCount: () => master.events,
    hasRoom: () => master.hasRoom,
    index: () => master.runs++,
    trim: async () => void master.trims++,
  });
  const run = (ms: number, eventsPerSecond = 0) => {
    for (let at = 0; at < ms; at += 1_000) {
      master.events += eventsPerSecond;
      clock.advance(1_000);
    }
    return master.runs;
  };
  return { master, run };
}

test("waits for enough events, and then for a quiet minute", () => {
  const { master, run } = start();
  master.events = UNINDEXED_EVENTS_MAX - 1;
  expect(run(INDEX_INTERVAL_MS)).toBe(0);
  expect(run(5_000, 2_000)).toBe(0);
  expect(run(QUIET_MS - 5_000)).toBe(0);
  expect(run(10_000)).toBe(1);
  expect(run(4 * INDEX_INTERVAL_MS)).toBe(1);
});

test("indexes a master that is never quiet, but rarely", () => {
  const { run } = start();
  expect(run(INDEX_INTERVAL_MS, 1_000)).toBe(0);
  expect(run(3 * INDEX_INTERVAL_MS, 1_000)).toBe(2);
});

test("trims the cache of an idle master, one run at a time", async () => {
  const { master, run } = start();
  run(QUIET_MS);
  await Promise.resolve();
  run(QUIET_MS);
  expect(master).toMatchObject({ trims: 2, runs: 0 });
});

test("waits for memory and disk space", () => {
  const { master, run } = start();
  Object.assign(master, { events: UNINDEXED_EVENTS_MAX, hasRoom: false });
  expect(run(2 * INDEX_INTERVAL_MS)).toBe(0);
  master.hasRoom = true;
  expect(run(5_000)).toBe(1);
});
