// One replica: applying entries, restoring snapshots, and comparing digests with the leader's.
import { expect, test } from "vitest";
import { asId, asIndex, asMillis, asWallMillis } from "../../../src/kernel/ids.ts";
import { type Checkpoint, createReplica } from "../../../src/master/replica.ts";
import { encodeEntry } from "../../../src/state/codec.ts";
import type { Event } from "../../../src/state/events.ts";
import { OLDEST_FORMAT_WRITTEN } from "../../../src/state/format.ts";
import type { ClusterState } from "../../../src/state/model.ts";
import { decodeSnapshot } from "../../../src/state/snapshot.ts";
import { VirtualClock } from "../raft/support/virtual-clock.ts";
import { frameworkSpec } from "../state/support/cluster.ts";

const clock = new VirtualClock();
const time = asMillis(1_000);
const clusterFounded: Event = { kind: "ClusterFounded", clusterId: asId("c") };

function recorded(index: number, digest: string): Event {
  return { kind: "DigestRecorded", index: asIndex(index), digest };
}

function subscribed(id: string): Event {
  return {
    kind: "FrameworkSubscribed",
    frameworkId: asId(id),
    minted: true,
    spec: frameworkSpec({}),
    suppressedRoles: [],
    streamId: asId(`stream of ${id}`),
    replacedStreamId: null,
  };
}

function entry(...events: Event[]): Uint8Array {
  return encodeEntry({ time, wall: asWallMillis(time), events }, OLDEST_FORMAT_WRITTEN);
}

test("throws on entries out of order", () => {
  const replica = createReplica(clock, () => undefined);
  expect(() => replica.applyEntry(asIndex(2), entry(clusterFounded))).toThrow(/in order/);
});

/** Encodes a whole checkpoint at once. */
function bytesOf(checkpoint: Checkpoint): Uint8Array {
  const chunks: Uint8Array[] = [];
  for (let chunk = checkpoint.next(); chunk !== null; chunk = checkpoint.next()) chunks.push(chunk);
  return Buffer.concat(chunks);
}

function restored(bytes: Uint8Array): ClusterState {
  const state = decodeSnapshot(bytes);
  if (!state.ok) throw new Error(state.error.message);
  return state.value;
}

test("a restored snapshot leads to the same digests", () => {
  const original = createReplica(clock, () => undefined);
  original.applyEntry(asIndex(1), entry(clusterFounded));
  const checkpoint = original.checkpoint();
  const other = createReplica(clock, () => undefined);
  other.reset(checkpoint.index, restored(bytesOf(checkpoint)));
  for (const replica of [original, other]) replica.applyEntry(asIndex(2), entry(recorded(7, "x")));
  expect(bytesOf(other.checkpoint())).toEqual(bytesOf(original.checkpoint()));
});

test("reports a digest mismatch once, and compares only digests of the same index", () => {
  const calls: unknown[] = [];
  const replica = createReplica(clock, (...args) => void calls.push(args));
  replica.applyEntry(asIndex(1), entry(clusterFounded));
  const digest = replica.checkpoint().digest();
  replica.applyEntry(asIndex(2), entry(recorded(9, "other")));
  expect(calls).toEqual([]);
  replica.applyEntry(asIndex(3), entry(recorded(1, "other"), recorded(1, "other")));
  expect(calls).toEqual([[1, digest, "other"]]);
});

test("a checkpoint encoded while entries are applied captures its own index and is compared when done", () => {
  const calls: unknown[] = [];
  const replica = createReplica(clock, (...args) => void calls.push(args), { chunkUnitsMax: 1 });
  const reference = createReplica(clock, () => undefined, { chunkUnitsMax: 1 });
  for (const each of [replica, reference])
    each.applyEntry(asIndex(1), entry(clusterFounded, subscribed("f1")));
  const checkpoint = replica.checkpoint();
  const expected = bytesOf(reference.checkpoint());
  expect(checkpoint.isDone()).toBe(false);
  expect(() => replica.checkpoint()).toThrow(/another checkpoint/);
  replica.applyEntry(asIndex(2), entry(subscribed("f2"), recorded(1, "other")));
  expect(calls).toEqual([]);
  expect(bytesOf(checkpoint)).toEqual(expected);
  expect(calls).toEqual([[1, checkpoint.digest(), "other"]]);
});

test("an abandoned checkpoint is not compared and does not block another", () => {
  const calls: unknown[] = [];
  const replica = createReplica(clock, (...args) => void calls.push(args), { chunkUnitsMax: 1 });
  replica.applyEntry(asIndex(1), entry(clusterFounded, subscribed("f1")));
  const checkpoint = replica.checkpoint();
  replica.applyEntry(asIndex(2), entry(recorded(1, "other")));
  checkpoint.abandon();
  bytesOf(checkpoint);
  expect(calls).toEqual([]);
  expect(replica.checkpoint().index).toBe(2);
});

test("returns the newest digest that no leader has recorded", () => {
  const replica = createReplica(clock, () => undefined);
  replica.applyEntry(asIndex(1), entry(clusterFounded));
  expect(replica.unrecordedDigest()).toBeNull();
  const digest = replica.checkpoint().digest();
  expect(replica.unrecordedDigest()).toEqual({ index: 1, digest });
  replica.applyEntry(asIndex(2), entry(recorded(1, digest)));
  expect(replica.unrecordedDigest()).toBeNull();
});

test("detects that it is ahead of the log by an entry or by unproposed events", () => {
  const replica = createReplica(clock, () => undefined);
  expect(replica.isAheadOf(asIndex(0))).toBe(false);
  replica.applyUncommitted([clusterFounded], time, time, () => undefined);
  expect(replica.isAheadOf(asIndex(0))).toBe(true);
  expect(() => replica.checkpoint()).toThrow(/between two entries/);
  replica.markEntry(asIndex(1), 10);
  expect(replica.isAheadOf(asIndex(0))).toBe(true);
  expect(replica.isAheadOf(asIndex(1))).toBe(false);
  replica.reset(asIndex(0), null);
  expect(replica.isAheadOf(asIndex(0))).toBe(false);
});

test("throws on an entry that this version cannot decode", () => {
  const replica = createReplica(clock, () => undefined);
  expect(() => replica.applyEntry(asIndex(1), new Uint8Array([1, 2, 3]))).toThrow();
});

test("notifies a watcher before each event, until it unsubscribes or the state is replaced", () => {
  const replica = createReplica(clock, () => undefined);
  const calls: [string, number][] = [];
  const watch = () => replica.watch(({ kind }) => void calls.push([kind, replica.state().frameworks.size]));
  const unwatch = watch();
  replica.applyEntry(asIndex(1), entry(clusterFounded, subscribed("f1")));
  unwatch();
  replica.applyEntry(asIndex(2), entry(subscribed("f2")));
  watch();
  replica.reset(asIndex(2), null);
  replica.applyEntry(asIndex(3), entry(clusterFounded));
  expect(calls).toEqual([
    ["ClusterFounded", 0],
    ["FrameworkSubscribed", 0],
  ]);
});

test("has kept the time once it applies an entry that it did not have at its start", () => {
  const replica = createReplica(clock, () => undefined, { opened: asIndex(1) });
  replica.applyEntry(asIndex(1), entry(clusterFounded));
  expect(replica.hasKeptTime()).toBe(false);
  replica.applyEntry(asIndex(2), entry(subscribed("a")));
  expect(replica.hasKeptTime()).toBe(true);
});
