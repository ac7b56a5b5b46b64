// A walk captures the state at its start, regardless of later events: its bytes equal those of an uninterrupted walk.
// Guards: data.

import { describe, expect, it } from "vitest";
import { checkInvariants } from "../../../../simulations/checkers/state/check-invariants.ts";
import { nodeHash } from "../../../../src/host/node/hash.ts";
import { asId, type ExecutorId, type Millis, type TaskId } from "../../../../src/kernel/ids.ts";
import { BeforeImages } from "../../../../src/state/checkpoint/before-images.ts";
import { CopyOnWrite } from "../../../../src/state/checkpoint/copy-on-write.ts";
import { createSnapshotDecoder } from "../../../../src/state/checkpoint/decoder.ts";
import { preserveTouched } from "../../../../src/state/checkpoint/touched.ts";
import { type SnapshotWalk, startSnapshotWalk } from "../../../../src/state/checkpoint/walk.ts";
import type { Event } from "../../../../src/state/events.ts";
import { evolve } from "../../../../src/state/evolve.ts";
import { FORMAT_VERSION } from "../../../../src/state/format.ts";
import { UNREACHABLE_TASKS_MAX } from "../../../../src/state/limits.ts";
import type { ClusterState } from "../../../../src/state/model.ts";
import {
  createClusterState,
  decodeSnapshot,
  digest,
  digestOf,
  encodeSnapshot,
} from "../../../../src/state/snapshot.ts";
import { fc } from "../../../support/seeded.ts";
import { someOf } from "../../../support/thorough.ts";
import { Cluster, customExecutor, encodedStatusOf, settings, taskSpec } from "../support/cluster.ts";
import { useLogForwarding } from "../support/log-forwarding.ts";
import { usePools } from "../support/pools.ts";
import { clusterAfter, type Step, steps } from "../support/random-commands.ts";
import { useRbdVolumes } from "../support/rbd.ts";
import { restoreOnce } from "../support/restore.ts";
import { StarvationCheckingCluster } from "../support/starvation-cluster.ts";

interface TimedEvent {
  readonly event: Event;
  readonly time: Millis;
}

/** Every second cluster has optimistic offers enabled. */
function clusterFor(all: readonly Step[]): Cluster {
  return all.length % 2 === 0 ? new Cluster() : new StarvationCheckingCluster(1_000);
}

function timedEvents(cluster: ReturnType<typeof clusterAfter>): TimedEvent[] {
  return cluster.log.flatMap(({ time, events }) => events.map((event) => ({ event, time })));
}

function remainingChunks(walk: SnapshotWalk): Uint8Array[] {
  const chunks: Uint8Array[] = [];
  for (let chunk = walk.next(); chunk !== null; chunk = walk.next()) chunks.push(chunk);
  return chunks;
}

function walkUninterrupted(state: ClusterState, unitsMax: number): Buffer {
  return Buffer.concat(remainingChunks(startSnapshotWalk(state, unitsMax)));
}

/** A cluster with a task on a lost agent, and the events that make both unreachable. */
function beforeUnreachable() {
  const cluster = new Cluster();
  cluster.subscribe();
  cluster.agent();
  cluster.launch("t");
  cluster.disconnectAgent([...cluster.state.agents.keys()][0] ?? asId("none"));
  cluster.wait(settings.agentReconnectMs);
  const state = createClusterState();
  for (const { event, time } of timedEvents(cluster)) evolve(state, event, time);
  const known = cluster.log.length;
  cluster.do({ kind: "expire" });
  const later = cluster.log.slice(known);
  return { state, moments: later.flatMap(({ time, events }) => events.map((event) => ({ event, time }))) };
}

/** Applies the event as a replica does during a walk. */
function applyDuringWalk(walk: SnapshotWalk, state: ClusterState, { event, time }: TimedEvent): void {
  walk.before(event);
  evolve(state, event, time);
}

describe("a walk", () => {
  it("is unaffected by the events of a restore", async () => {
    await fc.assert(
      fc.property(steps, (all) => {
        const cluster = clusterAfter(all);
        const state = createClusterState();
        const before = timedEvents(cluster);
        for (const { event, time } of before) evolve(state, event, time);
        restoreOnce(cluster);
        for (const timedEvent of timedEvents(cluster).slice(before.length)) {
          const expected = walkUninterrupted(state, 1);
          const walk = startSnapshotWalk(state, 1);
          applyDuringWalk(walk, state, timedEvent);
          expect(Buffer.concat(remainingChunks(walk)).equals(expected), timedEvent.event.kind).toBe(true);
        }
        const decoded = decodeSnapshot(encodeSnapshot(state));
        expect(decoded.ok && decoded.value.restore).toEqual(state.restore);
      }),
      { numRuns: 3 },
    );
  });

  it("is unaffected by the events of Ceph volumes", () => {
    const cluster = new Cluster();
    cluster.do({ kind: "raise-format", format: FORMAT_VERSION });
    useRbdVolumes(cluster);
    useLogForwarding(cluster);
    usePools(cluster);
    const state = createClusterState();
    for (const timedEvent of timedEvents(cluster)) {
      const expected = walkUninterrupted(state, 1);
      const walk = startSnapshotWalk(state, 1);
      applyDuringWalk(walk, state, timedEvent);
      expect(Buffer.concat(remainingChunks(walk)).equals(expected), timedEvent.event.kind).toBe(true);
    }
  });

  it("is unaffected by any event applied right after the head was read", async () => {
    const seen = new Set<Event["kind"]>();
    await fc.assert(
      fc.property(steps, (all) => {
        const state = createClusterState();
        for (const timedEvent of timedEvents(clusterAfter(all, clusterFor(all)))) {
          const expected = walkUninterrupted(state, 1);
          const walk = startSnapshotWalk(state, 1);
          applyDuringWalk(walk, state, timedEvent);
          expect(Buffer.concat(remainingChunks(walk)).equals(expected), timedEvent.event.kind).toBe(true);
          seen.add(timedEvent.event.kind);
        }
      }),
      { numRuns: 25, seed: 7 },
    );
    expect(seen.size, [...seen].join(", ")).toBeGreaterThanOrEqual(26);
  });

  it("gives the same chunks and digest when events are applied between steps", async () => {
    await fc.assert(
      fc.property(
        steps,
        fc.nat(),
        fc.nat({ max: 12 }),
        fc.array(fc.nat({ max: 3 })),
        (all, from, units, pace) => {
          const state = createClusterState();
          const history = timedEvents(clusterAfter(all, clusterFor(all)));
          const start = from % history.length;
          for (const { event, time } of history.slice(0, start)) evolve(state, event, time);
          const expected = walkUninterrupted(state, units + 1);
          const walk = startSnapshotWalk(state, units + 1);
          const chunks: Uint8Array[] = [];
          for (const [index, timedEvent] of history.slice(start).entries()) {
            if (!walk.isDone()) applyDuringWalk(walk, state, timedEvent);
            for (let i = pace[index % pace.length] ?? 1; i > 0; i--)
              chunks.push(walk.next() ?? new Uint8Array());
          }
          const bytes = Buffer.concat([...chunks, ...remainingChunks(walk)]);
          expect(bytes.equals(expected)).toBe(true);
          expect(walk.digest()).toBe(digestOf(bytes));
        },
      ),
      { numRuns: someOf(80), endOnFailure: true },
    );
  });

  it("is unaffected when a new unreachable task evicts the oldest", () => {
    const { state, moments: history } = beforeUnreachable();
    const framework = [...state.frameworks.values()][0];
    const [task] = framework?.tasks.values() ?? [];
    if (framework === undefined || task === undefined) throw new Error("expected a task");
    for (let i = 0; i < UNREACHABLE_TASKS_MAX; i++) {
      const unreachable = { ...task, id: asId<TaskId>(`away-${i}`), holdsResources: false, statuses: [] };
      framework.unreachableTasks.set(unreachable.id, unreachable);
    }
    const expected = digestOf(walkUninterrupted(state, 256));
    const walk = startSnapshotWalk(state);
    for (const timedEvent of history) applyDuringWalk(walk, state, timedEvent);
    expect(framework.completedTasks.map(({ id }) => id)).toEqual(["away-0"]);
    expect(digestOf(Buffer.concat(remainingChunks(walk)))).toBe(expected);
  });

  it("is unaffected when an agent loses executors or is removed in steps", () => {
    const cluster = new Cluster();
    const frameworkId = cluster.subscribe();
    const agentId = cluster.agent();
    const [offer] = cluster.allocate();
    if (offer === undefined) throw new Error("expected an offer");
    const ids = ["a", "b", "c"];
    cluster.accept(
      [offer],
      ids.map((id) => taskSpec(id, agentId, { executor: customExecutor(`e-${id}`) })),
    );
    const { state } = cluster;
    const corrections = { run: [], kill: [], shutdownExecutors: [], shutdownFrameworks: [] };
    const lostExecutors = [{ frameworkId, executorId: asId<ExecutorId>("e-b") }];
    const events: Event[] = [
      { kind: "AgentCorrected", agentId, lostExecutors, corrections },
      { kind: "AgentHistoryForgotten", agentId, tasks: 2, executors: 1 },
    ];
    for (const event of events) {
      const expected = walkUninterrupted(state, 1);
      const walk = startSnapshotWalk(state, 1);
      applyDuringWalk(walk, state, { event, time: state.time });
      expect(Buffer.concat(remainingChunks(walk)).equals(expected), event.kind).toBe(true);
      checkInvariants(state);
    }
    const [agent] = state.agents.values();
    expect([...(agent?.tasks.get(frameworkId)?.keys() ?? [])]).toEqual(["c"]);
    expect([...(agent?.executors.get(frameworkId)?.keys() ?? [])]).toEqual(["e-c"]);
  });

  it("gives the same digest with Node's hash and the pure JavaScript one", () => {
    const cluster = new Cluster();
    cluster.subscribe();
    cluster.agent();
    cluster.launch("t");
    let bytes = 0;
    const counted = () => {
      const hash = nodeHash();
      const update = (piece: Uint8Array) => {
        bytes += piece.length;
        hash.update(piece);
      };
      return { update, digest: () => hash.digest() };
    };
    expect(digest(cluster.state, 1, counted)).toBe(digest(cluster.state, 1));
    expect(bytes).toBe(walkUninterrupted(cluster.state, 1).length);
  });

  it("puts fewer tasks in a chunk when they are large", () => {
    const cluster = new Cluster();
    const id = cluster.subscribe();
    cluster.agent();
    for (let i = 0; i < 20; i++) {
      cluster.launch(`t${i}`);
      const [bytes, state] = [new Uint8Array(60_000).fill(i), "TASK_RUNNING" as const];
      cluster.task(id, `t${i}`).statuses = [encodedStatusOf(state, null, 1, bytes)];
    }
    const longest = Math.max(
      ...remainingChunks(startSnapshotWalk(cluster.state)).map(({ length }) => length),
    );
    expect(longest).toBeGreaterThan(60_000);
    expect(longest).toBeLessThan(400_000);
  });

  it("has no chunks after the last one", () => {
    const walk = startSnapshotWalk(createClusterState());
    expect(walk.isDone()).toBe(true);
    expect(walk.next()).not.toBeNull();
    expect(walk.next()).toBeNull();
  });
});

describe("a snapshot's decoder", () => {
  it("restores the complete state however the input is split", async () => {
    await fc.assert(
      fc.property(steps, fc.integer({ min: 1, max: 5_000 }), fc.nat({ max: 20 }), (all, length, units) => {
        const { state } = clusterAfter(all);
        const bytes = walkUninterrupted(state, units + 1);
        const decoder = createSnapshotDecoder();
        for (let at = 0; at < bytes.length; at += length) {
          decoder.push(bytes.subarray(at, at + length));
          for (let step = decoder.step(); step.ok && step.value; step = decoder.step());
        }
        const restored = decoder.end();
        if (!restored.ok) throw new Error(restored.error.message);
        expect(restored.value).toEqual(state);
        expect(encodeSnapshot(restored.value)).toEqual(encodeSnapshot(state));
      }),
      { numRuns: someOf(40) },
    );
  });

  it("shares equal values between tasks", () => {
    const cluster = new Cluster();
    const id = cluster.subscribe();
    cluster.agent();
    for (const name of ["t1", "t2", "t3"]) cluster.launch(name);
    const restored = decodeSnapshot(encodeSnapshot(cluster.state));
    if (!restored.ok) throw new Error(restored.error.message);
    const tasks = [...(restored.value.frameworks.get(id)?.tasks.values() ?? [])];
    expect(tasks.length).toBe(3);
    for (const { resources } of tasks) expect(resources).toBe(tasks[0]?.resources);
    expect(restored.value).toEqual(cluster.state);
  });

  it("rejects a truncated, overlong or corrupt snapshot without throwing", async () => {
    const bytes = encodeSnapshot(clusterAfter([]).state);
    for (const length of [1, 3, 5, 7, 100, bytes.length - 1]) {
      expect(decodeSnapshot(bytes.subarray(0, length))).toMatchObject({ ok: false });
    }
    expect(decodeSnapshot(Buffer.concat([bytes, new Uint8Array(4)]))).toMatchObject({ ok: false });
    await fc.assert(
      fc.property(fc.nat({ max: bytes.length - 1 }), fc.nat({ max: 255 }), (at, byte) => {
        const damaged = bytes.slice();
        damaged[at] = byte;
        expect(typeof decodeSnapshot(damaged).ok).toBe("boolean");
      }),
      { numRuns: 500 },
    );
  });
});

it("holds no copy of a task that is launched and completes during the walk", () => {
  const cluster = new Cluster();
  const frameworkId = cluster.subscribe();
  cluster.agent();
  const copiesAfter = (tasks: number): number => {
    const start = cluster.log.length;
    const restored = decodeSnapshot(encodeSnapshot(cluster.state));
    if (!restored.ok) throw new Error(restored.error.message);
    for (let i = 0; i < tasks; i++) {
      cluster.launch(`t${i}`);
      cluster.acknowledge(frameworkId, `t${i}`, cluster.status(frameworkId, `t${i}`, "TASK_FINISHED").uuid);
    }
    const images = new BeforeImages();
    const cow = new CopyOnWrite(restored.value, images);
    for (const { events, time } of cluster.log.slice(start)) {
      for (const event of events) {
        preserveTouched(cow, event);
        evolve(restored.value, event, time);
      }
    }
    return images.size();
  };
  expect(copiesAfter(5)).toBe(copiesAfter(1));
});
