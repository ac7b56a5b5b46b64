import { expect, test } from "vitest";
import { frameworkProblems } from "../../../../src/explain/problems/frameworks.ts";
import { declareGauges, declareObject } from "../../../../src/kernel/declarations/objects.ts";
import { asId } from "../../../../src/kernel/ids.ts";
import {
  findCollisions,
  formerPrincipalsOf,
  gainsPrefix,
  withoutReservedName,
} from "../../../../src/migrations/state/token-principals.ts";
import { kubernetesStoreUsage } from "../../../../src/state/built-in/objects.ts";
import { builtInPrincipalOf } from "../../../../src/state/built-in/principal.ts";
import { FORMAT_VERSION } from "../../../../src/state/format.ts";
import { namespaceOfVolume } from "../../../../src/state/named-volumes/namespaces.ts";
import { listRemains } from "../../../../src/state/namespaces/remains.ts";
import { usageOf } from "../../../../src/state/namespaces/used.ts";
import { namespaceOfTask } from "../../../../src/state/network/task-namespace.ts";
import { ReadFilter } from "../../../../src/state/read-filter.ts";
import { decodeSnapshot, encodeSnapshot } from "../../../../src/state/snapshot.ts";
import type { StoreValue } from "../../../../src/state/stores.ts";
import { Cluster, frameworkSpec } from "../support/cluster.ts";
import { createNamespace } from "../support/namespaces.ts";

function clusterAt(format: number): Cluster {
  const cluster = Cluster.inOldFormat(format);
  cluster.do(createNamespace("shop"));
  return cluster;
}

const upgrade = (cluster: Cluster) => cluster.do({ kind: "raise-format", format: FORMAT_VERSION });

function write(cluster: Cluster, owner: string, name: string, ...put: StoreValue[]): void {
  const entries = put.length === 0 ? [{ key: "lease", value: "{}" }] : put;
  const store = { owner, name };
  if (cluster.state.format < FORMAT_VERSION)
    cluster.apply([{ kind: "StoreChanged", store, put: entries, deleted: [] }]);
  else cluster.do({ kind: "change-store", store, expect: [], put: entries, deleted: [], adopts: true });
}

function subscribe(cluster: Cluster, name: string, principal: string) {
  const spec = frameworkSpec({ name, principal });
  const streamId = asId(`${name}-${principal}`);
  cluster.do({ kind: "subscribe", frameworkId: null, spec, suppressedRoles: [], streamId } as never);
  const { frameworks } = cluster.state;
  return () => [...frameworks.values()].findLast((each) => each.spec.principal === principal)?.spec ?? spec;
}

function token(cluster: Cluster, id: string, principal: string, tokenNamespace?: string): void {
  const scope = tokenNamespace === undefined ? {} : { claims: { tokenNamespace } };
  cluster.do({
    kind: "create-token",
    token: { id, principal, role: "member", hash: "00", ...scope },
    lifeMs: null,
  });
}

test.each([11, FORMAT_VERSION])(
  "in format %i, a store of a built-in name gives its owner nothing",
  (format) => {
    const cluster = clusterAt(format);
    write(cluster, "etl", "jobs", { key: "job/shop.report", value: "{}" });
    write(cluster, "ops", "marathon");
    write(cluster, "etl", "marathon", { key: "wanted//shop/web", value: "{}" });
    const { state } = cluster;
    expect(builtInPrincipalOf(state)).toBe("ops");
    expect(namespaceOfVolume(state, { owner: "etl", name: "shop/data" })).toBeUndefined();
    expect(namespaceOfVolume(state, { owner: "ops", name: "shop/data" })).toBe("shop");
    expect(listRemains(state, "shop")?.remains).toEqual([]);
    const viewer = new ReadFilter({ principal: { name: "val", role: "viewer" }, acls: null });
    expect([...viewer.state(state).stores.all.keys()]).toEqual(["ops/marathon"]);
  },
);

test("the upgrade records the principal whose services run, and a snapshot keeps it", () => {
  const cluster = clusterAt(11);
  write(cluster, "former", "marathon");
  write(cluster, "ops", "marathon");
  subscribe(cluster, "marathon", "ops");
  const namesake = subscribe(cluster, "jobs", "etl");
  expect(cluster.state.builtInPrincipal).toBeUndefined();
  upgrade(cluster);
  expect(namesake().isNamesake).toBe(true);
  expect(decodeSnapshot(encodeSnapshot(cluster.state))).toMatchObject({ value: { builtInPrincipal: "ops" } });
});

test("the record follows an adoption, a removal of the store, and the principal from setup", () => {
  const cluster = clusterAt(FORMAT_VERSION);
  const after = (owner: string) => {
    write(cluster, owner, "marathon");
    return cluster.state.builtInPrincipal;
  };
  expect([after(""), after("ops"), after("other")]).toEqual(["", "ops", "ops"]);
  cluster.do({ kind: "remove-store", store: { owner: "ops", name: "marathon" } });
  expect([after("other"), after("services"), after("other")]).toEqual(["other", "services", "services"]);
});

test("no other principal inherits the secrets when the services' store is removed", () => {
  const cluster = clusterAt(FORMAT_VERSION);
  write(cluster, "ops", "marathon");
  write(cluster, "ops", "marathon", { key: "secret/shop/key", value: "sesame" });
  cluster.do({ kind: "remove-store", store: { owner: "ops", name: "marathon" } });
  write(cluster, "etl", "marathon");
  expect(cluster.state.builtInPrincipal).toBe("ops");
});

test("the task ids of a namesake put its tasks in no namespace, and a second services process is a problem", () => {
  const cluster = clusterAt(FORMAT_VERSION);
  write(cluster, "services", "marathon");
  write(cluster, "etl", "marathon");
  const task = { id: asId("shop_web.instance-0123abcd-1"), role: asId("*") } as never;
  expect(namespaceOfTask(cluster.state, subscribe(cluster, "marathon", "services")(), task)).toBe("shop");
  expect(frameworkProblems(cluster.state, 0)).toEqual([]);
  expect(namespaceOfTask(cluster.state, subscribe(cluster, "marathon", "etl")(), task)).toBeUndefined();
  expect(frameworkProblems(cluster.state, 0)).toMatchObject([{ text: expect.stringContaining("etl") }]);
});

test("remains, limits and gauges come from declarations, whatever the keys and values are", () => {
  const cluster = clusterAt(FORMAT_VERSION);
  const entry = (key: string, declares: object) => ({
    key,
    value: "?",
    declares: { chargedTo: ["shop"], ...declares },
  });
  write(
    cluster,
    "services",
    "marathon",
    entry("a", declareObject("service", "/shop/web")),
    entry("b", declareObject("service-volume", "/shop/web")),
    entry("c", declareObject("service-volume", "/shop/db")),
    entry("wanted//shop/none", { objects: ["of-a-later-release:x"] }),
  );
  const gauges = declareGauges({ "store-used-mb": 3, "store-quota-mb": 8 });
  write(
    cluster,
    "services",
    "kubernetes",
    entry("d", { ...declareObject("kubernetes-cluster", "dev"), ...gauges }),
  );
  expect(listRemains(cluster.state, "shop")?.remains).toEqual([
    { kind: "services", name: "/shop/web" },
    { kind: "retained volumes", name: "/shop/db" },
    { kind: "Kubernetes clusters", name: "dev" },
  ]);
  expect(usageOf(cluster.state, "shop").kubernetes).toBe(1);
  expect(kubernetesStoreUsage(cluster.state)).toEqual([{ name: "dev", usedMb: 3, quotaMb: 8 }]);
});

test("an entry of format 11 has no gauges, so they are derived", () => {
  const cluster = clusterAt(11);
  write(cluster, "services", "marathon");
  const value = JSON.stringify({ store: { usedMb: 3, quotaMb: 8 } });
  const declares = { paths: ["/shop/dev"] };
  write(cluster, "services", "kubernetes", { key: "summary/dev", value, declares });
  expect(kubernetesStoreUsage(cluster.state)).toEqual([{ name: "dev", usedMb: 3, quotaMb: 8 }]);
});

test("only the older principals that one namespace has to itself are recorded as its own", () => {
  const cluster = clusterAt(11);
  cluster.do(createNamespace("bank"));
  write(cluster, "ops", "marathon");
  for (const [i, name] of ["deploy", "ci", "kim", "ops", "shop:ann"].entries())
    token(cluster, `t${i}`, name, "shop");
  token(cluster, "bank", "ci", "bank");
  token(cluster, "login", "kim");
  expect(["deploy", "ci", "kim", "ops"].map((name) => findCollisions(cluster.state)(name, "shop"))).toEqual([
    [],
    ["namespace:bank"],
    ["cluster-wide"],
    ["built-in"],
  ]);
  upgrade(cluster);
  cluster.do({ kind: "revoke-token", tokenId: "t0" });
  expect(formerPrincipalsOf(cluster.state, "shop")).toEqual(["deploy"]);
  expect(formerPrincipalsOf(cluster.state, "bank")).toEqual([]);
});

test("a token with the built-in principal gets the prefix, and takes along only its namespace's frameworks", () => {
  const cluster = clusterAt(11);
  write(cluster, "ops", "marathon");
  const nameOf = (principal: { name: string; tokenNamespace?: string }) =>
    withoutReservedName(cluster.state, principal).name;
  expect(nameOf({ name: "ops", tokenNamespace: "shop" })).toBe("shop:ops");
  expect([nameOf({ name: "ops" }), nameOf({ name: "ci", tokenNamespace: "shop" })]).toEqual(["ops", "ci"]);
  const gains = (name: string, principal: string, ...roles: string[]) =>
    gainsPrefix(
      cluster.state,
      { ...frameworkSpec({ name, principal }), roles: roles as never },
      `shop:${principal}`,
    );
  expect(gains("own", "ops", "shop/batch")).toBe(true);
  expect([
    gains("docker", "ops", "shop"),
    gains("own", "ops", "shop", "bank"),
    gains("own", "ci", "shop"),
  ]).not.toContain(true);
});

test.each([
  ["marathon", []],
  ["other", ["FrameworkUpdated"]],
])("an update of the framework %s that changes nothing logs %j", (name, kinds) => {
  const cluster = clusterAt(FORMAT_VERSION);
  const frameworkId = cluster.subscribe({ name });
  const { spec } = cluster.framework(frameworkId);
  const { events } = cluster.try({ kind: "update-framework", frameworkId, spec, suppressedRoles: [] });
  expect(events.map(({ kind }) => kind)).toEqual(kinds);
});
