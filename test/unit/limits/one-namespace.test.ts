// One namespace, with all of its tokens together, cannot use up what the whole cluster shares.

import { expect, test } from "vitest";
import type { Principal } from "../../../src/access/principal.ts";
import { DEFAULT_WORKLOAD_POLICY } from "../../../src/access/workload-policy.ts";
import type { ContainerRecord } from "../../../src/agents/checkpoints/records.ts";
import { FetchQueue, type FetchQueueOptions } from "../../../src/agents/fetcher/fetch-queue.ts";
import { FETCHES_IN_FLIGHT_MAX, NAMESPACE_FETCHES_MAX } from "../../../src/agents/fetcher/limits.ts";
import { NamespaceSlots } from "../../../src/api/namespace-slots.ts";
import { memberStoreRefusal } from "../../../src/api/store/member-limits.ts";
import { UsageCache } from "../../../src/api/usage/cache.ts";
import { NAMESPACE_USAGE_QUERIES_MAX, USAGE_QUERIES_MAX } from "../../../src/api/usage/limits.ts";
import { DEMANDS_MAX } from "../../../src/frameworks/sdk/limits.ts";
import { reductionsOf, toRequestCall } from "../../../src/frameworks/sdk/scheduler/request-call.ts";
import { deferred } from "../../../src/kernel/deferred.ts";
import { asWallMillis } from "../../../src/kernel/ids.ts";
import { FORMAT_VERSION } from "../../../src/state/format.ts";
import type { AccessToken } from "../../../src/state/model.ts";
import { NAMESPACE_LOGINS_MAX, NAMESPACE_STORES_FACTOR } from "../../../src/state/namespaces/limits.ts";
import { isSameClient } from "../../../src/state/namespaces/shared-maxima.ts";
import { storeIdOf } from "../../../src/state/stores.ts";
import { VirtualClock } from "../raft/support/virtual-clock.ts";
import { Cluster } from "../state/support/cluster.ts";
import { createNamespace } from "../state/support/namespaces.ts";

const times = <Item>(length: number, item: (at: number) => Item) =>
  Array.from({ length }, (_, at) => item(at));

function memberOf(namespace: string, name = "ci"): Principal {
  const memberships = [{ namespace, role: "developer" } as const];
  return { name: `${namespace}:${name}`, role: "member", tokenNamespace: namespace, memberships };
}

function twoTeams(): Cluster {
  const cluster = new Cluster();
  cluster.do({ kind: "raise-format", format: FORMAT_VERSION });
  for (const name of ["shop", "bank"]) {
    const members = [{ kind: "group", name: `${name}-staff`, role: "developer" } as const];
    cluster.do(createNamespace(name, { members, policy: { max: { stores: 2, store: 1 } } }));
  }
  return cluster;
}

test.each<readonly [string, (namespace: string) => Pick<AccessToken, "claims" | "onlyAt">]>([
  ["agent tickets", (tokenNamespace) => ({ onlyAt: "*", claims: { tokenNamespace, parentTokenId: "gone" } })],
  ["logins", (namespace) => ({ claims: { groups: [`${namespace}-staff`] } })],
])("TOKENS_MAX: the %s of all members count together", (kind, fieldsOf) => {
  const cluster = twoTeams();
  const tokenOf = (namespace: string, id: string) => ({
    id,
    principal: id,
    role: "member",
    hash: "00",
    ...fieldsOf(namespace),
  });
  const create = (token: Omit<AccessToken, "createdAt" | "expiry">) =>
    cluster.try({ kind: "create-token", token, lifeMs: 1_000 }).decision;
  for (const token of times(NAMESPACE_LOGINS_MAX - 1, (at) => tokenOf("shop", `t${at}`)))
    cluster.state.tokens.set(token.id, { ...token, createdAt: asWallMillis(0), expiry: null });
  expect(create(tokenOf("shop", "last")).kind).toBe("accepted");
  expect(JSON.stringify(create(tokenOf("shop", "more")))).toContain(`${kind} (NAMESPACE_LOGINS_MAX)`);
  expect(create(tokenOf("bank", "other")).kind).toBe("accepted");
  expect(
    create({ id: "admin", principal: "root", role: "admin", hash: "00", claims: { groups: ["shop-staff"] } })
      .kind,
  ).toBe("accepted");
});

test.each([
  ["stores", 2 * NAMESPACE_STORES_FACTOR, 1],
  ["store", NAMESPACE_STORES_FACTOR, 1024 * 1024],
])("STORES_MAX: the limit %s also bounds all tokens together", (limit, count, characters) => {
  const { state } = twoTeams();
  const refusalFor = (client: Principal) =>
    memberStoreRefusal(state, client, { owner: client.name, name: "new" });
  for (const name of times(count, (at) => ({ owner: `shop:t${at}`, name: "own" }))) {
    expect(refusalFor(memberOf("shop"))).toBeUndefined();
    state.stores.all.set(storeIdOf(name), { ...name, entries: new Map(), characters });
  }
  expect(refusalFor(memberOf("shop"))).toMatch(new RegExp(`limit ${limit} .*NAMESPACE_STORES_FACTOR`));
  expect(refusalFor(memberOf("bank"))).toBeUndefined();
});

test("PREEMPTIONS_MAX: the child roles and frameworks of a namespace are one client", () => {
  const { state } = twoTeams();
  const isSame = (a: string, b: string) =>
    isSameClient(state, { frameworkId: "f", role: a }, { frameworkId: "f", role: b });
  expect([isSame("shop/a", "shop/b"), isSame("shop", "bank"), isSame("eng/a", "eng/b")]).toEqual([
    true,
    false,
    false,
  ]);
});

test("DEMANDS_MAX: the highest priorities of one namespace leave room for another's demand", () => {
  const demands = times(DEMANDS_MAX, (at) => ({
    role: `shop/${at % 2}`,
    priority: 9,
    resources: { cpus: 1 },
  }));
  const all = [...demands, { name: "site", role: "bank", resources: { cpus: 1 } }];
  const { requests = [] } = toRequestCall(all, { budgets: [] }, ["shop/0", "shop/1", "bank"], undefined);
  expect([requests.length, requests.at(-1)?.name]).toEqual([DEMANDS_MAX, "site"]);
});

test("constraints that the master rejects cost only their namespace its demand", () => {
  const demandOf = (role: string, matches: string) => ({
    name: role,
    role,
    resources: { cpus: 1 },
    constraints: [[{ attribute: "rack", matches }]],
  });
  const call = toRequestCall(
    [demandOf("bank", "a"), demandOf("shop", "a".repeat(600))],
    { budgets: [] },
    ["shop", "bank"],
    undefined,
  );
  const [first] = reductionsOf(call);
  expect(first?.requests?.map(({ name }) => name)).toEqual(["bank"]);
});

test("USAGE_QUERIES_MAX: a namespace has NAMESPACE_USAGE_QUERIES_MAX of them", () => {
  const cache = new UsageCache(new VirtualClock());
  const started: string[] = [];
  for (const [at, namespace] of [...times(USAGE_QUERIES_MAX, () => "shop"), "bank"].entries()) {
    const collect = () => new Promise<never>(() => started.push(namespace));
    void cache.get(`${at}`, collect, memberOf(namespace, `t${at}`));
  }
  expect(started).toEqual([...times(NAMESPACE_USAGE_QUERIES_MAX, () => "shop"), "bank"]);
});

test("a namespace's slot can be taken again once it is free, and cluster-wide roles need none", () => {
  const slots = new NamespaceSlots(1);
  const free = slots.take(memberOf("shop"));
  expect(slots.take(memberOf("shop", "other"))).toBeNull();
  expect(slots.take({ ...memberOf("shop"), role: "admin" })).not.toBeNull();
  free?.();
  expect(slots.take(memberOf("shop"))).not.toBeNull();
});

test("FETCHES_IN_FLIGHT_MAX: slow downloads of one namespace do not delay another's, and all finish", async () => {
  const [started, gate] = [[] as string[], deferred()];
  const queue = new FetchQueue({
    sandboxes: { remove: async () => undefined, create: async (path: string) => path },
    fetcher: {
      fetch: ({ sandbox }: { sandbox: string }) => (started.push(sandbox) ? gate.promise : undefined),
    },
    withRoom: (_: unknown, fetch: () => Promise<void>) => fetch(),
    onInput: () => undefined,
  } as unknown as FetchQueueOptions);
  for (const [at, name] of [...times(FETCHES_IN_FLIGHT_MAX, () => "shop"), "bank"].entries()) {
    const container = { containerId: `c${at}`, sandbox: name, spec: {} } as ContainerRecord;
    queue.add(container, {
      namespace: { name, policy: DEFAULT_WORKLOAD_POLICY },
      violation: null,
      hostPaths: [],
      clusterRanges: [],
    });
  }
  await expect.poll(() => started).toEqual([...times(NAMESPACE_FETCHES_MAX, () => "shop"), "bank"]);
  gate.resolve();
  await expect.poll(() => started.length).toBe(FETCHES_IN_FLIGHT_MAX + 1);
});
