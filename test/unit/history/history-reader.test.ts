// Tests that the state at any point of a segmented log equals a replay from the start.
import { mkdtemp, readdir, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { replay } from "../../../src/debugger/index.ts";
import {
  HistoryReader,
  handleHistoryRequest,
  LogFollower,
  SegmentCache,
} from "../../../src/history/index.ts";
import { compressors } from "../../../src/host/node/compression.ts";
import { createNodeDisk } from "../../../src/host/node/disk.ts";
import { assertDefined } from "../../../src/kernel/assert.ts";
import type { Entry } from "../../../src/state/codec.ts";
import { encodeEntry } from "../../../src/state/codec.ts";
import { FORMAT_VERSION } from "../../../src/state/format.ts";
import { createClusterState, digest } from "../../../src/state/snapshot.ts";
import { Cluster, taskSpec } from "../state/support/cluster.ts";

let dir: string;

beforeEach(async () => {
  dir = await mkdtemp(join(tmpdir(), "tepui-history-"));
});

afterEach(() => rm(dir, { recursive: true }));

/** A log in which tasks start and finish and an agent is lost. */
function sampleLog(): readonly Entry[] {
  const cluster = new Cluster();
  const id = cluster.subscribe();
  const agentId = cluster.agent();
  for (let i = 0; i < 6; i++) {
    cluster.accept([cluster.offer()], [taskSpec(`t${i}`, agentId)], 0);
    cluster.acknowledge(id, `t${i}`, cluster.status(id, `t${i}`, "TASK_FINISHED").uuid);
    cluster.wait(1_000);
  }
  cluster.disconnectAgent(agentId);
  cluster.wait(75_000);
  cluster.do({ kind: "expire" });
  return cluster.entries();
}

async function createHistoryReader(entries: readonly Entry[], cutEvery: number): Promise<HistoryReader> {
  const cache = await SegmentCache.open(createNodeDisk(dir), compressors());
  const follower = new LogFollower(createClusterState(), 0).startCollecting();
  for (const [i, entry] of entries.entries()) {
    follower.apply({ index: i + 1, payload: encodeEntry(entry, FORMAT_VERSION) });
    if ((i + 1) % cutEvery !== 0) continue;
    const { segment, marks, ...range } = follower.cut();
    await cache.add(segment, range, marks);
  }
  return new HistoryReader(cache, [follower]);
}

test.each([1, 4, 1_000])(
  "matches a full replay with segments of %i entries, in any query order",
  async (cutEvery) => {
    const entries = sampleLog();
    const historyReader = await createHistoryReader(entries, cutEvery);
    const indexes = entries.map((_, i) => i + 1);
    for (const index of [...indexes, ...indexes.toReversed(), 3, 9, 4]) {
      const expected = replay(undefined, entries.slice(0, index));
      if (!expected.ok) throw new Error(expected.error.message);
      const found = await historyReader.readState({ kind: "index", index }, ({ state }) => digest(state));
      expect(found, `after entry ${index}`).toBe(digest(expected.value));
    }
  },
);

test("resolves a time to the last entry at or before it, even if the clock was set back", async () => {
  const entries = sampleLog().map((entry, i) => ({
    ...entry,
    wall: (i < 10 ? 5_000 + i : 4_000 + i) as Entry["wall"],
  }));
  const historyReader = await createHistoryReader(entries, 4);
  const at = (ms: number) => historyReader.readState({ kind: "wall", ms }, ({ index }) => index);
  expect(await at(4_012)).toBe(13);
  expect(await at(5_003)).toBe(entries.length);
  expect(await at(3_999)).toBeNull();
});

test("finds entries appended to a segment after it was queried, also once it is cached", async () => {
  const cache = await SegmentCache.open(createNodeDisk(dir), compressors());
  const follower = new LogFollower(createClusterState(), 0).startCollecting();
  const historyReader = new HistoryReader(cache, [follower]);
  const indexAt = (index: number) => historyReader.readState({ kind: "index", index }, (view) => view.index);
  for (const [i, entry] of sampleLog().entries()) {
    follower.apply({ index: i + 1, payload: encodeEntry(entry, FORMAT_VERSION) });
    if (i === 4) expect(await indexAt(3)).toBe(3);
  }
  const { segment, marks, ...range } = follower.cut();
  const cached = cache.add(segment, range, marks);
  expect(await indexAt(9)).toBe(9);
  await cached;
  expect(await indexAt(8)).toBe(8);
  expect((await historyReader.segmentAt(8))?.segment.entries).toHaveLength(follower.index);
});

test("reads only the requested part of a long log", async () => {
  const entries = sampleLog();
  const historyReader = await createHistoryReader(entries, 2);
  const read = vi.spyOn(SegmentCache.prototype, "read");
  const part = await historyReader.slice({ kind: "index", index: 1 }, 4);
  const count = read.mock.calls.length;
  read.mockRestore();
  expect(count).toBeLessThan(entries.length / 4);
  if (part === null) throw new Error("expected the range to be retained");
  const events = part.entries.reduce((sum, entry) => sum + entry.events.length, 0);
  expect(events).toBeGreaterThan(0);
  expect(events).toBeLessThanOrEqual(4);
  const [replayed, whole] = [replay(part.snapshot, part.entries), replay(undefined, entries)];
  if (!replayed.ok || !whole.ok) throw new Error("the replay failed");
  expect(digest(replayed.value)).toBe(digest(whole.value));
});

test("reloads cached segments, and skips corrupt ones", async () => {
  const entries = sampleLog();
  await createHistoryReader(entries, 4);
  const names = (await readdir(dir)).filter((name) => name.endsWith(".entries"));
  await writeFile(join(dir, names[1] ?? ""), "not a segment");
  const cache = await SegmentCache.open(createNodeDisk(dir), compressors());
  const state = replay(undefined, entries);
  if (!state.ok) throw new Error(state.error.message);
  const historyReader = new HistoryReader(cache, [
    new LogFollower(state.value, entries.length).startCollecting(),
  ]);
  expect(await historyReader.readState({ kind: "index", index: 2 }, ({ index }) => index)).toBe(2);
  expect(await historyReader.readState({ kind: "index", index: 6 }, ({ index }) => index)).toBeNull();
});

test("removes temporary files and other versions' segments, but not unrelated files", async () => {
  await writeFile(join(dir, "1-2.stretch.gz.draft"), "half");
  await writeFile(join(dir, "notes.txt"), "mine");
  const ofAnotherVersion = `${"0".repeat(14)}-${"1".repeat(14)}-${"0".repeat(12)}-${"1".repeat(12)}.stretch.zst`;
  for (const name of [ofAnotherVersion, `${ofAnotherVersion}.marks`]) await writeFile(join(dir, name), "old");
  await SegmentCache.open(createNodeDisk(dir), compressors());
  expect(await readdir(dir)).toEqual(["notes.txt"]);
});

test("keeps the segments after a gap", async () => {
  await createHistoryReader(sampleLog(), 4);
  const before = await SegmentCache.open(createNodeDisk(dir), compressors());
  const [, second] = before.list();
  await before.remove(assertDefined(second, "there are several segments"));
  const after = await SegmentCache.open(createNodeDisk(dir), compressors());
  expect(
    after
      .list()
      .map(({ first }) => first)
      .slice(0, 3),
  ).toEqual([1, 9, 13]);
  expect((await readdir(dir)).filter((name) => name.endsWith(".entries"))).toHaveLength(before.list().length);
});

test("routes requests to views by path", async () => {
  const historyReader = await createHistoryReader(sampleLog(), 5);
  const request = async (path: string, query = {}) =>
    await handleHistoryRequest(
      historyReader,
      { path, query },
      {
        matchTaskName:
          (name) =>
          ({ id }) =>
            id === name,
        decodeStatus: () => ({}),
        formatTaskStatuses: () => ({}),
        inflate: (packed) => packed,
        imageDigestOf: () => undefined,
        runWhatif: async () => ({ ok: false, error: "unused" }),
        parseTime: Date.parse,
      },
    );
  expect((await request("tasks", { search: "T3", limit: "1" })).value).toMatchObject({
    total: 1,
    rows: [{ id: "t3" }],
  });
  expect(
    (await request("tasks", { state: "TASK_FINISHED", sort: "id", desc: "true", limit: "2" })).value,
  ).toMatchObject({
    total: 6,
    rows: [{ id: "t5" }, { id: "t4" }],
  });
  expect((await request("events", { about: "t2", limit: "1" })).value).toMatchObject({
    events: [{ kind: "TaskStatusAcknowledged" }],
  });
  const kinds = async (query: object) => {
    const { events } = (await request("events", query)).value as { events: { kind: string }[] };
    return events.map(({ kind }) => kind);
  };
  expect(await kinds({})).toContain("OffersMade");
  const withoutOffers = await kinds({ offers: "false" });
  expect(withoutOffers).toContain("OffersAccepted");
  expect(withoutOffers).not.toContain("OffersMade");
  // The short agent ID from the web UI, pasted with surrounding spaces.
  expect(await kinds({ about: " S0 " })).toContain("AgentUnreachable");
  expect(await request("tasks/%/x")).toMatchObject({ status: 400 });
  expect((await request("marks")).value).toMatchObject({
    marks: expect.arrayContaining([expect.objectContaining({ kind: "agent" })]),
  });
  expect(await request("tasks", { at: "nonsense" })).toMatchObject({ status: 400 });
  expect(await request("nothing")).toMatchObject({ status: 404 });
  expect(await request("why", { subject: "nobody" })).toMatchObject({ status: 404 });
});

test("makes no checkpoints of the recent past until a past state is read", async () => {
  const reader = await createHistoryReader(sampleLog(), 5);
  const pause = vi.fn(async () => undefined);
  await reader.readState({ kind: "now" }, () => null);
  await reader.prepareRecentPast(pause);
  expect(pause).not.toHaveBeenCalled();
  await reader.readState({ kind: "index", index: 3 }, () => null);
  await reader.prepareRecentPast(pause);
  expect(pause).toHaveBeenCalled();
});
