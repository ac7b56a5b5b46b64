// What the etcd adapter serves after a restore, on an in-memory store.
import { setImmediate as yieldToTasks } from "node:timers/promises";
import { expect, onTestFinished, test, vi } from "vitest";
import type { Manifest } from "../../../../../src/frameworks/kubernetes/client/types.ts";
import { Database } from "../../../../../src/frameworks/kubernetes/etcd/database.ts";
import { Records } from "../../../../../src/frameworks/kubernetes/etcd/records.ts";
import type { Cache } from "../../../../../src/frameworks/kubernetes/restore/api-cache.ts";
import {
  API_CACHE_WAIT_MS,
  SOURCE_RETRY_MS,
} from "../../../../../src/frameworks/kubernetes/restore/limits.ts";
import { ORPHAN_LABEL } from "../../../../../src/frameworks/kubernetes/restore/merge.ts";
import { encodeObject, keyOf } from "../../../../../src/frameworks/kubernetes/restore/objects.ts";
import { startEtcd } from "../../../../../src/frameworks/kubernetes/restore/start-etcd.ts";
import { steadyClock } from "../../../../../src/frameworks/runtime/steady-time.ts";
import { silentLogger } from "../../../../../src/kernel/ports.ts";
import { connectTo } from "../../../../support/etcd-client.ts";
import { MemoryStore } from "../../../../support/memory-store.ts";
import { ManualClock } from "../../../api/support/manual-clock.ts";

const HASH = "pod-template-hash";
const DEFAULT = { apiVersion: "v1", kind: "Namespace", metadata: { name: "default", uid: "default" } };

/** Its UID is its name. */
function object(kind: string, name: string, metadata: object = {}, spec: object = {}): Manifest {
  return { apiVersion: "v1", kind, metadata: { name, namespace: "default", uid: name, ...metadata }, spec };
}

const ownedBy = (name: string, kind = "ReplicaSet") => ({ ownerReferences: [{ kind, name, uid: name }] });
const replicaSet = (name: string, replicas: number) =>
  object("ReplicaSet", name, ownedBy(name.split("-")[0] ?? "", "Deployment"), { replicas });

/** @param name DEPLOYMENT-HASH-SUFFIX */
function pod(name: string, nodeName = "a", metadata: object = {}): Manifest {
  const [deployment, hash] = name.split("-");
  const owner = `${deployment}-${hash}`;
  return object(
    "Pod",
    name,
    { generateName: `${owner}-`, labels: { [HASH]: hash }, ...ownedBy(owner), ...metadata },
    { nodeName },
  );
}

const BACKUP = [DEFAULT, object("Deployment", "web"), replicaSet("web-1", 1), pod("web-1-x")];

interface Sources {
  /** By API server. Null if it does not respond. */
  readonly caches?: Readonly<Record<string, Cache | null>>;
  /** By node. Null if it does not respond. */
  readonly nodes?: Readonly<Record<string, readonly Manifest[] | null>>;
}

async function restored(backup: readonly Manifest[]) {
  const [store, clock] = [new MemoryStore(), new ManualClock()];
  let term = 0;
  const onFailure = vi.fn();
  const options = () => ({ store, clock: steadyClock(clock), leaseVersion: ++term, onFailure });
  const database = await Database.open({ ...options(), onCommit() {} });
  for (const each of backup)
    database.put({ key: Buffer.from(keyOf(each)), value: encodeObject(each), lease: 0 });
  await database.commit();
  store.restoreFrom(await store.list());
  const memberOf = (name: string) => ({ executorId: name, agentId: name, hostname: name, apiServer: name });

  async function start({ caches = {}, nodes = {} }: Sources) {
    const etcd = await startEtcd({
      ...options(),
      logger: silentLogger,
      restore: { counterBase: 1 },
      members: () => ({
        replicas: Object.keys(caches).map(memberOf),
        nodes: Object.keys(nodes).map(memberOf),
      }),
      readCache: async (server) => caches[server] ?? Promise.reject(new Error("connection refused")),
      send(action) {
        const pods = action.kind === "message" ? nodes[action.executorId] : null;
        if (action.kind !== "message" || !pods) return;
        for (const pod of pods.length === 0 ? [undefined] : pods)
          etcd.onMessage?.(action, Buffer.from(JSON.stringify({ kind: "pod", count: pods.length, pod })));
      },
    });
    onTestFinished(() => etcd.stop());
    return etcd;
  }

  async function wait(): Promise<void> {
    for (let ms = 0; ms <= API_CACHE_WAIT_MS + SOURCE_RETRY_MS; ms += SOURCE_RETRY_MS) {
      await yieldToTasks();
      clock.advance(SOURCE_RETRY_MS);
    }
  }

  /** Runs a term, and returns the stored objects by name. */
  async function adopt(sources: Sources): Promise<Record<string, Manifest>> {
    const etcd = await start(sources);
    etcd.onSubscribed?.();
    await wait();
    etcd.stop();
    const objects = new Records()
      .load((await store.list()).entries)
      .kvs.map(({ value }) => JSON.parse(String(value)));
    return Object.fromEntries(objects.map((each) => [each.metadata.name, each]));
  }
  return { store, onFailure, start, wait, adopt };
}

const cached = (...objects: Manifest[]): Sources => ({ caches: { a: { revision: 9, objects } } });
const byName = (...objects: Manifest[]) =>
  Object.fromEntries(objects.map((each) => [each.metadata.name, each]));
const ROLLED_OUT = [
  DEFAULT,
  object("Deployment", "web", {}, { restarted: true }),
  replicaSet("web-2", 1),
  pod("web-2-y"),
];

test("the adapter serves nothing before the adoption, and the adopted pods afterwards", async () => {
  const { start, wait } = await restored(BACKUP);
  const etcd = await start(cached(...ROLLED_OUT));
  await expect((await connectTo(etcd)).range("/registry/pods/")).rejects.toThrow("UNAVAILABLE");
  etcd.onSubscribed?.();
  await wait();
  const { kvs } = await (await connectTo(etcd)).range("/registry/pods/");
  expect(kvs.map(({ key }) => String(key))).toEqual(["/registry/pods/default/web-2-y"]);
});

test("workloads stay as the newest API server has them, and deleted ones return without their pods", async () => {
  const deleted = [object("Deployment", "old"), replicaSet("old-1", 1)];
  const { adopt } = await restored([...BACKUP, ...deleted, pod("old-1-x")]);
  const objects = [...ROLLED_OUT, object("Pod", "bare")];
  const caches = { lost: null, stale: { revision: 5, objects: BACKUP }, current: { revision: 9, objects } };
  expect(await adopt({ caches })).toEqual(byName(...objects, ...deleted));
});

test("other objects return to the backup's version, unless they are new or bind a pod to its data", async () => {
  const kept = [object("ConfigMap", "changed"), object("Deployment", "deleting")];
  const { adopt } = await restored([
    ...kept,
    object("Secret", "again"),
    object("PersistentVolumeClaim", "claim"),
  ]);
  const taken = [
    object("ConfigMap", "new"),
    object("Secret", "again", { uid: "other" }),
    object("PersistentVolumeClaim", "claim", {}, { volumeName: "data" }),
  ];
  const ignored = [
    object("ConfigMap", "changed", {}, { new: true }),
    object("Deployment", "deleting", { deletionTimestamp: "now" }),
  ];
  expect(await adopt(cached(...taken, ...ignored))).toEqual(byName(...kept, ...taken));
});

test("the EndpointSlices of Services stay as their controller wrote them last", async () => {
  const slice = (name: string, generation: number) =>
    object("EndpointSlice", name, { generation, ...ownedBy(name.split("-")[0] ?? "", "Service") });
  const kept = [object("Service", "web"), object("EndpointSlice", "manual")];
  const { adopt } = await restored([...kept, slice("web-a", 1), slice("web-b", 1)]);
  const current = [slice("web-a", 4), slice("later-a", 2)];
  const manual = object("EndpointSlice", "manual", { generation: 2 });
  expect(await adopt(cached(...current, manual))).toEqual(byName(...kept, ...current));
});

test("an object whose custom owner the backup lacks is labeled and not left to the garbage collector", async () => {
  const { adopt } = await restored([object("Database", "known")]);
  const owned = object("Pod", "owned", ownedBy("known", "Database"));
  const stored = await adopt(cached(owned, object("StatefulSet", "db", ownedBy("lost", "Database"))));
  expect(stored.owned).toEqual(owned);
  expect(stored.db?.metadata).toMatchObject({ ownerReferences: [], labels: { [ORPHAN_LABEL]: "true" } });
  expect(stored["db.orphan"]).toMatchObject({
    kind: "Event",
    reason: "Orphaned",
    involvedObject: { uid: "db" },
  });
});

test("the adoption is repeated after a failed write, and not after it has succeeded", async () => {
  const { store, onFailure, adopt } = await restored(BACKUP);
  const change = store.change.bind(store);
  const failing = vi
    .spyOn(store, "change")
    .mockImplementation((request) =>
      "adopted" in (request.put ?? {}) ? Promise.reject(new Error("no leader")) : change(request),
    );
  await adopt(cached(...ROLLED_OUT));
  expect(onFailure).toHaveBeenCalledOnce();
  failing.mockRestore();
  const expected = [...ROLLED_OUT, object("Pod", "bare")];
  expect(await adopt(cached(...expected))).toEqual(byName(...expected));
  expect(await adopt(cached(...BACKUP))).toEqual(byName(...expected));
});

test.each(["a", "gone"])(
  "without an API server, a pod takes the place of its predecessor on node %s",
  async (node) => {
    const { adopt } = await restored([...BACKUP.slice(0, -1), pod("web-1-x", node)]);
    const stored = await adopt({ caches: { lost: null }, nodes: { a: [], b: [pod("web-2-y", "b")] } });
    const successor = pod("web-2-y", "b", { ...ownedBy("web-1"), labels: { [HASH]: "1" } });
    expect(stored).toEqual(byName(...BACKUP.slice(0, -1), successor));
  },
);

test("without an API server, surplus pods and pods without an owner become orphans", async () => {
  const { adopt } = await restored(BACKUP);
  const pods = [pod("web-1-x"), pod("web-1-y"), pod("api-1-x", "a", { namespace: "later" })];
  const stored = await adopt({ nodes: { a: pods } });
  expect(stored["web-1-x"]).toEqual(pod("web-1-x"));
  const orphan = (labels: object) => ({ ownerReferences: [], labels: { ...labels, [ORPHAN_LABEL]: "true" } });
  expect(stored["web-1-y"]).toEqual(pod("web-1-y", "a", orphan({})));
  expect(stored["api-1-x"]).toEqual(pod("api-1-x", "a", { namespace: "later", ...orphan({ [HASH]: "1" }) }));
  expect(stored.later?.kind).toBe("Namespace");
});

test("a node that does not respond keeps the backup's pods, and no node reports another's", async () => {
  const { adopt } = await restored(BACKUP);
  expect(await adopt({ nodes: { a: null, b: [pod("web-2-y", "a")] } })).toEqual(byName(...BACKUP));
});
