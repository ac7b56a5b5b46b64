// Status rows in log entries: lossless, ordered among other events, decoded as views, and never throwing.

import { describe, expect, it } from "vitest";
import { asId, asMillis, asWallMillis, type FrameworkId } from "../../../../src/kernel/ids.ts";
import { decodeEntry, encodeEntry, maxEventBytes } from "../../../../src/state/codec.ts";
import type { Event } from "../../../../src/state/events.ts";
import { FORMAT_VERSION } from "../../../../src/state/format.ts";
import type { ClusterState, TaskStateName } from "../../../../src/state/model.ts";
import { digest } from "../../../../src/state/snapshot.ts";
import { fc } from "../../../support/seeded.ts";
import { Cluster, encodedStatusOf, statusOf } from "../support/cluster.ts";

const bytes = fc.uint8Array({ maxLength: 40 }).map((value) => new Uint8Array(value));
const id = fc.string({ unit: "grapheme", minLength: 1, maxLength: 8 });
const name = fc.constantFrom<TaskStateName>("TASK_STAGING", "TASK_RUNNING", "TASK_UNKNOWN", "TASK_GONE");
const uuid = fc.option(fc.constantFrom("00ff", "ab".repeat(16)));
const status = fc.oneof(
  fc
    .tuple(name, uuid, fc.maxSafeNat(), bytes, fc.option(bytes, { nil: undefined }))
    .map(([state, statusUuid, at, wire, data]) => encodedStatusOf(state, statusUuid, at, wire, data)),
  fc.tuple(name, uuid, fc.nat()).map(([state, statusUuid, at]) => statusOf(state, statusUuid, at)),
);
const update = fc.record({ frameworkId: id, taskId: id, agentId: id, status, latestState: name }).map(
  ({ frameworkId, taskId, agentId, ...rest }): Event => ({
    kind: "TaskStatusUpdated",
    frameworkId: asId(frameworkId),
    taskId: asId(taskId),
    agentId: asId(agentId),
    ...rest,
  }),
);
const other = fc.nat().map((until): Event => ({ kind: "FiltersExpired", until: asMillis(until) }));
const events = fc.array(fc.oneof({ arbitrary: update, weight: 3 }, other), { maxLength: 12 });
const time = asMillis(1_700_000_000_000);
const wall = asWallMillis(1_700_000_100_000);

function decoded(payload: Uint8Array): readonly Event[] {
  const entry = decodeEntry(payload);
  if (!entry.ok) throw new Error(entry.error.message);
  expect(entry.value.time).toBe(time);
  return entry.value.events;
}

/** Freezes the task, as a tool would. */
function frozenTask(state: ClusterState, frameworkId: FrameworkId): ClusterState {
  const task = state.frameworks.get(frameworkId)?.tasks.get(asId("t1"));
  Object.freeze(task?.statuses);
  Object.freeze(task);
  return state;
}

describe("a status that is a view", () => {
  it("is compacted to a string by a checkpoint, has its data copied, and keeps the digest", () => {
    const cluster = new Cluster();
    const id = cluster.subscribe();
    cluster.agent();
    cluster.launch("t1");
    const memory = new Uint8Array(4_096).fill(9);
    cluster.status(id, "t1", "TASK_RUNNING", "TASK_RUNNING", undefined, memory.subarray(5, 15));
    const frozen = digest(frozenTask(structuredClone(cluster.state), id));
    const before = digest(cluster.state);
    expect(before).toBe(frozen);
    const { unacknowledged, statuses } = cluster.task(id, "t1");
    for (const status of [unacknowledged, statuses.at(-1)]) expect(status?.wire).toBe("\t".repeat(10));
    expect(unacknowledged?.data?.buffer.byteLength).toBe(9);
    expect(digest(cluster.state)).toBe(before);
  });

  it("remains the same object as the latest status if it is unacknowledged", () => {
    const cluster = new Cluster();
    const id = cluster.subscribe();
    cluster.agent();
    cluster.launch("t1");
    cluster.status(id, "t1", "TASK_RUNNING");
    const task = cluster.task(id, "t1");
    const bytes = new Uint8Array([1, 2, 255]);
    task.unacknowledged = encodedStatusOf("TASK_RUNNING", "ab".repeat(16), 1, bytes);
    task.statuses = [task.unacknowledged];
    digest(cluster.state);
    expect(task.unacknowledged.wire).toBe("\u0001\u0002\u00ff");
    expect(task.statuses[0]).toBe(task.unacknowledged);
  });
});

describe("statuses in an entry", () => {
  it("round-trip among other events and re-encode to the same bytes", async () => {
    await fc.assert(
      fc.property(events, (all) => {
        const payload = encodeEntry({ time, wall, events: all }, FORMAT_VERSION);
        const decodedEvents = decoded(payload);
        expect(decodedEvents).toEqual(all);
        expect(encodeEntry({ time, wall, events: decodedEvents }, FORMAT_VERSION)).toEqual(payload);
      }),
    );
  });

  it("do not exceed the estimated size", async () => {
    const empty = encodeEntry({ time, wall, events: [] }, FORMAT_VERSION).length;
    await fc.assert(
      fc.property(events, (all) => {
        const bytesMax = empty + maxEventBytes(all) + 32;
        expect(encodeEntry({ time, wall, events: all }, FORMAT_VERSION).length).toBeLessThanOrEqual(bytesMax);
      }),
    );
  });

  it("are decoded as views, not copies", () => {
    const one = encodedStatusOf("TASK_RUNNING", null, 1, new Uint8Array([1, 2]), new Uint8Array([3]));
    const ids = { frameworkId: asId<never>("f"), taskId: asId<never>("t"), agentId: asId<never>("a") };
    const update: Event = { kind: "TaskStatusUpdated", ...ids, status: one, latestState: "TASK_RUNNING" };
    const payload = encodeEntry({ time, wall, events: [update] }, FORMAT_VERSION);
    const [event] = decoded(payload);
    const wire = event?.kind === "TaskStatusUpdated" ? event.status.wire : null;
    expect(wire instanceof Uint8Array && wire.buffer).toBe(payload.buffer);
  });

  it("return an error instead of throwing when bytes are missing or corrupt", async () => {
    const changes = fc.array(fc.tuple(fc.nat(200), fc.nat(255)), { minLength: 1, maxLength: 4 });
    await fc.assert(
      fc.property(events, changes, fc.nat(200), (all, changed, end) => {
        const payload = encodeEntry({ time, wall, events: all }, FORMAT_VERSION).slice();
        for (const [at, byte] of changed) if (at < payload.length) payload[at] = byte;
        expect(typeof decodeEntry(payload).ok).toBe("boolean");
        expect(typeof decodeEntry(payload.subarray(0, end)).ok).toBe("boolean");
      }),
    );
  });
});
