// The limits of a namespace that the masters count: tasks, addresses, host ports, frameworks and tokens.
import { expect, test } from "vitest";
import type { NamespaceMaxima } from "../../../../src/access/workload-policy.ts";
import { add, type Resources } from "../../../../src/allocator/index.ts";
import { asId } from "../../../../src/kernel/ids.ts";
import type { TaskSpec } from "../../../../src/state/commands.ts";
import { FORMAT_VERSION } from "../../../../src/state/format.ts";
import { checkNamespaceVolumes } from "../../../../src/state/named-volumes/namespaces.ts";
import { NAMESPACE_AGENT_ADDRESSES_MAX } from "../../../../src/state/namespaces/limits.ts";
import { usageOf } from "../../../../src/state/namespaces/used.ts";
import {
  Cluster,
  customExecutor,
  frameworkSpec,
  scalars,
  statusFields,
  taskSpec,
} from "../support/cluster.ts";
import { createMemberToken, createNamespace } from "../support/namespaces.ts";
import { declaredPorts, joinNetwork, networkReport, networkRequest } from "../support/network.ts";

const SMALL = scalars({ cpus: 0.1, mem: 32 });

function withPorts(resources: Resources, begin: number, end: number): Resources {
  return add(resources, [{ name: "ports", meta: "", value: { kind: "ranges", ranges: [{ begin, end }] } }]);
}

function setUp(max: NamespaceMaxima) {
  const cluster = new Cluster();
  cluster.do({ kind: "raise-format", format: FORMAT_VERSION });
  const agentId = cluster.agent(withPorts(scalars({ cpus: 100, mem: 10_000 }), 1, 100));
  joinNetwork(cluster, agentId, networkReport("10.0.0.1"));
  for (const name of ["shop", "bank"]) cluster.do(createNamespace(name, { policy: { max } }));
  const [shop, bank] = ["shop/batch", "bank"].map((role) =>
    cluster.subscribe({ principal: "ada", roles: [asId(role)] }),
  );
  let count = 0;
  /** Launches the tasks in one call, and returns the messages of those that are refused. */
  function launch(frameworkId: typeof shop, ...tasks: Partial<TaskSpec>[]): readonly unknown[] {
    for (const id of cluster.state.frameworks.keys())
      cluster.do({ kind: id === frameworkId ? "revive" : "suppress", frameworkId: id, roles: [] });
    const specs = tasks.map((more) => taskSpec(`t${count++}`, agentId, { resources: SMALL, ...more }));
    return statusFields(cluster.accept([cluster.offer()], specs)).map(({ message }) => message);
  }
  return { cluster, shop, bank, launch };
}

const reached = (limit: string) => expect.stringContaining(`'shop' has reached its limit ${limit}`);

test("tasks count across calls and child roles, until they end", () => {
  const { cluster, shop, bank, launch } = setUp({ tasks: 3 });
  expect(launch(shop, {}, {})).toEqual([]);
  expect(launch(shop, {}, {})).toEqual([reached("tasks (3)")]);
  expect(launch(bank, {}, {}, {})).toEqual([]);
  expect(usageOf(cluster.state, "shop").tasks).toBe(3);
  cluster.do({ kind: "teardown", frameworkId: shop ?? asId("") });
  expect(usageOf(cluster.state, "shop").tasks).toBe(0);
});

test("a launch with too many host ports leaves its resources and its executor to the next one", () => {
  const { cluster, shop, launch } = setUp({ hostPorts: 3 });
  const executor = { ...customExecutor("e"), resources: withPorts(SMALL, 50, 50) };
  const task = (end: number) => ({ resources: withPorts(SMALL, 1, end), executor, hasCommand: false });
  expect(launch(shop, task(3), task(2), {})).toEqual([reached("host-ports (3)")]);
  expect(usageOf(cluster.state, "shop")).toMatchObject({ tasks: 2, hostPorts: 3 });
});

test("the addresses of tasks, virtual addresses and delegated addresses count together", () => {
  const { cluster, shop, bank, launch } = setUp({ addresses: 5 });
  const delegated = (delegatedAddresses: number) => ({
    network: networkRequest("cluster", [], { isDelegated: true, delegatedAddresses }),
  });
  const named = (name: string) => ({ network: networkRequest("cluster", [name]) });
  expect(launch(shop, named("db.svc"), delegated(4), delegated(2))).toEqual([reached("addresses (5)")]);
  expect(launch(shop, named("web.svc"), named("db.svc"), {})).toEqual([reached("addresses (5)")]);
  expect([...cluster.state.network.addresses.keys()]).toEqual(["db.shop.svc"]);
  const declare = {
    kind: "declare-backends",
    name: "x.shop.svc",
    owner: "ada",
    ports: declaredPorts(0),
  } as const;
  expect(cluster.try(declare).decision).toMatchObject({ rejection: { message: reached("addresses") } });
  expect(launch(bank, named("db.svc"))).toEqual([]);
});

test("a namespace leaves a part of each agent's subnet to others", () => {
  const { shop, bank, launch } = setUp({ addresses: 2_000 });
  const network = networkRequest("cluster");
  expect(
    launch(shop, {
      network: { ...network, isDelegated: true, delegatedAddresses: NAMESPACE_AGENT_ADDRESSES_MAX },
    }),
  ).toEqual([]);
  expect(launch(shop, { network })).toEqual([expect.stringContaining("NAMESPACE_AGENT_ADDRESSES_MAX")]);
  expect(launch(bank, { network })).toEqual([]);
});

test("a further framework can neither subscribe nor add the role, but existing and built-in ones can", () => {
  const { cluster, shop = asId(""), bank = asId("") } = setUp({ frameworks: 1 });
  const spec = frameworkSpec({ principal: "ada", roles: [asId("shop")] });
  const refusal = { rejection: { message: reached("frameworks (1)") } };
  const call = { spec, suppressedRoles: [] };
  expect(
    cluster.try({ kind: "subscribe", frameworkId: null, streamId: cluster.newStream(), ...call }).decision,
  ).toMatchObject(refusal);
  expect(cluster.try({ kind: "update-framework", frameworkId: bank, ...call }).decision).toMatchObject(
    refusal,
  );
  cluster.subscribe(spec, shop);
  const store = { owner: "services", name: "marathon" };
  cluster.do({ kind: "change-store", store, expect: [], put: [{ key: "k", value: "v" }], deleted: [] });
  cluster.subscribe({ ...spec, name: "jobs", principal: "services" });
  expect(usageOf(cluster.state, "shop").frameworks).toBe(1);
});

test("tokens count until they expire, and their sessions do not", () => {
  const { cluster } = setUp({ tokens: 1 });
  cluster.do(createMemberToken("a", "shop", 1_000));
  expect(cluster.try(createMemberToken("b", "shop")).decision).toMatchObject({
    rejection: { message: reached("tokens (1)") },
  });
  cluster.do(createMemberToken("c", "bank"));
  const claims = { tokenNamespace: "shop", parentTokenId: "a" };
  cluster.do({
    kind: "create-token",
    token: { id: "d", principal: "ci", role: "member", hash: "00", claims },
    lifeMs: null,
  });
  cluster.wait(2_000);
  cluster.do(createMemberToken("b", "shop"));
});

test("the limit share covers volumes, but not in a cluster's only namespace", () => {
  const cluster = new Cluster();
  cluster.do({ kind: "raise-format", format: FORMAT_VERSION });
  cluster.agent(scalars({ cpus: 1, mem: 100, disk: 1_000 }));
  cluster.do(createNamespace("shop", { policy: { max: { share: 80 } } }));
  expect(checkNamespaceVolumes(cluster.state, "shop", [900])).toBeNull();
  cluster.do(createNamespace("bank"));
  expect(checkNamespaceVolumes(cluster.state, "shop", [800])).toBeNull();
  expect(checkNamespaceVolumes(cluster.state, "shop", [800, 1])).toEqual(reached("share (80%)"));
});

test("the used share includes volumes, and omits a resource that the quota limits", () => {
  const cluster = new Cluster();
  cluster.do({ kind: "raise-format", format: FORMAT_VERSION });
  cluster.agent(scalars({ cpus: 1, mem: 100, disk: 1_000 }));
  for (const name of ["shop", "bank"]) cluster.do(createNamespace(name, { policy: { max: { share: 80 } } }));
  cluster.do({ kind: "create-volume", owner: "namespace:shop", name: "shop/a", sizeMb: 790, agentId: null });
  expect(["shop", "bank"].map((name) => usageOf(cluster.state, name).share)).toEqual([79, 0]);
  const quota = { guarantees: [], limits: [["disk", 900_000]] } as const;
  cluster.do({ kind: "update-namespace", name: "shop", policy: {}, quota, force: true });
  expect(usageOf(cluster.state, "shop").share).toBe(0);
});
