// Tests that a state restored from checkpoints equals a fresh replay, while the log grows and checkpoints are evicted.
import { expect, test, vi } from "vitest";
import { LogFollower } from "../../../src/history/index.ts";
import { CHECKPOINTS_PER_SEGMENT } from "../../../src/history/limits.ts";
import { PastStates } from "../../../src/history/past-states.ts";
import type { LocatedSegment } from "../../../src/history/segment.ts";
import { SharedState } from "../../../src/history/shared-state.ts";
import { assertDefined } from "../../../src/kernel/assert.ts";
import { type Entry, encodeEntry } from "../../../src/state/codec.ts";
import { FORMAT_VERSION } from "../../../src/state/format.ts";
import { createClusterState, digest } from "../../../src/state/snapshot.ts";
import { fc } from "../../support/seeded.ts";
import { Cluster } from "../state/support/cluster.ts";
import { clusterAfter, steps } from "../state/support/random-commands.ts";

const SEGMENT_ENTRIES = 15;

/** A log with a checkpoint after every second event. Each entry's wall time is its index. */
function createLog() {
  const follower = new LogFollower(createClusterState(), 0).startCollecting();
  const closed: LocatedSegment[] = [];
  const digests = [digest(follower.state)];
  const list = () => [...closed, follower.currentSegment()].filter(({ first, last }) => first <= last);
  const past = new PastStates<LocatedSegment>({
    list,
    read: async ({ segment }) => segment,
    segmentEvents: () => 2 * CHECKPOINTS_PER_SEGMENT,
  });
  return {
    past,
    append(entry: Entry): number {
      const index = follower.index + 1;
      const wall = index as Entry["wall"];
      follower.apply({ index, payload: encodeEntry({ ...entry, wall }, FORMAT_VERSION) });
      digests.push(digest(follower.state));
      if (index % SEGMENT_ENTRIES === 0) closed.push(follower.cut());
      return index;
    },
    async expectStateAt(index: number, isByTime = false): Promise<void> {
      const range = assertDefined(
        list().findLast(({ first }) => first <= index),
        "the log has the index",
      );
      const found = await (isByTime ? past.seek(range, Infinity, index) : past.seek(range, index, Infinity));
      expect(found && [found.index, digest(found.state)]).toEqual([index, digests[index]]);
    },
  };
}

test("any sequence of seeks, appends and preparation gives the states of a replay", async () => {
  const actions = fc.array(fc.nat(), { minLength: 200, maxLength: 200 });
  await fc.assert(
    fc.property(steps, actions, async (all, numbers) => {
      const log = createLog();
      for (const entry of clusterAfter(all).entries()) {
        const last = log.append(entry);
        const number = numbers[last % numbers.length] ?? 0;
        if (number % 3 === 0) await log.past.prepare();
        await log.expectStateAt(1 + (number % last), number % 2 === 0);
      }
    }),
    { numRuns: 2 },
  );
});

test("after preparation, a seek in the recent past replays only from the nearest checkpoint", async () => {
  const cluster = new Cluster();
  for (let i = 0; i < 90; i++) cluster.agent();
  const log = createLog();
  let last = 0;
  for (const entry of cluster.entries()) {
    last = log.append(entry);
    while (await log.past.prepare());
  }
  const apply = vi.spyOn(SharedState.prototype, "apply");
  for (const distance of [1, 40, 2, 20, 33]) {
    apply.mockClear();
    await log.expectStateAt(last - distance);
    expect(apply.mock.calls.length).toBeLessThan(2);
  }
  apply.mockRestore();
  // These include the segment that is only partly covered, after the oldest checkpoints were evicted.
  for (let index = last - 40; index > 0; index--) await log.expectStateAt(index, index % 2 === 0);
});
