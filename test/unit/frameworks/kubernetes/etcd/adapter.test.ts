// The etcd adapter on an in-memory store. test/kubernetes/storage.test.ts compares it with a real etcd.

import { randomBytes } from "node:crypto";
import protobuf from "protobufjs";
import { expect, onTestFinished, test, vi } from "vitest";
import { startEtcdAdapter } from "../../../../../src/frameworks/kubernetes/etcd/adapter.ts";
import { Database } from "../../../../../src/frameworks/kubernetes/etcd/database.ts";
import {
  CONFIRMATION_TIMEOUT_MS,
  ETCD_KEY_BYTES_MAX,
  ETCD_QUOTA_BYTES_MAX,
  ETCD_REQUEST_BYTES_MAX,
  FULL_STORE_GROWTH_BYTES_MAX,
  HISTORY_BYTES_MAX,
  MASTER_LEASE_GRACE_MS,
  OBJECT_OVERHEAD_BYTES,
  REVISIONS_RESERVED,
  TICK_INTERVAL_MS,
  WATCH_PROGRESS_INTERVAL_MS,
} from "../../../../../src/frameworks/kubernetes/etcd/limits.ts";
import { steadyClock } from "../../../../../src/frameworks/runtime/steady-time.ts";
import { LeaseLost } from "../../../../../src/frameworks/runtime/store-writer.ts";
import { outcomeUnknown } from "../../../../../src/frameworks/sdk/errors.ts";
import { deferred } from "../../../../../src/kernel/deferred.ts";
import { connectTo, ifUnchanged, keyRange } from "../../../../support/etcd-client.ts";
import { MemoryStore } from "../../../../support/memory-store.ts";
import { ManualClock } from "../../../api/support/manual-clock.ts";

const MEBIBYTE = 1024 * 1024;
const LEASE = "/registry/leases/kube-system/kube-scheduler";
const MASTER_LEASE = "/registry/masterleases/10.0.0.1";

function setUp() {
  const [store, clock] = [new MemoryStore(), new ManualClock()];
  const change = store.change.bind(store);
  const changes = vi.spyOn(store, "change");
  const onFailure = vi.fn();
  let term = 0;
  const options = () => ({ store, clock: steadyClock(clock), leaseVersion: ++term, onFailure });
  return {
    store,
    clock,
    changes,
    onFailure,
    open: () => Database.open({ ...options(), onCommit: () => undefined }),
    async start() {
      const adapter = await startEtcdAdapter(options());
      const client = await connectTo(adapter);
      onTestFinished(() => adapter.stop());
      return client;
    },
    /** Delays the next change of the store until `release` is called. */
    holdNextChange() {
      const [started, released] = [deferred(), deferred()];
      changes.mockImplementationOnce(async (request) => {
        started.resolve();
        await released.promise;
        return await change(request);
      });
      return { started: started.promise, release: () => released.resolve() };
    },
    /** The next change succeeds, and the one after it fails. */
    failSecondChange: () =>
      changes.mockImplementationOnce(change).mockRejectedValueOnce(new Error("no leader")),
  };
}

function put(database: Database, key: string, value: Buffer): void {
  database.put({ key: Buffer.from(key), value, lease: 0 });
}

/** A coordination.k8s.io Lease, encoded as the API server stores it. */
function leaseObject(holder: string, renewedMs: number, updatedMs = renewedMs): Buffer {
  const field = (number: number, ...parts: Uint8Array[]) =>
    protobuf.Writer.create()
      .uint32((number << 3) | 2)
      .bytes(Buffer.concat(parts))
      .finish();
  const time = (ms: number) =>
    protobuf.Writer.create()
      .uint32(8)
      .int64(ms / 1_000)
      .uint32(16)
      .int32(0)
      .finish();
  const metadata = field(1, field(1, Buffer.from("kube-scheduler")), field(17, field(4, time(updatedMs))));
  const spec = field(2, field(1, Buffer.from(holder)), field(4, time(renewedMs)));
  return Buffer.concat([
    Buffer.from("k8s\0"),
    field(1, field(2, Buffer.from("Lease"))),
    field(2, metadata, spec),
  ]);
}

test("a write is invisible until the store has committed it", async () => {
  const { start, holdNextChange } = setUp();
  const client = await start();
  const watch = await client.watch("/a");
  const hold = holdNextChange();
  const onResponse = vi.fn();
  const write = client.put("/a", "1").then(onResponse);
  await hold.started;
  const conflict = client.call("KV/Txn", { compare: [ifUnchanged("/a", 0)] }).then(onResponse);
  expect(await client.range("/a")).toMatchObject({ kvs: [], header: { revision: 1 } });
  expect([watch.events(), onResponse.mock.calls]).toEqual([[], []]);
  hold.release();
  await Promise.all([write, conflict, watch.until(() => watch.events().length === 1)]);
  expect(onResponse).toHaveBeenLastCalledWith(expect.objectContaining({ succeeded: false }));
});

test("writes that arrive during a commit share the next one", async () => {
  const { start, changes, holdNextChange } = setUp();
  const client = await start();
  changes.mockClear();
  const hold = holdNextChange();
  const first = client.put("/first", "");
  await hold.started;
  const others = Array.from({ length: 50 }, (_, index) => client.put(`/${index}`, ""));
  await client.range("/");
  hold.release();
  await Promise.all([first, ...others]);
  expect(changes).toHaveBeenCalledTimes(2);
});

test.each(["read", "write", "renewal", "watch"])("a deposed adapter stops at its next %s", async (kind) => {
  const { start, clock, onFailure } = setUp();
  const old = await start();
  await old.put(LEASE, leaseObject("a", 1_000));
  const watch = await old.watch("/");
  const current = await start();
  if (kind === "read") await expect(old.range("/")).rejects.toThrow();
  if (kind === "write") await expect(old.put("/a", "")).rejects.toThrow();
  if (kind === "renewal") await expect(old.put(LEASE, leaseObject("a", 2_000))).rejects.toThrow();
  if (kind === "watch") clock.advance(TICK_INTERVAL_MS);
  expect((await watch.failure).message).toContain("UNAVAILABLE");
  expect(onFailure.mock.calls).toEqual([[new LeaseLost()]]);
  expect(await current.get("/a")).toBeUndefined();
});

test("an adapter that cannot reach the masters closes its connections", async () => {
  const { start, store, clock } = setUp();
  const watch = await (await start()).watch("/");
  vi.spyOn(store, "get").mockReturnValue(deferred<undefined>().promise);
  clock.advance(TICK_INTERVAL_MS + CONFIRMATION_TIMEOUT_MS);
  expect((await watch.failure).message).toContain("UNAVAILABLE");
});

test("heartbeats are not stored, and a failover renews them under a new revision", async () => {
  const { start, changes, clock } = setUp();
  const client = await start();
  const beat = async (ms: number) => {
    await client.put(LEASE, leaseObject("b", ms));
    await client.put(MASTER_LEASE, String(ms), await client.grant(15));
    return await client.put("compact_rev_key", String(ms));
  };
  await client.put(LEASE, leaseObject("a", 1_000));
  await beat(2_000);
  changes.mockClear();
  const last = await beat(3_000);
  expect(changes).not.toHaveBeenCalled();
  expect((await client.get(LEASE))?.value).toEqual(leaseObject("b", 3_000));

  vi.spyOn(clock, "wallMs").mockReturnValue((clock.wallMs() + 60_000) as never);
  const next = await start();
  expect((await next.get(LEASE))?.value).toEqual(leaseObject("b", clock.wallMs(), 2_000));
  expect((await next.get(MASTER_LEASE))?.lease).toBe(clock.wallMs() + MASTER_LEASE_GRACE_MS);
  for (const key of [LEASE, MASTER_LEASE, "compact_rev_key"])
    expect((await next.get(key))?.modRevision).toBeGreaterThan(last);
  const resumed = await next.watch(LEASE, { startRevision: last + 1 });
  await resumed.until(() => resumed.responses.some(({ compactRevision }) => compactRevision > last));
});

test("a step of the wall clock expires no lease", async () => {
  const { start, clock } = setUp();
  const client = await start();
  const lease = await client.grant(15);
  vi.spyOn(clock, "wallMs").mockReturnValue((clock.wallMs() + 3_600_000) as never);
  await client.put(MASTER_LEASE, "renewed", lease);
  expect(await client.grant(15)).toBe(lease);
});

test("revisions increase across a failover after more heartbeats than one reservation covers", async () => {
  const { open } = setUp();
  const database = await open();
  for (let i = 0; i < REVISIONS_RESERVED + 10; i++) put(database, "compact_rev_key", Buffer.alloc(0));
  await database.commit();
  expect((await open()).committed).toBeGreaterThan(database.committed + 1);
});

test("no revision goes back after two failovers and a restore, and watchers must list again", async () => {
  const { start, store } = setUp();
  await (await start()).put("/a", "old");
  const backup = await store.list();
  await start();
  const seen = await (await start()).put("/a", "lost");
  store.restoreFrom(backup);
  const client = await start();
  const restored = await client.get("/a");
  expect(String(restored?.value)).toBe("old");
  expect(restored?.modRevision).toBeGreaterThan(seen);
  const resumed = await client.watch("/a", { startRevision: seen + 1 });
  await resumed.until(() => resumed.responses.some(({ compactRevision }) => compactRevision > seen));
  expect(await client.put("/b", "new")).toBe((restored?.modRevision ?? 0) + 1);
  expect((await (await start()).get("/a"))?.modRevision).toBe(restored?.modRevision);
});

test("a key expires at its deadline, also after a failover", async () => {
  const { start, clock } = setUp();
  const first = await start();
  const lease = await first.grant(60);
  await first.put("/events/a", "", lease);
  const client = await start();
  await client.put("/events/b", "", lease);
  await client.put("/events/kept", "", lease);
  await client.put("/events/kept", "");
  clock.advance(60_000 - TICK_INTERVAL_MS);
  expect((await client.range("/events/")).count).toBe(3);
  const watch = await client.watch("/events/");
  clock.advance(TICK_INTERVAL_MS);
  await watch.until(() => watch.events().length === 2);
  expect((await client.range("/events/")).kvs.map(({ key }) => String(key))).toEqual(["/events/kept"]);
});

test("a large Secret is encrypted, is replaced atomically, and leaves no chunks", async () => {
  const { start, store, failSecondChange } = setUp();
  const key = "/registry/secrets/a";
  const large = () => randomBytes(ETCD_REQUEST_BYTES_MAX - key.length);
  const chunks = async () => (await store.list("chunk:")).entries;
  const [client, value] = [await start(), large()];
  await client.put(key, large());
  await client.put(key, value);
  const stored = await chunks();
  expect([...stored, await store.get(`object:${key}`)].map((entry) => entry?.secret)).toEqual(
    Array(4).fill(true),
  );
  await expect(client.put(`${key}b`, value)).rejects.toThrow("etcdserver: request is too large");

  failSecondChange();
  await expect(client.put(key, large())).rejects.toThrow();
  expect((await chunks()).length).toBeGreaterThan(stored.length);
  const next = await start();
  expect((await next.get(key))?.value.equals(value)).toBe(true);
  expect((await chunks()).length).toBe(stored.length);
  await next.delete(key);
  expect(await chunks()).toEqual([]);
});

test.each(["applied", "still in transit"])(
  "after an unknown outcome of a write that is %s, no read is served until the next term has settled it",
  async (fate) => {
    const { start, store, changes, onFailure } = setUp();
    const client = await start();
    await client.put("/a", "old");
    let deliver = async (): Promise<unknown> => undefined;
    changes.mockImplementationOnce(async (request) => {
      deliver = () => store.change(request);
      if (fate === "applied") await deliver();
      throw outcomeUnknown("unknown");
    });
    await expect(client.put("/a", "new")).rejects.toThrow();
    await expect(client.get("/a")).rejects.toThrow();
    expect(onFailure).toHaveBeenCalledOnce();
    await start();
    expect(await deliver()).toMatchObject({ error: { kind: "conflict" } });
    expect(String((await (await start()).get("/a"))?.value)).toBe(fate === "applied" ? "new" : "old");
  },
);

test("at ETCD_QUOTA_BYTES_MAX new objects are refused, but objects can be updated and deleted", async () => {
  const database = await setUp().open();
  const value = Buffer.alloc(MEBIBYTE - OBJECT_OVERHEAD_BYTES - 3);
  for (let i = 0; i < ETCD_QUOTA_BYTES_MAX / MEBIBYTE; i++) put(database, String(100 + i), value);
  await database.commit();
  expect(() => put(database, "new", Buffer.alloc(0))).toThrow("etcdserver: mvcc: database space exceeded");
  expect(() => put(database, "100", Buffer.alloc(MEBIBYTE + FULL_STORE_GROWTH_BYTES_MAX))).toThrow(
    "delete some",
  );
  put(database, "100", Buffer.alloc(MEBIBYTE));
  database.delete("100");
  put(database, "new", value);
  expect(database.keyspace.bytes).toBe(ETCD_QUOTA_BYTES_MAX);
});

test("no kind of write takes the space of a more important one", async () => {
  const database = await setUp().open();
  const object = (metadata: object, bytes = 0) =>
    Buffer.from(JSON.stringify({ metadata, data: "x".repeat(bytes) }));
  const write = (key: string, metadata: object, bytes = 0) =>
    put(database, `/registry/${key}`, object(metadata, bytes));
  /** Fills the space to the last small object, and returns the number of writes that succeeded. */
  const exhaust = (
    next: (index: number, bytes: number) => void,
    sizes = [FULL_STORE_GROWTH_BYTES_MAX, 100],
  ) => {
    let count = 0;
    for (const bytes of sizes)
      expect(() => {
        for (; ; count++) next(count, bytes);
      }).toThrow("database space exceeded");
    return count;
  };
  const owned = { ownerReferences: [{}] };
  const deleting = { deletionTimestamp: "x".repeat(1_000) };
  for (let i = 0; i < 200; i++) write(`pods/default/old-${i}`, {});
  exhaust((i, bytes) => write(`configmaps/default/${i}`, {}, bytes), [MEBIBYTE, 10_000, 0]);
  await database.commit();
  expect(() => write("pods/default/bare", {}, 100)).toThrow("database space exceeded");
  expect(exhaust((i, bytes) => write(`pods/default/replica-${i}`, owned, bytes))).toBeGreaterThan(100);
  expect(
    exhaust((i, bytes) => write(`pods/default/old-${i}`, {}, bytes), [FULL_STORE_GROWTH_BYTES_MAX]),
  ).toBeGreaterThan(100);
  for (const key of [
    "endpointslices/default/kubernetes-10-0-0-1-31000",
    "leases/kube-node-lease/host-1",
    "clusterrolebindings/tepui:kubeconfigs",
    "validatingadmissionpolicies/tepui-claims",
  ])
    write(key, {}, 2 * FULL_STORE_GROWTH_BYTES_MAX);
  expect(exhaust((i, bytes) => write(`minions/${i}`, {}, bytes))).toBeGreaterThan(100);
  write("pods/default/old-199", deleting);
});

test("the history is compacted when it exceeds its size", async () => {
  const database = await setUp().open();
  const value = Buffer.alloc(MEBIBYTE);
  for (let i = 0; i < 2 * (HISTORY_BYTES_MAX / MEBIBYTE); i++) {
    put(database, "compact_rev_key", value);
    await database.commit();
  }
  expect(database.committed - database.keyspace.compacted).toBe(HISTORY_BYTES_MAX / MEBIBYTE - 2);
});

test("events are not queued for a slow reader, which is canceled when its position is compacted", async () => {
  const client = await setUp().start();
  const watch = await client.watch("compact_rev_key");
  watch.stream.pause();
  let revision = 0;
  for (let i = 0; i < 40; i++) revision = await client.put("compact_rev_key", Buffer.alloc(64 * 1024));
  await client.call("KV/Compact", { revision });
  watch.stream.resume();
  await watch.until(() => watch.responses.some(({ compactRevision }) => compactRevision === revision));
  const versions = watch.events().map(({ kv }) => kv.version);
  expect(versions).toEqual(versions.map((_, index) => index + 1));
});

test("a watch reports progress on request and periodically, and can be canceled", async () => {
  const { start, clock } = setUp();
  const client = await start();
  const watch = await client.watch("/a", { progressNotify: true });
  const header = { revision: await client.put("/b", "") };
  watch.stream.write({ progress: {} });
  await watch.until(() => watch.responses.length === 2);
  clock.advance(WATCH_PROGRESS_INTERVAL_MS);
  watch.stream.write({ cancel: { watchId: 0 } });
  await watch.until(() => watch.responses.length === 4);
  expect(watch.responses.slice(1)).toMatchObject([
    { watchId: -1, header, events: [] },
    { watchId: 0, header, events: [], canceled: false },
    { watchId: 0, canceled: true },
  ]);
});

test("unsupported requests are refused by name", async () => {
  const client = await setUp().start();
  const range = keyRange("/");
  const txn = (request: object) => client.call("KV/Txn", request);
  await expect(client.call("KV/Put", {})).rejects.toThrow("does not support /etcdserverpb.KV/Put");
  await expect(client.range("/", { sortOrder: 2 })).rejects.toThrow("sort_order in Range");
  await expect(client.delete("/")).rejects.toThrow("range_end in DeleteRange");
  await expect(client.grant(1, 1)).rejects.toThrow("id in LeaseGrant");
  await expect(txn({ success: [{ range }, { range }] })).rejects.toThrow("several operations");
  await expect(txn({ compare: [{ key: range.key, result: 1 }] })).rejects.toThrow("other than equality");
  await client.put("k".repeat(ETCD_KEY_BYTES_MAX), "");
  await expect(client.put("k".repeat(ETCD_KEY_BYTES_MAX + 1), "")).rejects.toThrow("ETCD_KEY_BYTES_MAX");
  const watch = await client.watch("/");
  watch.stream.write({ create: { ...range, filters: [1] } });
  expect((await watch.failure).message).toContain("filters in Watch");
});

test("a stored object does not retain the buffer in which it arrived", async () => {
  const database = await setUp().open();
  const received = Buffer.alloc(65_536, "/key=value");
  database.put({ key: received.subarray(0, 4), value: received.subarray(5, 10), lease: 0 });
  const { key, value } = database.keyspace.get("/key") ?? {};
  expect([String(key), String(value)]).toEqual(["/key", "value"]);
  expect([key?.buffer.byteLength, value?.buffer.byteLength]).toEqual([9, 9]);
});
