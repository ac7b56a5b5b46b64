// The read replica runs only while clients use it, however large the cluster is.
// Guards: access.
import { once } from "node:events";
import { mkdtemp, readdir, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Worker } from "node:worker_threads";
import { expect, onTestFinished, test, vi } from "vitest";
import type { ListRequest } from "../../../../src/api/types.ts";
import { entriesBefore } from "../../../../src/host/log-tools/log-dir.ts";
import { createReadReplica } from "../../../../src/host/read-replica/read-replica.ts";
import { asIndex } from "../../../../src/kernel/ids.ts";
import { silentLogger } from "../../../../src/kernel/ports.ts";
import { ClusterCounts } from "../../../../src/master/metrics/cluster-counts.ts";
import type { Master } from "../../../../src/master/types.ts";
import { Cluster } from "../../state/support/cluster.ts";
import { logEntriesOf, writeLog } from "./write-log.ts";

const MINUTE_MS = 60_000;
const ADVERTISED = { id: "m", host: "127.0.0.1", port: 5050, version: "0" };
const LIST: ListRequest = {
  query: { kind: "state" },
  asOf: asIndex(1),
  self: { advertised: ADVERTISED, startedAt: 0, flags: {} },
  filter: null,
  leader: null,
  wantsCompressed: false,
};
const OVERVIEW = { path: "overview", query: {} };
const LARGE_STATE = { agents: { size: 50_000 }, frameworks: new Map(), completedFrameworks: new Map() };

/** @param loadedAt the commit index when the replica starts; the master retains only the last entry in memory */
async function start(loadedAt?: number, isLeading = false) {
  const dataDirectory = await mkdtemp(join(tmpdir(), "tepui-replica-"));
  const cluster = new Cluster();
  for (const name of ["a", "b", "c", "d"]) cluster.subscribe({ name });
  const last = await writeLog(dataDirectory, cluster);
  const entries = logEntriesOf(cluster);
  const counts = new ClusterCounts(asIndex(0));
  counts.reset(cluster.state);
  const master = {
    state: () => (isLeading ? cluster.state : LARGE_STATE),
    status: () => ({ ready: isLeading, commitIndex: last }),
    counts: () => counts,
    confirmRead: async () => true,
    committedFrom: async (from: number) => ({
      entries: entries.slice(-1).filter(({ index }) => index >= from),
      commit: from === Number.MAX_SAFE_INTEGER ? (loadedAt ?? last) : last,
    }),
  } as unknown as Master;
  const threads: Worker[] = [];
  const onWorker = (worker: Worker): void => void threads.push(worker);
  process.on("worker", onWorker);
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "setInterval", "clearInterval", "performance"] });
  const logging = { level: "silent", name: "test", pretty: false } as const;
  const replica = createReadReplica({ dataDirectory, logging }, master, silentLogger);
  onTestFinished(async () => {
    await replica.stop();
    vi.useRealTimers();
    process.off("worker", onWorker);
    await rm(dataDirectory, { recursive: true });
  });
  return { replica, threads, dataDirectory, last };
}

test("a large cluster without readers starts no thread", async () => {
  const { threads } = await start();
  await vi.advanceTimersByTimeAsync(60 * MINUTE_MS);
  expect(threads).toHaveLength(0);
});

test("occasional lists are left to the main thread", async () => {
  const { replica, threads } = await start();
  for (let i = 0; i < 3; i++) {
    expect(await replica.list(LIST)).toBeNull();
    await vi.advanceTimersByTimeAsync(5 * MINUTE_MS);
  }
  expect(threads).toHaveLength(0);
});

test("a polling client starts one thread, which stops after the last poll", async () => {
  const { replica, threads } = await start();
  expect(await replica.list(LIST)).toBeNull();
  await vi.advanceTimersByTimeAsync(MINUTE_MS);
  // The main thread also serves the request that starts the replica.
  expect(await replica.list(LIST)).toBeNull();
  await vi.advanceTimersByTimeAsync(0);
  expect(threads).toHaveLength(1);
  await replica.query(OVERVIEW);
  for (let i = 0; i < 15; i++) {
    await vi.advanceTimersByTimeAsync(MINUTE_MS);
    expect(await replica.list(LIST)).not.toBeNull();
  }
  const exited = Promise.all(threads.map((thread) => once(thread, "exit")));
  await vi.advanceTimersByTimeAsync(10 * MINUTE_MS);
  expect(await exited).toHaveLength(1);
  expect((await replica.query(OVERVIEW)).status).toBe(200);
  expect(threads).toHaveLength(2);
});

test("an open web UI keeps the thread running", async () => {
  const { replica, threads } = await start();
  replica.follow(vi.fn(), vi.fn());
  await vi.advanceTimersByTimeAsync(60 * MINUTE_MS);
  expect((await replica.query(OVERVIEW)).status).toBe(200);
  expect(threads).toHaveLength(1);
});

test.each<[string, Partial<ListRequest>]>([
  ["follower read", { leader: ADVERTISED }],
  ["filtered list", { filter: { principal: null, acls: null } }],
])("the first %s waits for the replica", async (_, options) => {
  const { replica } = await start();
  expect(await replica.list({ ...LIST, ...options })).not.toBeNull();
});

test("only a query about the past replays the old log", async () => {
  const { replica, dataDirectory } = await start();
  const cachedFiles = () => readdir(join(dataDirectory, "history"));
  for (let i = 0; i < 200; i++) expect((await replica.query(OVERVIEW)).status).toBe(200);
  expect(await cachedFiles()).toEqual([]);
  // The view's name is "span" after percent-decoding.
  expect((await replica.query({ path: "%73pan", query: {} })).status).toBe(200);
  expect(await cachedFiles()).not.toEqual([]);
});

test("entries that the master compacts while the replica loads are read from disk", async () => {
  const { replica, last } = await start(1);
  const { status, body } = await replica.query({ path: "frameworks", query: {} });
  expect(status).toBe(200);
  expect(JSON.parse(body)).toMatchObject({ index: last, rows: { length: 4 } });
});

test("entries on disk are rejected unless they lead to the master's next entry", async () => {
  const { dataDirectory, last } = await start();
  const payload = Uint8Array.of(1);
  for (const index of [last, last + 2])
    await expect(entriesBefore(dataDirectory, 2, { index, payload })).rejects.toThrow("no longer available");
});

test("indexing fills the cache and stops its thread, unless a client has used that meanwhile", async () => {
  const { replica, threads, dataDirectory } = await start();
  await replica.index();
  expect(await readdir(join(dataDirectory, "history"))).not.toEqual([]);
  expect(threads.map(({ threadId }) => threadId)).toEqual([-1]);
  await Promise.all([replica.index(), replica.query(OVERVIEW)]);
  expect(threads[1]?.threadId).toBeGreaterThan(0);
});

test("while the replica loads, the leader serves the same overview and span, but not to a restricted reader", async () => {
  const { replica } = await start(undefined, true);
  await replica.index();
  const changed = vi.fn();
  replica.follow(changed, vi.fn());
  const asReader = { ...OVERVIEW, reader: { principal: null, acls: null } };
  const restricted = replica.query(asReader);
  const read = async () =>
    (await Promise.all(["overview", "span"].map((path) => replica.query({ path, query: {} })))).map(
      ({ body }) => JSON.parse(body),
    );
  const early = await Promise.race([read(), restricted]);
  expect(changed).not.toHaveBeenCalled();
  await restricted;
  expect(changed).toHaveBeenCalledOnce();
  expect(early).toEqual(await read());
});
