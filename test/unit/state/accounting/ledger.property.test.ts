// In any history with long pauses and clock steps, the ledger equals the integral of the allocations, and every way of
// computing the state gives the same ledger.
import { expect, test } from "vitest";
import { inspect } from "../../../../src/debugger/replay.ts";
import { SharedState } from "../../../../src/history/shared-state.ts";
import { HOUR_MS } from "../../../../src/state/accounting/limits.ts";
import { startSnapshotWalk } from "../../../../src/state/checkpoint/walk.ts";
import { evolve } from "../../../../src/state/evolve.ts";
import { FORMAT_VERSION } from "../../../../src/state/format.ts";
import {
  createClusterState,
  decodeSnapshot,
  digest,
  encodeSnapshot,
} from "../../../../src/state/snapshot.ts";
import { fc } from "../../../support/seeded.ts";
import { someOf } from "../../../support/thorough.ts";
import { Cluster } from "../support/cluster.ts";
import { populate, runStep, type Step, steps } from "../support/random-commands.ts";
import { reportOf, START_MS } from "./rig.ts";

const pauses = fc.array(
  fc.tuple(fc.nat({ max: 3 * HOUR_MS }), fc.integer({ min: -50 * HOUR_MS, max: 50 * HOUR_MS })),
  {
    minLength: 1,
    maxLength: 5,
  },
);

function historyOf(all: readonly Step[], times: readonly (readonly [number, number])[]): Cluster {
  const cluster = new Cluster();
  cluster.wallOffsetMs = START_MS;
  cluster.do({ kind: "raise-format", format: FORMAT_VERSION });
  populate(cluster);
  for (const [at, step] of all.entries()) {
    const [pauseMs = 0, offsetMs = 0] = times[at % 11] ?? [];
    cluster.wait(pauseMs);
    if (offsetMs !== 0) cluster.wallOffsetMs = START_MS + offsetMs;
    runStep(cluster, step);
  }
  return cluster;
}

test("the total is the integral of the allocated CPUs over the cluster clock", async () => {
  let largest = 0;
  await fc.assert(
    fc.property(steps, pauses, async (all, times) => {
      const replica = new Cluster();
      const state = createClusterState();
      let expected = 0;
      for (const { time, wall, events } of historyOf(all, times).log) {
        for (const { cpus } of state.held.values())
          expected += (cpus / 1_000) * ((time - state.time) / HOUR_MS);
        // Outages add time that the cluster clock lacks.
        for (const event of events)
          evolve(state, event.kind === "LeaderElected" ? { ...event, outageMs: 0 } : event, time, wall);
      }
      Object.assign(replica, { state, now: state.time });
      expect((await reportOf(replica)).total.cpuHours).toBeCloseTo(expected, 8);
      largest = Math.max(largest, expected);
    }),
    { numRuns: someOf(30) },
  );
  expect(largest).toBeGreaterThan(1);
});

test("snapshots in progress, restored snapshots, forks and drafts agree", async () => {
  await fc.assert(
    fc.property(steps, pauses, fc.nat(), (all, times, point) => {
      const cluster = historyOf(all, times);
      const entries = cluster.entries();
      const cut = point % entries.length;
      const shared = new SharedState(createClusterState());
      for (const entry of entries.slice(0, cut)) shared.apply(entry);
      const [bytes, before] = [encodeSnapshot(shared.state), digest(shared.state, 1)];
      const restored = decodeSnapshot(bytes);
      if (!restored.ok) throw new Error(restored.error.message);
      const [fork, walk] = [shared.fork(), startSnapshotWalk(restored.value, 1)];
      let drafted = shared.state;
      for (const { state } of inspect(shared.state, entries.slice(cut))) drafted = state;
      for (const entry of entries.slice(cut)) {
        fork.apply(entry);
        for (const event of entry.events) {
          walk.before(event);
          evolve(restored.value, event, entry.time, entry.wall);
        }
      }
      while (walk.next() !== null);
      expect([walk.digest(), digest(shared.state, 1)]).toEqual([before, before]);
      const after = digest(cluster.state);
      expect([restored.value, fork.state, drafted].map((state) => digest(state))).toEqual([
        after,
        after,
        after,
      ]);
    }),
    { numRuns: someOf(15), endOnFailure: true },
  );
});
