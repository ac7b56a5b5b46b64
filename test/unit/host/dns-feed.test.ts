// The feed from a master's state to the DNS zone.

import { setImmediate } from "node:timers/promises";
import { expect, test } from "vitest";
import type { ZoneChange } from "../../../src/dns/changes.ts";
import { ClusterZone } from "../../../src/dns/zone/cluster-zone.ts";
import type { Instance } from "../../../src/frameworks/services/model.ts";
import { encodeValue } from "../../../src/frameworks/services/store/codec.ts";
import { startDnsFeed } from "../../../src/host/dns/feed.ts";
import { HealthFeed } from "../../../src/host/dns/health-feed.ts";
import type { Master } from "../../../src/master/types.ts";
import type { Event } from "../../../src/state/events.ts";
import type { ClusterState } from "../../../src/state/model.ts";
import { completeRecord } from "../../records/complete.ts";

/** A minimal state with the fields that the feed reads. */
function stateOf(...tasks: readonly string[]) {
  const agent = { spec: { ip: "10.0.1.1", hostname: "a", port: 5051 }, connection: { kind: "connected" } };
  const known = tasks.map((id) => {
    const wire = { name: id, task_id: { value: id }, agent_id: { value: "S1" } };
    return [
      id,
      {
        id,
        role: id,
        agentId: "S1",
        wire,
        state: "TASK_RUNNING",
        kill: null,
        unacknowledged: null,
        statuses: [],
      },
    ];
  });
  const spec = { name: "marathon", principal: null, wire: { hostname: "10.0.0.9" } };
  const framework = { id: "F", spec, tasks: new Map(known as [string, { state: string }][]) };
  return {
    agents: new Map([["S1", agent]]),
    frameworks: new Map([["F", framework]]),
    stores: { all: new Map<string, object>() },
    network: { addresses: new Map() },
    namespaces: new Map(),
  };
}

function masterOf(state: () => object, onWatch: (watcher: (event: Event) => void) => void): Master {
  const master = {
    state,
    status: () => ({ leader: "m1", appliedIndex: 1, lastIndex: 1 }),
    members: () => [{ id: "m1", apiAddress: "10.0.0.1:5050" }],
    watch(watcher: (event: Event) => void) {
      onWatch(watcher);
      return () => undefined;
    },
  };
  return master as unknown as Master;
}

test("the zone follows state changes and state replacement", async () => {
  let state = stateOf("web", "api");
  let listener: (event: Event) => void = () => undefined;
  const master = masterOf(
    () => state,
    (watcher) => {
      listener = watcher;
    },
  );
  const emit = (event: object): void => listener(event as Event);
  const zone = new ClusterZone({ ipSources: ["host"], lookup: async () => [] });
  const feed = startDnsFeed(master, async (changes) => {
    for (const change of changes) zone.apply(change);
  });
  const count = (name: string) => zone.find(name).records.length;
  const all = () => ["web.marathon", "api.marathon", "marathon", "leader", "slave"].map(count);
  await expect.poll(all).toEqual([1, 1, 1, 1, 1]);

  const web = state.frameworks.get("F")?.tasks.get("web");
  Object.assign(web ?? {}, { state: "TASK_KILLING" });
  emit({ kind: "TaskStatusUpdated", frameworkId: "F", taskId: "web" });
  await expect.poll(all).toEqual([0, 1, 1, 1, 1]);

  // In the services framework's store format.
  const store = { owner: "", name: "marathon" };
  const spec = { kind: "app", definition: { healthChecks: [{ protocol: "HTTP" }] } };
  const checked = encodeValue({
    kind: "spec",
    id: "/api",
    version: "1",
    value: completeRecord("spec", spec),
  });
  state.stores.all.set("/marathon", { ...store, entries: new Map([["spec//api@1", { value: checked }]]) });
  const reportHealth = (isHealthy?: boolean): void => {
    const health = isHealthy === undefined ? {} : { health: { isHealthy, consecutiveFailures: 1 } };
    const tasks = { _app: { id: "api", hostPorts: [], ipAddresses: [], ...health } };
    const value = completeRecord<Instance>("instance", {
      id: "i",
      specId: "/api",
      specVersion: "1",
      condition: "Running",
      tasks,
    });
    const put = [{ key: "instance/i", value: encodeValue({ kind: "instance", id: "i", value }) }];
    emit({ kind: "StoreChanged", store, put, deleted: [] });
  };
  reportHealth(false);
  await expect.poll(all).toEqual([0, 0, 1, 1, 1]);
  reportHealth();
  await expect.poll(() => zone.find("api.marathon").records[0]?.isHealthPending).toBe(true);
  reportHealth(true);
  await expect.poll(() => zone.find("api.marathon").records[0]?.isHealthPending).toBeUndefined();
  expect(all()).toEqual([0, 1, 1, 1, 1]);

  // This version has no health checks of its own, but its image has one.
  const tasks = { _app: { id: "api", hostPorts: [], ipAddresses: [], hasImageCheck: true } };
  const value = completeRecord<Instance>("instance", {
    id: "i",
    specId: "/api",
    specVersion: "2",
    condition: "Running",
    tasks,
  });
  const put = [{ key: "instance/i", value: encodeValue({ kind: "instance", id: "i", value }) }];
  emit({ kind: "StoreChanged", store, put, deleted: [] });
  await expect.poll(() => zone.find("api.marathon").records[0]?.isHealthPending).toBe(true);

  state = stateOf("web");
  await expect.poll(all).toEqual([1, 0, 1, 1, 1]);
  feed.stop();
});

test("creating or deleting a namespace sends only its own tasks, frameworks and virtual addresses", async () => {
  const state = stateOf("shop", "api");
  for (const { spec, tasks } of stateOf("driver").frameworks.values())
    state.frameworks.set("G", {
      id: "G",
      tasks,
      spec: Object.assign(spec, { name: "spark", roles: ["shop/etl"] }),
    });
  state.network.addresses
    .set("db.shop.svc", { address: "198.18.0.1" })
    .set("db.svc", { address: "198.18.0.2" });
  const watchers: ((event: Event) => void)[] = [];
  const zone = new ClusterZone({ ipSources: ["host"], lookup: async () => [] });
  let sent: readonly ZoneChange[] = [];
  const master = masterOf(
    () => state,
    (watcher) => watchers.push(watcher),
  );
  const feed = startDnsFeed(master, async (changes) => {
    sent = changes;
    for (const change of changes) zone.apply(change);
  });
  const names = ["shop.marathon", "spark", "driver.spark", "db.shop.svc", "api.marathon", "db.svc"];
  const all = () => names.map((name) => zone.find(name).records.length);
  await expect.poll(all).toEqual([1, 1, 1, 1, 1, 1]);

  watchers.at(-1)?.({ kind: "NamespaceCreated", namespace: { name: "shop" } } as Event);
  state.namespaces.set("shop", { name: "shop" });
  await expect.poll(all).toEqual([0, 0, 0, 0, 1, 1]);
  expect(sent).toHaveLength(4);

  watchers.at(-1)?.({ kind: "NamespaceDeleted", name: "shop" });
  state.namespaces.delete("shop");
  await expect.poll(all).toEqual([1, 1, 1, 1, 1, 1]);
  expect(sent).toHaveLength(4);
  feed.stop();
});

test("yields to the event loop while it scans a store without unhealthy instances", async () => {
  const state = stateOf();
  const count = 10_000;
  let read = 0;
  function* healthy() {
    for (; read < count; read++) yield { key: `instance/${read}`, value: '{"health":{"isHealthy":true}}' };
  }
  state.stores.all.set("/marathon", { owner: "", name: "marathon", entries: { values: healthy } });
  const feed = startDnsFeed(
    masterOf(
      () => state,
      () => undefined,
    ),
    async () => undefined,
  );
  await setImmediate();
  expect(read).toBeLessThan(count);
  await expect.poll(() => read).toBe(count);
  feed.stop();
});

test("readiness follows its store when the store is adopted or removed", () => {
  const entry = { key: "i", value: "", declares: { unreadyTasks: ["a"] } };
  const store = { owner: "", name: "gang", entries: new Map([["i", entry]]) };
  const all = new Map([["/gang", store]]);
  const state = { stores: { all } } as unknown as ClusterState;
  const health = new HealthFeed();
  expect([...health.fullSync(state)]).toMatchObject([{ owner: "", unreadyTasks: ["a"] }]);
  const web = { owner: "web", name: "gang" };
  expect(health.apply({ kind: "StoreAdopted", store: web }, state)).toBe(true);
  expect(health.takeChanges()).toMatchObject([
    { owner: "", key: "i", unreadyTasks: [] },
    { owner: "web", key: "i", unreadyTasks: ["a"] },
  ]);
  all.delete("/gang");
  all.set("web/gang", { ...store, ...web });
  expect(health.apply({ kind: "StoreRemoved", store: web }, state)).toBe(true);
  expect(health.takeChanges()).toMatchObject([{ owner: "web", key: "i", unreadyTasks: [] }]);
});
