// The secrets move from the services' store into the kernel's, and clients keep their address.

import { inspect } from "node:util";
import { expect, test } from "vitest";
import { createPrincipal } from "../../../src/access/principal.ts";
import { DEFAULT_WORKLOAD_POLICY } from "../../../src/access/workload-policy.ts";
import { encryptedValues } from "../../../src/api/store-keys/encrypted-values.ts";
import { authorizeSecrets } from "../../../src/api/task-secrets/authorization.ts";
import { withResolvedSecrets } from "../../../src/api/task-secrets/resolve.ts";
import type { RunTask } from "../../../src/contract/agent-protocol.ts";
import { Store } from "../../../src/frameworks/sdk/index.ts";
import { createSecretBox } from "../../../src/host/auth/store-key.ts";
import { asId } from "../../../src/kernel/ids.ts";
import type { ChangeStore } from "../../../src/state/commands.ts";
import { FORMAT_VERSION } from "../../../src/state/format.ts";
import { listRemains } from "../../../src/state/namespaces/remains.ts";
import { SECRET_STORE } from "../../../src/state/secrets/store.ts";
import { findStore, type StoreName } from "../../../src/state/stores.ts";
import { Cluster, frameworkSpec } from "../state/support/cluster.ts";
import { createNamespace } from "../state/support/namespaces.ts";
import { backUp } from "../state/support/restore.ts";
import { sendRequest } from "./support/client.ts";
import { startApi } from "./support/fixture.ts";

const KEY = "one key of at least 32 characters";
const BOX = createSecretBox([KEY]);
const SERVICES = { owner: "services", name: "marathon" };
const LEASE = { key: "lease", value: "{}" };
const NAMES = ["shop/token", "/shop/slashed", "outside"];

/** The entry as earlier releases stored it. */
function sealed(name: string, value = `value of ${name}`) {
  const declares = { chargedTo: ["shop"] };
  return {
    key: `secret/${name}`,
    value: BOX.seal(value, `marathon/secret/${name}`),
    secret: true,
    declares,
  } as const;
}

function change(parts: Partial<ChangeStore>): ChangeStore {
  return { kind: "change-store", store: SERVICES, expect: [], put: [], deleted: [], adopts: true, ...parts };
}

function olderCluster(store: StoreName = SERVICES): Cluster {
  const cluster = Cluster.inOldFormat(11);
  cluster.do(createNamespace("shop"));
  cluster.apply([
    { kind: "StoreChanged", store, put: [LEASE, ...NAMES.map((name) => sealed(name))], deleted: [] },
  ]);
  return cluster;
}

function upgraded(cluster: Cluster): Cluster {
  cluster.do({ kind: "raise-format", format: FORMAT_VERSION });
  return cluster;
}

/** Returns what the agent gets for the reference: the value or the error. */
function resolve({ state }: Cluster, name: string, principal = "services", box = BOX): string | undefined {
  const variables = [{ name: "A", secret: { reference: { name } } }];
  const launch = { kind: "run", task: { command: { environment: { variables } } } } as unknown as RunTask;
  const source = { frameworkId: asId<never>("f"), framework: frameworkSpec({ principal }), state, box };
  const { task, secretError } = withResolvedSecrets(launch, source) as RunTask;
  return secretError ?? task.command?.environment?.variables?.[0]?.secret?.value?.data.toString();
}

function expectAll(cluster: Cluster, box = BOX): void {
  for (const name of NAMES) {
    expect(resolve(cluster, `marathon/secret/${name}`, "services", box)).toBe(`value of ${name}`);
    expect(resolve(cluster, `secret:${name}`, "shop:ci", box)).toBe(`value of ${name}`);
  }
}

const entriesOf = ({ state }: Cluster, name: StoreName) => [
  ...(findStore(state.stores, name)?.entries.values() ?? []),
];

test("the upgrade moves every secret with its version, and leaves another principal's store alone", () => {
  const cluster = olderCluster();
  const other = { owner: "etl", name: "marathon" };
  cluster.apply([
    { kind: "StoreChanged", store: other, put: [sealed("shop/token", "etl's own")], deleted: [] },
  ]);
  const [lease, ...secrets] = entriesOf(cluster, SERVICES);
  upgraded(cluster);
  expect([entriesOf(cluster, SERVICES), entriesOf(cluster, SECRET_STORE)]).toEqual([[lease], secrets]);
  expectAll(cluster);
  cluster.do(change({ store: other, put: [sealed("shop/token", "etl's next")] }));
  expect(resolve(cluster, "marathon/secret/shop/token", "etl")).toBe("etl's next");
  expect(resolve(cluster, "marathon/secret/outside", "etl")).toContain("does not exist");
  expect(resolve(cluster, "//secret/outside", "(cluster)/secrets")).toContain("does not exist");
  expectAll(cluster);
  expect(listRemains(cluster.state, "shop")?.remains).toEqual(
    ["shop/token", "shop/slashed"]
      .map((name) => ({ kind: "secrets", name }))
      .concat([{ kind: "store entries", name: "etl/marathon/secret/shop/token", id: "etl" } as never]),
  );
});

test("a restore has all secrets, from a backup before the move and from one after it", () => {
  const cluster = olderCluster();
  const restoreOlder = backUp(cluster);
  const restoreNewer = backUp(upgraded(cluster));
  for (const restored of [upgraded(restoreOlder()), restoreNewer()]) {
    expectAll(restored);
    const versions = entriesOf(restored, SECRET_STORE).map(({ version }) => version);
    expect(versions).toEqual(NAMES.map(() => restored.state.restore?.revision));
  }
});

test("secrets outlast the services' store, the start of authentication and a rotation of the key", () => {
  const cluster = upgraded(olderCluster({ ...SERVICES, owner: "" }));
  cluster.do(change({ put: [LEASE] }));
  expectAll(cluster);
  cluster.do({ kind: "remove-store", store: SERVICES });
  const next = "another key of at least 32 characters";
  for (const value of [...encryptedValues(cluster.state)])
    cluster.do({ kind: "reencrypt-secret", secret: value.reencrypt(createSecretBox([next, KEY])) as never });
  expectAll(cluster, createSecretBox([next]));
});

test("a secret that is written with other keys, or before the first lease, also reaches the kernel", () => {
  const cluster = upgraded(new Cluster());
  cluster.do(change({ put: [sealed("first")] }));
  cluster.do(change({ put: [LEASE, sealed("second")] }));
  expect(entriesOf(cluster, SECRET_STORE).map(({ key }) => key)).toEqual(["secret/first", "secret/second"]);
  const mixed = cluster.try(change({ deleted: ["lease", "secret/first"] }));
  expect(mixed.decision).toMatchObject({ rejection: { code: "operation-invalid" } });
});

test("secrets and definitions share a namespace's limit", () => {
  const cluster = upgraded(new Cluster());
  cluster.do(createNamespace("shop", { policy: { ...DEFAULT_WORKLOAD_POLICY, max: { store: 1 } } }));
  const large = { value: "x".repeat(600_000), declares: { chargedTo: ["shop"] } };
  cluster.do(change({ put: [{ ...large, key: "config/a" }] }));
  cluster.do(change({ put: [{ ...large, key: "secret/shop/a" }] }));
  for (const key of ["config/b", "secret/shop/b"])
    expect(cluster.try(change({ put: [{ ...large, key }] })).decision).toMatchObject({
      rejection: { code: "store-full" },
    });
});

test("a framework that only claims a principal gets no secret", () => {
  const { state } = upgraded(olderCluster());
  const denial = (name: string, principal: string) =>
    authorizeSecrets(
      [{ reference: { name } }],
      { principal: null, framework: frameworkSpec({ principal }), state },
      () => null,
    );
  expect(denial("marathon/secret/outside", "services")).toContain("authenticates as 'services'");
  expect(denial("secret:outside", "anyone")).toContain("Only an authenticated framework");
});

test("a services process sets, lists, watches and deletes secrets with the requests of earlier releases", async () => {
  const { port, master } = await startApi({}, undefined, { secrets: BOX });
  const store = new Store({ masters: `127.0.0.1:${port}`, name: "marathon", clientVersion: "0.16.0" });
  const namesake = new Store({ masters: `127.0.0.1:${port}`, name: "secrets" });
  await namesake.change({ put: { "secret/a": "unrelated" } });
  await store.change({ put: { lease: "{}" }, useReserve: true });
  const watch = store.watch("secret/");
  expect((await watch.next()).value).toMatchObject({ kind: "listing", entries: [] });
  await store.change({ put: { "secret/a": { value: "sesame", secret: true } }, expect: { "secret/a": 0 } });
  const entry = { key: "secret/a", value: "sesame" };
  expect((await watch.next()).value).toMatchObject({ put: [entry] });
  expect([await store.get("secret/a"), ...(await store.list("secret/")).entries]).toMatchObject([
    entry,
    entry,
  ]);
  expect([...(findStore(master.state().stores, SECRET_STORE)?.entries.keys() ?? [])]).toEqual(["secret/a"]);
  expect((await store.list()).entries.map(({ key }) => key)).toEqual(["lease"]);
  const direct = await sendRequest(port, {
    method: "DELETE",
    path: "/tepui/v1/stores/secrets%2F?owner=(cluster)",
  });
  expect(direct.status).toBe(400);
  await store.change({ delete: ["secret/a"] });
  expect((await watch.next()).value).toMatchObject({ deleted: ["secret/a"] });
  await watch.return();
});

test("a watch of the secrets that starts before the first lease gets their changes", async () => {
  const { port } = await startApi({}, undefined, { secrets: BOX });
  const store = new Store({ masters: `127.0.0.1:${port}`, name: "marathon", clientVersion: "0.16.0" });
  const watch = store.watch("secret/");
  await watch.next();
  await store.change({ put: { lease: "{}" }, useReserve: true });
  await store.change({ put: { "secret/a": { value: "sesame", secret: true } } });
  expect((await watch.next()).value).toMatchObject({ put: [{ key: "secret/a" }] });
  await watch.return();
});

/** Sets the secret `shop/token`. @returns its pin */
function setToken(cluster: Cluster, value: string): string {
  cluster.do(change({ put: [sealed("shop/token", value)] }));
  return `shop/token@${cluster.state.eventCount}`;
}

function pin(key: string, secrets: readonly string[], store = SERVICES): ChangeStore {
  return change({ store, put: [{ key, value: "{}", declares: { secrets } }] });
}

function withLease(): Cluster {
  const cluster = upgraded(new Cluster());
  cluster.do(change({ put: [LEASE] }));
  cluster.do(createNamespace("shop", { policy: { ...DEFAULT_WORKLOAD_POLICY, max: { store: 1 } } }));
  return cluster;
}

const valueAt = (cluster: Cluster, pinned: string, box = BOX) =>
  resolve(cluster, `secret-version:${pinned}`, "shop:ci", box);
const keysOf = (cluster: Cluster) => entriesOf(cluster, SECRET_STORE).map(({ key }) => key);

test("a replaced value stays exactly while an entry of any store pins it", () => {
  const cluster = withLease();
  const other = { owner: "etl", name: "etl" };
  const first = setToken(cluster, "first");
  cluster.do(pin("a", [first]));
  cluster.do(pin("b", [first], other));
  setToken(cluster, "unpinned");
  const third = setToken(cluster, "third");
  expect(keysOf(cluster)).toEqual(["secret/shop/token", `secret-version/${first}`]);
  expect([first, third].map((each) => valueAt(cluster, each))).toEqual(["first", "third"]);
  expect(resolve(cluster, `marathon/secret-version/${first}`)).toBe("first");
  expect(resolve(cluster, `marathon/secret-version/${first}`, "etl")).toContain("does not exist");
  cluster.do(pin("a", [third]));
  expect(valueAt(cluster, first)).toBe("first");
  cluster.do({ kind: "remove-store", store: other });
  expect(keysOf(cluster)).toEqual(["secret/shop/token"]);
});

test("pins outlast a restore and a rotation of the key, and no version is reused", () => {
  const cluster = withLease();
  const pins = ["first", "second"].map((value) => {
    const pinned = setToken(cluster, value);
    cluster.do(pin(value, [pinned]));
    return pinned;
  });
  const restore = backUp(cluster);
  const lost = setToken(cluster, "lost");
  const restored = restore();
  pins.push(setToken(restored, "third"));
  expect(pins).not.toContain(lost);
  const next = "another key of at least 32 characters";
  for (const value of [...encryptedValues(restored.state)])
    restored.do({ kind: "reencrypt-secret", secret: value.reencrypt(createSecretBox([next, KEY])) as never });
  expect(pins.map((each) => valueAt(restored, each, createSecretBox([next])))).toEqual([
    "first",
    "second",
    "third",
  ]);
});

test.each([(pinned: string) => `secret-version/${pinned}`, () => "secret/shop/token"])(
  "a deletion leaves no ciphertext of a pinned value in the state, and its pin gets the current value (%#)",
  (keyOf) => {
    const cluster = withLease();
    const leaked = setToken(cluster, "leaked");
    const [{ value: ciphertext = "" } = {}] = entriesOf(cluster, SECRET_STORE);
    cluster.do(pin("a", [leaked]));
    setToken(cluster, "second");
    cluster.do(change({ deleted: [keyOf(leaked)] }));
    expect(inspect(cluster.state, { depth: null })).not.toContain(ciphertext);
    setToken(cluster, "third");
    expect(valueAt(cluster, leaked)).toBe("third");
    const forged = change({ put: [{ key: `secret-version/${leaked}`, value: "forged" }] });
    expect(cluster.try(forged).decision).toMatchObject({ rejection: { code: "operation-invalid" } });
  },
);

test("pinned values count toward their namespace's limit", () => {
  const cluster = withLease();
  const large = (letter: string) => letter.repeat(450_000);
  cluster.do(pin("a", [setToken(cluster, large("a"))]));
  cluster.do(pin("b", [setToken(cluster, large("b"))]));
  const third = change({ put: [sealed("shop/token", large("c"))] });
  expect(cluster.try(third).decision).toMatchObject({ rejection: { code: "store-full" } });
  cluster.do(change({ deleted: ["b"] }));
  cluster.do(third);
});

test("an old version needs the right to the secret, and a pin needs a finalized upgrade", () => {
  const asked: unknown[] = [];
  const client = {
    principal: createPrincipal("etl", "operator"),
    framework: frameworkSpec({ principal: "etl" }),
  };
  authorizeSecrets(
    [{ reference: { name: "secret-version:shop/a@b@7" } }],
    { ...client, state: withLease().state },
    (all) => {
      asked.push(all.at(-1));
      return null;
    },
  );
  expect(asked).toEqual([{ permission: "change_services", object: { path: "/shop/a@b" } }]);
  expect(Cluster.inOldFormat(16).try(pin("a", ["shop/token@1"])).decision).toMatchObject({
    kind: "rejected",
  });
});
