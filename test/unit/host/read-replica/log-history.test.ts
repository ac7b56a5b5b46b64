// A master's history cache is built once, resumed by the next reader, and rebuilt if the log differs.
import { mkdtemp, readdir, rm, stat, truncate } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import {
  type CacheOptions,
  handleHistoryRequest,
  LogFollower,
  type Timeline,
} from "../../../../src/history/index.ts";
import { LARGE_STATE_OBJECTS_MIN } from "../../../../src/history/limits.ts";
import { openHistoryCache } from "../../../../src/host/log-tools/cache-room.ts";
import { stateBefore } from "../../../../src/host/log-tools/log-dir.ts";
import { nodeClock } from "../../../../src/host/node/clock.ts";
import { compressors } from "../../../../src/host/node/compression.ts";
import { createNodeDisk } from "../../../../src/host/node/disk.ts";
import { LogHistory } from "../../../../src/host/read-replica/log-history.ts";
import { historyQueryHelpers } from "../../../../src/host/read-replica/query-helpers.ts";
import { createReadReplica } from "../../../../src/host/read-replica/read-replica.ts";
import { asId, asIndex, asTerm } from "../../../../src/kernel/ids.ts";
import { silentLogger } from "../../../../src/kernel/ports.ts";
import { openLog } from "../../../../src/log/index.ts";
import { encodeMembership } from "../../../../src/master/storage/membership-header.ts";
import { encodeEntry } from "../../../../src/state/codec.ts";
import { FORMAT_VERSION } from "../../../../src/state/format.ts";
import { digest, encodeSnapshot } from "../../../../src/state/snapshot.ts";
import { LocalMaster } from "../../api/support/local-master.ts";
import { smallLimits } from "../../log/fixture.ts";
import { Cluster } from "../../state/support/cluster.ts";
import { PreemptingCluster } from "../../state/support/preempting-cluster.ts";
import { logEntriesOf, writeLog } from "./write-log.ts";

/** @returns the first index of each cached segment */
async function readPast(dir: string, last: number): Promise<readonly number[]> {
  const history = await LogHistory.open(dir, new LogFollower(await stateBefore(dir, last + 1), last));
  await history.readPast();
  for (const index of [1, last - 1]) {
    const seen = await history.reader.readState({ kind: "index", index }, ({ state }) => digest(state));
    expect(seen).toBe(digest(await stateBefore(dir, index + 1)));
  }
  const names = await readdir(join(dir, "history"));
  return names
    .filter((name) => name.endsWith(".entries"))
    .map((name) => Number.parseInt(name, 16))
    .sort((a, b) => a - b);
}

test("resumes from the cache, unless it came from a different log", async () => {
  const dir = await mkdtemp(join(tmpdir(), "tepui-past-"));
  onTestFinished(() => rm(dir, { recursive: true }));
  const cluster = new Cluster();
  for (const name of ["a", "b", "c"]) cluster.subscribe({ name });
  const last = await writeLog(dir, cluster);
  expect(await readPast(dir, last)).toEqual([1]);
  for (const name of ["d", "e"]) cluster.subscribe({ name });
  expect(await readPast(dir, await writeLog(dir, cluster))).toEqual([1, last + 1]);

  await rm(join(dir, "log"), { recursive: true });
  const other = new Cluster();
  for (const name of ["v", "w", "x", "y", "z"]) other.subscribe({ name });
  expect(await readPast(dir, await writeLog(dir, other))).toEqual([1]);
});

test("caches the states of a large cluster only after a client has read one", async () => {
  const dir = await mkdtemp(join(tmpdir(), "tepui-past-"));
  onTestFinished(() => rm(dir, { recursive: true }));
  const cluster = new Cluster();
  for (let count = 0; count < LARGE_STATE_OBJECTS_MIN; count++) cluster.agent();
  const start = await writeLog(dir, cluster);
  const digestAt = async (index: number) => digest(await stateBefore(dir, index + 1));
  const open = async (last: number) => {
    const follower = new LogFollower(await stateBefore(dir, last + 1), last);
    const history = await LogHistory.open(dir, follower);
    await history.readPast();
    const follow = async (...names: string[]) => {
      for (const name of names) cluster.subscribe({ name });
      await writeLog(dir, cluster);
      for (const entry of logEntriesOf(cluster).slice(follower.index)) follower.apply(entry);
    };
    const read = (index: number) =>
      history.reader.readState({ kind: "index", index }, ({ state }) => digest(state));
    return { follower, history, follow, read };
  };
  const firstsOf = async (part: string) =>
    (await readdir(join(dir, "history")))
      .filter((name) => name.endsWith(part))
      .map((name) => Number.parseInt(name, 16));

  const first = await open(start);
  await first.follow("a", "b");
  await first.history.flushSegment(first.follower);
  expect([await firstsOf(".marks"), await firstsOf(".entries")]).toEqual([[1, start + 1], [1]]);

  const next = await open(start + 2);
  expect(await firstsOf(".entries")).toEqual([1]);
  await next.follow("c", "d");
  for (const index of [start + 3, start + 1]) expect(await next.read(index)).toBe(await digestAt(index));
  expect(await firstsOf(".entries")).toEqual([1, start + 1, start + 3]);
  await next.follow("e");
  expect(next.follower.currentSegment().segment.entries).toHaveLength(1);
});

const MEMBERSHIP = encodeMembership({ voters: [asId("m1")], outgoing: [], learners: [], contacts: {} });

/** Many short segments in the archive, with a snapshot at every tenth entry. */
async function writeArchive(dir: string, last: number): Promise<void> {
  const archive = { bytesMax: 1e9, ageMsMax: 1e12, compressor: compressors()[0], clock: nodeClock };
  const disk = createNodeDisk(dir);
  const { log } = await openLog({ disk, directory: "log", limits: smallLimits, archive });
  const cluster = new PreemptingCluster();
  for (let at = 1; at <= last; at++) {
    if (cluster.entries().length < at) {
      cluster.wait(1_000);
      cluster.quota(`role-${at}`, { cpus: 1 });
    }
    const entry = cluster.entries()[at - 1];
    if (entry === undefined) throw new Error("expected one entry per quota");
    const point = { index: asIndex(at), term: asTerm(1) };
    await log.append({ entries: [{ ...point, payload: encodeEntry(entry, FORMAT_VERSION) }] });
    if (at % 10 !== 0) continue;
    await log.writeSnapshot(point, [MEMBERSHIP, encodeSnapshot(cluster.state)]);
    await log.compact(asIndex(at + 1));
  }
  await log.waitForArchive();
  await log.close();
}

const LAST = 65;
/** Every entry has a mark, except the two that set the format and the policy. */
const MARKS = LAST - 2;

async function createArchive() {
  const dir = await mkdtemp(join(tmpdir(), "tepui-past-"));
  onTestFinished(() => rm(dir, { recursive: true }));
  await writeArchive(dir, LAST);
  const [archive, cache] = [join(dir, "log", "archive"), join(dir, "history")];
  const files = (await readdir(archive)).sort().map((name) => join(archive, name));
  const open = async (options: CacheOptions = {}) => {
    const history = await LogHistory.open(
      dir,
      new LogFollower(await stateBefore(dir, LAST + 1), LAST),
      options,
    );
    await history.openPast();
    const { reader } = history;
    const get = async (path: string, query = {}) =>
      (await handleHistoryRequest(reader, { path, query }, historyQueryHelpers)).value;
    const expectState = async (index: number) =>
      expect(await reader.readState({ kind: "index", index }, ({ state }) => digest(state))).toBe(
        digest(await stateBefore(dir, index + 1)),
      );
    return { history, get, expectState, indexed: () => reader.segments.list().map(({ first }) => first) };
  };
  const cacheBytes = async () => {
    const names = (await readdir(cache)).filter((name) => name.includes(".stretch"));
    const stats = await Promise.all(names.map((name) => stat(join(cache, name))));
    return stats.reduce((sum, { size }) => sum + size, 0);
  };
  return { dir, cache, segments: files.filter((name) => name.includes(".log")), open, cacheBytes };
}

test("indexes the newest entries first, and older ones as queries need them", async () => {
  const { dir, open } = await createArchive();
  const { get, expectState, indexed } = await open();
  expect(await get("span")).toMatchObject({ first: { index: 1, time: (await stateBefore(dir, 2)).wall } });
  expect(await get("timeline", { from: "61" })).toMatchObject({ lines: { length: 5 } });
  expect(await get("marks")).toMatchObject({ isSample: true });
  expect(indexed()).toEqual([61]);
  await expectState(5);
  expect(indexed()).toEqual([1, 61]);
  const at = new Date((await stateBefore(dir, 36)).wall).toISOString();
  expect(await get("overview", { at })).toMatchObject({ index: 35 });
  expect(await get("timeline")).toMatchObject({ lines: { length: MARKS }, missing: [] });
  expect(await get("marks")).toMatchObject({ isSample: false, marks: { length: MARKS } });
});

test.each([0, 8_000])(
  "reaches all entries with a cache of %i bytes, also after a restart",
  async (bytesMax) => {
    const { open, cacheBytes } = await createArchive();
    await (await open({ bytesMax })).history.readPast();
    const { get, expectState } = await open({ bytesMax });
    for (const index of [20, 1, 64, 41]) await expectState(index);
    expect(await get("timeline")).toMatchObject({ lines: { length: MARKS } });
    expect(await cacheBytes()).toBeLessThanOrEqual(bytesMax);
    expect(await cacheBytes()).toBeGreaterThanOrEqual(bytesMax / 2);
  },
);

test("gives way on a nearly full disk, oldest entries first, and an open reader rebuilds them", async () => {
  const { open, cache, cacheBytes } = await createArchive();
  const { history, get, expectState } = await open();
  await history.readPast();
  const trim = async (spare: number) =>
    (await openHistoryCache(cache, { spareBytes: async () => spare })).trim();
  const [oldest, ...others] = (await readdir(cache)).sort();
  await trim(-1);
  expect(oldest).toMatch(/entries$/);
  expect((await readdir(cache)).sort()).toEqual(others);
  await trim(-Infinity);
  expect(await cacheBytes()).toBe(0);
  await expectState(20);
  expect(await get("timeline")).toMatchObject({ lines: { length: MARKS } });
});

test("starts at the oldest snapshot that a shortened archive continues", async () => {
  const { open, segments } = await createArchive();
  await rm(segments[0] ?? "");
  const { history, get, expectState } = await open();
  const { first } = history.reader.span().first;
  expect(first).toBeGreaterThan(1);
  await expectState(first);
  expect(await get("timeline")).toMatchObject({ lines: { length: LAST - first + 1 }, missing: [] });
});

test("restarts after corruption at the next known state, keeps the entries before it, and names the gap", async () => {
  const { open, segments } = await createArchive();
  await truncate(segments[Math.floor(segments.length / 2)] ?? "", 1);
  const { get, expectState } = await open();
  const { missing } = (await get("timeline")) as Timeline;
  const { first = 0, last = 0 } = missing[0] ?? {};
  expect(last % 10).toBe(0);
  for (const index of [1, last + 1]) await expectState(index);
  expect(await get("overview", { at: `${first}` })).toContain(`this master lacks (${first} to ${last}`);
});

test("the thread skips canceled queries about the current or a past state", async () => {
  const dataDirectory = await mkdtemp(join(tmpdir(), "tepui-past-"));
  onTestFinished(() => rm(dataDirectory, { recursive: true }));
  const cluster = new Cluster();
  cluster.subscribe();
  const commit = asIndex(await writeLog(dataDirectory, cluster));
  const master = Object.assign(new LocalMaster(nodeClock), {
    committedFrom: async () => ({ entries: [], commit }) as const,
  });
  const logging = { level: "silent", name: "test", pretty: false } as const;
  const reader = createReadReplica({ dataDirectory, logging }, master, silentLogger);
  onTestFinished(() => reader.stop());
  const controller = new AbortController();
  const responses = [{}, { at: "1" }].flatMap((query) => {
    const request = { path: "overview", query };
    return [reader.query(request, controller.signal), reader.query(request)];
  });
  controller.abort();
  expect((await Promise.all(responses)).map(({ status }) => status)).toEqual([503, 200, 503, 200]);
});
