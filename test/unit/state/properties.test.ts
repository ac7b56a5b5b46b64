// Properties of every history: the invariants hold after each event; replay, snapshot restore and Immer drafts all give
// the same state; and `decide` has no side effects.

import { describe, expect, it } from "vitest";
import { inspect, replay } from "../../../src/debugger/replay.ts";
import { decideExpire, hasExpired } from "../../../src/state/decide/deadlines.ts";
import { evolve } from "../../../src/state/evolve.ts";
import { createClusterState, decodeSnapshot, digest, encodeSnapshot } from "../../../src/state/snapshot.ts";
import { isTerminal } from "../../../src/state/statuses.ts";
import { fc } from "../../support/seeded.ts";
import { someOf } from "../../support/thorough.ts";
import { Cluster } from "./support/cluster.ts";
import { clusterAfter, runStep, steps } from "./support/random-commands.ts";

describe("every history", () => {
  it("keeps the invariants after each command", async () => {
    await fc.assert(
      fc.property(steps, (all) => {
        const cluster = clusterAfter(all);
        expect(cluster.state.eventCount).toBe(cluster.log.flatMap(({ events }) => events).length);
      }),
      { numRuns: someOf(80) },
    );
  });

  it("gives the same digest when it is replayed from the log's bytes", async () => {
    await fc.assert(
      fc.property(steps, (all) => {
        const cluster = clusterAfter(all);
        const replayed = replay(undefined, cluster.entries());
        expect(replayed.ok && digest(replayed.value)).toBe(digest(cluster.state));
      }),
      { numRuns: someOf(80) },
    );
  });

  it("gives the same digest when it continues from a snapshot taken at any point", async () => {
    await fc.assert(
      fc.property(steps, fc.nat(), (all, point) => {
        const whole = clusterAfter(all);
        const cut = point % (all.length + 1);
        const cluster = clusterAfter(all.slice(0, cut));
        const restored = decodeSnapshot(encodeSnapshot(cluster.state));
        if (!restored.ok) throw new Error(restored.error.message);
        cluster.state = restored.value;
        for (const step of all.slice(cut)) runStep(cluster, step);
        expect(digest(cluster.state)).toBe(digest(whole.state));
      }),
      { numRuns: someOf(80) },
    );
  });

  it("gives the same digest on an Immer draft and leaves earlier states unchanged", async () => {
    await fc.assert(
      fc.property(steps, (all) => {
        const cluster = clusterAfter(all);
        const start = createClusterState();
        let last = start;
        for (const { state } of inspect(start, cluster.entries())) last = state;
        expect(digest(last)).toBe(digest(cluster.state));
        expect(digest(start)).toBe(digest(createClusterState()));
      }),
      { numRuns: someOf(20) },
    );
  });

  it("is not changed by deciding: the same command decided twice gives the same events", async () => {
    await fc.assert(
      fc.property(steps, (all) => {
        const cluster = new Cluster();
        cluster.onDecide = (decideAgain, first) => {
          // Check before computing the digest, which compacts statuses to strings.
          expect(decideAgain()).toEqual(first);
          const before = digest(cluster.state);
          decideAgain();
          expect(digest(cluster.state)).toBe(before);
        };
        clusterAfter(all, cluster);
      }),
      { numRuns: someOf(20) },
    );
  });

  it("produces no expiry events unless hasExpired is true", async () => {
    const later = fc.nat({ max: 700_000 });
    await fc.assert(
      fc.property(steps, later, fc.option(fc.nat({ max: 10_000 })), (all, waitMs, offerTimeoutMs) => {
        const cluster = clusterAfter(all);
        cluster.now += waitMs;
        cluster.setPolicy({ offerTimeoutMs });
        const context = cluster.context();
        if (decideExpire(cluster.state, context).events.length === 0) return;
        expect(hasExpired(cluster.state, context.now)).toBe(true);
      }),
      { numRuns: someOf(80) },
    );
  });

  it("never revives a task after its agent reported a terminal state", async () => {
    await fc.assert(
      fc.property(steps, (all) => {
        const state = createClusterState();
        const ended = new Set<object>();
        for (const { time, events } of clusterAfter(all).log) {
          for (const event of events) {
            evolve(state, event, time);
            if (event.kind === "TaskUnreachable") ended.clear();
            for (const framework of state.frameworks.values()) {
              for (const task of framework.tasks.values()) {
                if (ended.has(task)) expect(isTerminal(task.state)).toBe(true);
                else if (isTerminal(task.state)) ended.add(task);
              }
            }
          }
        }
      }),
      { numRuns: someOf(20) },
    );
  });
});
