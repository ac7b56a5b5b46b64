// Checkpoints fall due at the same indexes on every replica, whether it started from the beginning or from a
// checkpoint.

import { describe, expect, it } from "vitest";
import { asId, asIndex } from "../../../src/kernel/ids.ts";
import { CheckpointSchedule } from "../../../src/master/checkpoints/schedule.ts";
import {
  CHECKPOINT_BYTES,
  CHECKPOINT_EVENTS,
  CHECKPOINT_SMALL_STATE_OBJECTS,
} from "../../../src/master/limits.ts";
import { createClusterState } from "../../../src/state/snapshot.ts";
import { fc } from "../../support/seeded.ts";

interface Entry {
  readonly bytes: number;
  readonly events: number;
}

const state = createClusterState();

/** Returns the indexes at which checkpoints are due. Gaps in the indexes stand for Raft's internal entries. */
function dueAt(
  entries: readonly (Entry & { readonly index: number })[],
  interval: number,
  objectCount = 0,
  eventCount = 0,
) {
  const current = { ...state, agents: new Map(), eventCount };
  for (let i = 0; i < objectCount; i++) current.agents.set(asId(`${i}`), {} as never);
  const schedule = new CheckpointSchedule(interval);
  schedule.restart(asIndex((entries[0]?.index ?? 1) - 1), current);
  return entries
    .filter(({ index, bytes, events }) => {
      current.eventCount += events;
      return schedule.isDueAt(asIndex(index), bytes, current);
    })
    .map(({ index }) => index);
}

function entries(count: number, each: Entry) {
  return Array.from({ length: count }, (_, i) => ({ index: i + 1, ...each }));
}

describe("a checkpoint is due", () => {
  it("at the multiples of the interval", () => {
    expect(dueAt(entries(35, { bytes: 1, events: 1 }), 10)).toEqual([10, 20, 30]);
  });

  it("at the next entry with events if the multiple is an internal entry", () => {
    const some = entries(35, { bytes: 1, events: 1 }).filter(({ index }) => index !== 10 && index !== 11);
    expect(dueAt(some, 10)).toEqual([12, 20, 30]);
  });

  it("earlier after many bytes or events", () => {
    expect(dueAt(entries(9, { bytes: CHECKPOINT_BYTES / 4, events: 1 }), 1_000)).toEqual([4, 8]);
    expect(dueAt(entries(9, { bytes: 1, events: CHECKPOINT_EVENTS / 2 }), 1_000)).toEqual([2, 4, 6, 8]);
  });

  it("for a large state, only when the event count passes a multiple of its size rounded up to a power of two", () => {
    const objectCount = CHECKPOINT_SMALL_STATE_OBJECTS + 1;
    const each = { bytes: 1, events: 65_536 / 4 };
    expect(dueAt(entries(13, each), 2, objectCount)).toEqual([4, 8, 12]);
    expect(dueAt(entries(13, each), 2, 65_537)).toEqual([8]);
    expect(dueAt(entries(13, each), 2, objectCount - 1)).toEqual([2, 4, 6, 8, 10, 12]);
  });

  it("for a large state, at the same entries on replicas that were out of step", () => {
    const objectCount = CHECKPOINT_SMALL_STATE_OBJECTS + 1;
    const all = entries(2_000, { bytes: 1, events: 1_000 });
    const inStep = dueAt(all, 20, objectCount);
    const outOfStep = dueAt(all.slice(37), 20, objectCount, 37_000);
    expect(outOfStep).toEqual(inStep);
    expect(inStep.length).toBeGreaterThan(20);
  });

  it("at the same entries for a replica that was restored at one of them", async () => {
    const entry = fc.record({
      bytes: fc.nat({ max: CHECKPOINT_BYTES / 2 }),
      events: fc.nat({ max: CHECKPOINT_EVENTS / 2 }),
    });
    await fc.assert(
      fc.property(
        fc.array(entry, { minLength: 5, maxLength: 60 }),
        fc.integer({ min: 1, max: 20 }),
        (all, interval) => {
          const indexed = all.map((item, i) => ({ index: i + 1, ...item }));
          const due = dueAt(indexed, interval);
          for (const from of due) {
            const current = { ...state, eventCount: 7 };
            const schedule = new CheckpointSchedule(interval);
            schedule.restart(asIndex(from), current);
            const later = indexed.slice(from).filter(({ index, bytes, events }) => {
              current.eventCount += events;
              return schedule.isDueAt(asIndex(index), bytes, current);
            });
            expect(later.map(({ index }) => index)).toEqual(due.filter((index) => index > from));
          }
        },
      ),
    );
  });
});
