// Sends the same generated operations to the etcd adapter, on three real masters, and to a real etcd, and compares all
// responses and watch events, through a change of the masters' leader and a restart of the adapter.
// Guards: data and access.

import { type ChildProcess, spawn } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { mkdtemp, readdir, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { type EtcdAdapter, startEtcdAdapter } from "../../src/frameworks/kubernetes/etcd/adapter.ts";
import { ETCD_REQUEST_BYTES_MAX } from "../../src/frameworks/kubernetes/etcd/limits.ts";
import { steadyClock } from "../../src/frameworks/runtime/steady-time.ts";
import { LeaseLost } from "../../src/frameworks/runtime/store-writer.ts";
import { Store } from "../../src/frameworks/sdk/index.ts";
import { nodeClock } from "../../src/host/node/clock.ts";
import { eventually, freePorts, startTestCluster, type TestCluster } from "../support/cluster.ts";
import { connectTo, EtcdClient, ifUnchanged, keyRange, type Watch } from "../support/etcd-client.ts";
import { fc, SEED } from "../support/seeded.ts";

const OPERATIONS_PER_ROUND = 120;
const ROUNDS_PER_PHASE = 2;
/** Together they are in every watched range. */
const SENTINELS = ["/registry/pods/a", "/registry/secrets/a"];
const WATCHED = [...SENTINELS, "/registry/", "/registry/pods/", "/registry/secrets/"];
const KEYS = ["pods", "secrets"].flatMap((kind) =>
  ["a", "a/b", "a0", "b", "é"].map((name) => `/registry/${kind}/${name}`),
);

const key = fc.constantFrom(...KEYS);
/** How many revisions before the current one. */
const age = fc.integer({ min: -1, max: 60 });
const value = fc.tuple(fc.uint8Array({ maxLength: 20 }), fc.constantFrom(1, 1, 300));
const write = { key, isStale: fc.constantFrom(false, false, true), getsOnFailure: fc.boolean() };
const operation = fc.oneof(
  { weight: 8, arbitrary: fc.record({ kind: fc.constant("put"), ...write, value, hasLease: fc.boolean() }) },
  { weight: 3, arbitrary: fc.record({ kind: fc.constant("delete"), ...write }) },
  { weight: 1, arbitrary: fc.record({ kind: fc.constant("compare-version"), version: fc.nat(3) }) },
  { weight: 1, arbitrary: fc.record({ kind: fc.constant("watch"), key: fc.constantFrom(...WATCHED), age }) },
  {
    weight: 6,
    arbitrary: fc.record({
      kind: fc.constant("range"),
      key: fc.constantFrom(...KEYS, ...WATCHED),
      age: fc.option(age, { freq: 2 }),
      end: fc.constantFrom(null, null, "/registry/secrets/b", "\0"),
      options: fc.record({
        limit: fc.nat(4),
        keysOnly: fc.boolean(),
        countOnly: fc.constantFrom(false, false, true),
      }),
    }),
  },
);
type Operation = typeof operation extends fc.Arbitrary<infer Value> ? Value : never;

/** One of the two servers. The test uses etcd's revisions; the adapter's skip ahead at a restart. */
interface Side {
  client: EtcdClient;
  gap: { readonly from: number; readonly size: number };
  watches: { readonly key: string; readonly watch: Watch }[];
}

let directory: string;
let cluster: TestCluster;
let etcdProcess: ChildProcess;
let etcd: Side;
let ours: Side;
let lease: number;
let compacted = 1;
let rounds = 0;
const adapters: EtcdAdapter[] = [];
const failures: unknown[] = [];

beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), "tepui-storage-"));
  const storeKey = join(directory, "store.key");
  await writeFile(storeKey, randomBytes(32).toString("base64"), { mode: 0o600 });
  cluster = await startTestCluster({ agents: 0, masterFlags: ["--store-key", storeKey] });
  await cluster.ready();
  etcd = sideOf(await startEtcd());
  ours = sideOf(await startAdapter());
  lease = await etcd.client.grant(3_600, await ours.client.grant(3_600));
});

afterAll(async () => {
  for (const adapter of adapters) adapter.stop();
  etcdProcess.kill("SIGKILL");
  await Promise.all([once(etcdProcess, "exit"), cluster.destroy()]);
  await rm(directory, { recursive: true, force: true });
});

test("the adapter responds like etcd", runRounds);

test("it does so through a change of the masters' leader, and keeps its watches", async () => {
  const leader = await cluster.leader();
  await Promise.all([runRounds(), leader.stop("SIGKILL")]);
  expect((await cluster.leader()).name).not.toBe(leader.name);
  expect(failures).toEqual([]);
});

test("a new adapter has every object, and the old one stops", async () => {
  const largest = randomBytes(ETCD_REQUEST_BYTES_MAX - 1_000);
  for (const large of ["/large", "/registry/secrets/large"])
    await both(({ client }) => client.put(large, largest));
  await settle();
  const old = ours.client;
  ours.client = await startAdapter();
  await expect(old.range("/registry/")).rejects.toThrow("UNAVAILABLE");
  expect(failures).toEqual([new LeaseLost()]);

  const [from, next] = [await revisionOf(etcd), await revisionOf(ours)];
  expect(next).toBeGreaterThan(from);
  // The adapter starts with a compacted history and a revision that changes no key. This gives etcd the same.
  await etcd.client.call("KV/Txn", { success: [{ put: { key: Buffer.from("\0") } }] });
  await etcd.client.delete("\0");
  compacted = from + 2;
  await etcd.client.call("KV/Compact", { revision: compacted });
  ours.gap = { from: compacted, size: next - compacted };
  for (const side of [etcd, ours]) side.watches = [];
  for (const large of ["/large", "/registry/secrets/large"]) {
    expect((await ours.client.get(large))?.value.equals(largest)).toBe(true);
    await both(({ client }) => client.delete(large));
  }
  await runRounds();
});

test("a key is deleted when its lease expires", async () => {
  const id = await etcd.client.grant(2, await ours.client.grant(2));
  await both(async ({ client }) => {
    const watch = await client.watch("/event");
    await client.put("/event", "x", id);
    await watch.until(() => watch.events().length === 2);
    return watch.events();
  });
  await both(({ client }) => client.put("/event", "x", id));
});

test("the masters' files contain a pod's value, but not a Secret's", async () => {
  const [pod, secret] = [randomBytes(30), randomBytes(30)];
  await ours.client.put("/registry/secrets/x", secret);
  await ours.client.put("/registry/pods/x", pod);
  const entries = await readdir(cluster.dataDirectory, { recursive: true, withFileTypes: true });
  const files = entries
    .filter((each) => each.isFile())
    .map((each) => readFile(join(each.parentPath, each.name)));
  const contents = await Promise.all(files);
  const isStored = (bytes: Buffer) => contents.some((each) => each.includes(bytes.toString("base64")));
  expect([isStored(pod), isStored(secret)]).toEqual([true, false]);
});

async function runRounds(): Promise<void> {
  for (let round = 0; round < ROUNDS_PER_PHASE; round++) {
    await both((side) => watch(side, "/registry/", 0));
    for (const each of await fc.sample(operation, { seed: SEED + rounds++, numRuns: OPERATIONS_PER_ROUND }))
      await run(each);
    await settle();
    const current = await revisionOf(etcd);
    for (const revision of [current + 1, current - 20, current - 25])
      await both((side) => side.client.call("KV/Compact", { revision: toSide(side, revision) }));
    compacted = current - 20;
  }
}

async function run(step: Operation): Promise<void> {
  const current = await revisionOf(etcd);
  if (step.kind === "watch") {
    // For the compacted revision itself, etcd 3.4 omits deletions and previous values.
    const start = Math.max(0, current - step.age);
    if (start !== compacted) await both((side) => watch(side, step.key, start));
  } else if (step.kind === "range") {
    const revision = step.age === null ? 0 : Math.max(0, current - step.age);
    const options = { ...step.options, ...(step.end === null ? {} : { rangeEnd: Buffer.from(step.end) }) };
    await both((side) => side.client.range(step.key, { ...options, revision: toSide(side, revision) }), step);
  } else if (step.kind === "compare-version") {
    const range = keyRange("version");
    const success = [{ put: { key: range.key, value: Buffer.from(String(current)) } }];
    const txn = { compare: [{ key: range.key, version: step.version }], success, failure: [{ range }] };
    await both(({ client }) => client.call("KV/Txn", txn), step);
  } else await runWrite(step);
}

async function runWrite(step: Extract<Operation, { kind: "put" | "delete" }>): Promise<void> {
  const range = keyRange(step.key);
  const expected = step.isStale ? 0 : ((await etcd.client.get(step.key))?.modRevision ?? 0);
  const change =
    step.kind === "put"
      ? {
          put: {
            key: range.key,
            value: Buffer.concat(Array(step.value[1]).fill(step.value[0])),
            lease: step.hasLease ? lease : 0,
          },
        }
      : { remove: range };
  const branches = { success: [change], failure: step.getsOnFailure ? [{ range }] : [] };
  await both(
    (side) =>
      side.client.call("KV/Txn", { compare: [ifUnchanged(step.key, toSide(side, expected))], ...branches }),
    step,
  );
}

async function watch(side: Side, key: string, start: number): Promise<void> {
  side.watches.push({ key, watch: await side.client.watch(key, { startRevision: toSide(side, start) }) });
}

/** Compares the watches once they have caught up. */
async function settle(): Promise<void> {
  await both(async ({ client, watches }) => {
    const revisions: number[] = [];
    for (const sentinel of SENTINELS) revisions.push(await client.put(sentinel, "sentinel"));
    for (const { key, watch } of watches) {
      const last = revisions[SENTINELS.findLastIndex((sentinel) => sentinel.startsWith(key))];
      await watch.until(() => isCanceled(watch) || watch.events().at(-1)?.kv.modRevision === last);
    }
    return watches.map(({ watch }) => ({
      events: watch.events(),
      compactRevision: watch.responses.at(-1)?.compactRevision,
    }));
  });
}

function isCanceled({ responses }: Watch): boolean {
  return responses.some(({ canceled }) => canceled);
}

/** Expects the same result or the same error from both servers. */
async function both(action: (side: Side) => Promise<unknown>, step?: Operation): Promise<void> {
  const [actual, expected] = await Promise.all(
    [ours, etcd].map(async (side) => {
      const result = await action(side).catch((error: Error) => error.message);
      // `put` returns a bare revision.
      return normalize(side, typeof result === "number" ? { revision: result } : result);
    }),
  );
  expect(actual, JSON.stringify(step)).toEqual(expected);
}

function normalize(side: Side, value: unknown, field = ""): unknown {
  if (value instanceof Uint8Array) return Buffer.from(value).toString("base64");
  if (Array.isArray(value)) return value.map((each) => normalize(side, each));
  if (typeof value === "object" && value !== null)
    return Object.fromEntries(
      Object.entries(value).map(([name, each]) => [name, normalize(side, each, name)]),
    );
  const isShifted = typeof value === "number" && /revision$/i.test(field) && value >= side.gap.from;
  return isShifted ? value - side.gap.size : value;
}

function toSide({ gap }: Side, revision: number): number {
  return revision >= gap.from ? revision + gap.size : revision;
}

async function revisionOf({ client }: Side): Promise<number> {
  return (await client.range("none")).header.revision;
}

function sideOf(client: EtcdClient): Side {
  return { client, gap: { from: 0, size: 0 }, watches: [] };
}

async function startAdapter(): Promise<EtcdClient> {
  const adapter = await startEtcdAdapter({
    store: new Store({ masters: cluster.apis, name: "kubernetes-test.data" }),
    leaseVersion: adapters.length + 1,
    clock: steadyClock(nodeClock),
    onFailure: (error) => failures.push(error),
  });
  adapters.push(adapter);
  return await connectTo(adapter);
}

async function startEtcd(): Promise<EtcdClient> {
  const port = await freePorts();
  const [client, peer] = [`http://127.0.0.1:${port}`, `http://127.0.0.1:${port + 1}`];
  const flags = [
    ...["--data-dir", join(directory, "etcd"), "--initial-cluster", `default=${peer}`],
    ...["--listen-client-urls", client, "--advertise-client-urls", client],
    ...["--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer],
  ];
  etcdProcess = spawn("etcd", flags, { stdio: "ignore" });
  await eventually("etcd to start", async () => (await fetch(`${client}/health`)).ok);
  return new EtcdClient(`127.0.0.1:${port}`);
}
