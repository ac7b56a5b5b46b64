// The names in the zone and their records.
import { expect, test } from "vitest";
import type { ZoneChange } from "../../../src/dns/changes.ts";
import type { IpSource } from "../../../src/dns/ip-sources.ts";
import { ClusterZone } from "../../../src/dns/zone/cluster-zone.ts";
import { clusterOf, MARATHON, statusWithAddress, taskChange } from "./cluster.ts";

function zoneOf(
  changes: readonly ZoneChange[],
  ipSources: readonly IpSource[] = ["netinfo", "host"],
): ClusterZone {
  const zone = new ClusterZone({ ipSources, lookup: async (name) => (name === "known" ? ["10.9.9.9"] : []) });
  for (const change of changes) zone.apply(change);
  return zone;
}

/** Returns the sorted addresses or `target:port` values, or null if the name does not exist. */
function lookUp(zone: ClusterZone, name: string): readonly string[] | null {
  const { records, exists } = zone.find(name);
  const texts = records.map((record) =>
    record.type === "SRV" ? `${record.target}:${record.port}` : record.address,
  );
  return exists ? texts.sort() : null;
}

test("masters, agents and frameworks have records", () => {
  const zone = zoneOf(clusterOf());
  const all = ["leader", "master", "master0", "slave", "agent", "marathon", "_framework._tcp.marathon"];
  expect(all.map((name) => lookUp(zone, name))).toEqual([
    ["10.0.0.2"],
    ["10.0.0.1", "10.0.0.2"],
    ["10.0.0.1"],
    ["10.0.1.1", "10.0.1.2"],
    ["10.0.1.1", "10.0.1.2"],
    ["10.0.0.9"],
    ["marathon:8080"],
  ]);
  expect(lookUp(zone, "_leader._tcp")).toEqual(["leader:5050"]);
  expect(lookUp(zone, "_master._udp")).toEqual(["master0:5050", "master1:5050"]);
  expect(lookUp(zone, "_agent._tcp")).toEqual(["slave:5051"]);
});

test("instances share their task's name, and each also has a unique name", () => {
  const id = "nginx.48dccce7-90bc-11e6-ae70-70b3d5800001";
  const tasks = [taskChange(id, { name: "nginx" }), taskChange("b", { name: "nginx", agent: "c0ffee-S2" })];
  const zone = zoneOf(clusterOf(...tasks));
  expect(lookUp(zone, "nginx.marathon")).toEqual(["10.0.1.1", "10.0.1.2"]);
  expect(lookUp(zone, "nginx-jhy6r-s1.marathon")).toEqual(["10.0.1.1"]);
  expect(lookUp(zone, "nginx-jhy6r-s1.marathon.slave")).toEqual(["10.0.1.1"]);
  zone.apply({ kind: "task", frameworkId: MARATHON, id, task: null });
  expect(lookUp(zone, "nginx.marathon")).toEqual(["10.0.1.2"]);
  expect(lookUp(zone, "nginx-jhy6r-s1.marathon")).toBeNull();
});

test.each([
  ["front.web", "front-web"],
  ["My_App!", "my-app"],
  ["-x-", "x"],
  ["a".repeat(80), "a".repeat(63)],
  ["日本", "id-7"],
])("the task %s resolves as %s", (name, label) => {
  expect(lookUp(zoneOf(clusterOf(taskChange("id.7", { name }))), `${label}.marathon`)).toEqual(["10.0.1.1"]);
});

test("uses a task's own address, unless it is reachable only from its machine", () => {
  const own = taskChange("a", { status: statusWithAddress("10.5.0.7", { name: "calico" }) });
  const bridged = taskChange("b", { name: "b", status: statusWithAddress("10.209.0.2", { name: "bridge" }) });
  const published = taskChange("c", {
    name: "c",
    status: statusWithAddress("10.88.0.2", { name: "cni", ports: 31_000 }),
  });
  const changes = clusterOf(own, bridged, published);
  const byNetwork = zoneOf(changes);
  expect(["web", "b", "c"].map((name) => lookUp(byNetwork, `${name}.marathon`))).toEqual([
    ["10.5.0.7"],
    ["10.0.1.1"],
    ["10.0.1.1"],
  ]);
  expect(lookUp(byNetwork, "web.marathon.slave")).toEqual(["10.0.1.1"]);
  expect(lookUp(zoneOf(changes, ["host"]), "web.marathon")).toEqual(["10.0.1.1"]);
});

test("ports have SRV records by task, port name and protocol", () => {
  const ports = [
    { number: 80, name: "http", protocol: "tcp" },
    {
      number: 31_005,
      name: "dns",
      protocol: "udp,tcp",
      labels: { labels: [{ key: "network-scope", value: "host" }] },
    },
  ];
  const described = taskChange("a", {
    ports: [31_005, 31_005],
    discovery: { visibility: "CLUSTER", ports: { ports } },
  });
  const zone = zoneOf(clusterOf(described, taskChange("b", { name: "plain", ports: [31_006, 31_007] })));
  const [own = ""] = lookUp(zone, "_http._web._tcp.marathon") ?? [];
  expect(own).toMatch(/^web-[a-z\d]{5}-s1\.marathon:80$/);
  const atAgent = own.replace("marathon:80", "marathon.slave:31005");
  expect(lookUp(zone, "_web._tcp.marathon")).toEqual([own, atAgent].sort());
  expect(lookUp(zone, "_dns._web._udp.marathon")).toEqual([atAgent]);
  expect(lookUp(zone, "_web._udp.marathon.slave")).toEqual([atAgent]);
  expect(lookUp(zone, "_plain._tcp.marathon")).toHaveLength(2);
});

test("an unhealthy instance resolves only by its unique name", () => {
  const tasks = [taskChange("a"), taskChange("b", { agent: "c0ffee-S2", status: { healthy: false } })];
  const zone = zoneOf(clusterOf(...tasks));
  expect(lookUp(zone, "web.marathon")).toEqual(["10.0.1.1"]);
  zone.apply(taskChange("a", { status: { healthy: false } }));
  expect(lookUp(zone, "web.marathon")).toEqual([]);
  zone.apply(taskChange("b", { agent: "c0ffee-S2", status: { healthy: true } }));
  expect(lookUp(zone, "web.marathon")).toEqual(["10.0.1.2"]);
});

test("a name without records exists only if there are names below it", () => {
  const zone = zoneOf(clusterOf(taskChange("a", { ports: [1, 1] })));
  expect(
    ["_tcp.marathon", "marathon.slave", "_web._tcp.marathon"].map((name) => lookUp(zone, name) !== null),
  ).toEqual([true, true, true]);
  const none = ["nix", "nix.marathon", "web", "_web._tcp", "web.marathon.nix", "_nix._tcp.marathon", "athon"];
  expect(none.filter((name) => lookUp(zone, name) !== null)).toEqual([]);
});

test("task records follow a framework rename and an agent's address change", () => {
  const zone = zoneOf(clusterOf(taskChange("a"), taskChange("b")));
  zone.apply({
    kind: "framework",
    id: MARATHON,
    info: { name: "marathon.prod", owner: "", host: null, port: null },
  });
  expect(lookUp(zone, "web.marathon")).toBeNull();
  expect(lookUp(zone, "web.marathon.prod")).toEqual(["10.0.1.1"]);
  zone.apply({ kind: "agent", id: "c0ffee-S1", address: { host: "10.0.1.7", port: 5051 } });
  expect(lookUp(zone, "web.marathon.prod")).toEqual(["10.0.1.7"]);
  zone.apply({ kind: "framework", id: MARATHON, info: null });
  expect(lookUp(zone, "web.marathon.prod")).toBeNull();
});

test("resolves hosts that are given by name", async () => {
  const zone = zoneOf(clusterOf());
  zone.apply({
    kind: "framework",
    id: MARATHON,
    info: { name: "marathon", owner: "", host: "known", port: 80 },
  });
  await expect.poll(() => lookUp(zone, "marathon")).toEqual(["10.9.9.9"]);
});

test("keeps resolved hosts during a full sync", async () => {
  const address = { host: "known", port: 80 };
  const changes: readonly ZoneChange[] = [
    { kind: "masters", masters: [{ ...address, isLeader: true }] },
    { kind: "agent", id: "c0ffee-S1", address },
    { kind: "framework", id: MARATHON, info: { name: "marathon", owner: "", ...address } },
  ];
  const zone = zoneOf([{ kind: "begin" }, ...changes, { kind: "complete" }]);
  const all = () => ["leader", "slave", "marathon"].map((name) => lookUp(zone, name));
  const known = [["10.9.9.9"], ["10.9.9.9"], ["10.9.9.9"]];
  await expect.poll(all).toEqual(known);
  for (const change of changes) zone.apply(change);
  expect(all()).toEqual(known);
  for (const change of [{ kind: "begin" }, ...changes, { kind: "complete" }] as const) zone.apply(change);
  expect(all()).toEqual(known);
});

test("a full sync replaces the zone only when it is complete", () => {
  const zone = zoneOf(clusterOf(taskChange("a")));
  const resync = clusterOf(taskChange("b", { name: "api" }));
  for (const change of resync.slice(0, -1)) zone.apply(change);
  expect(lookUp(zone, "web.marathon")).toEqual(["10.0.1.1"]);
  zone.apply({ kind: "complete" });
  expect([lookUp(zone, "web.marathon"), lookUp(zone, "api.marathon")]).toEqual([null, ["10.0.1.1"]]);
});

test("applies a store's declarations to the tasks of its own framework only", () => {
  const zone = zoneOf(clusterOf(taskChange("a"), taskChange("b", { agent: "c0ffee-S2" })));
  const ready = {
    kind: "health",
    owner: "",
    framework: "marathon",
    key: "i",
    pendingTasks: [],
    unreadyTasks: [],
  } as const;
  const unready = { ...ready, unreadyTasks: ["a"] };
  zone.apply({ ...unready, framework: "other" });
  zone.apply({ ...unready, owner: "other" });
  expect(lookUp(zone, "web.marathon")).toEqual(["10.0.1.1", "10.0.1.2"]);
  zone.apply(unready);
  expect(lookUp(zone, "web.marathon")).toEqual(["10.0.1.2"]);
  // Neither another store nor another entry withdraws the declaration.
  for (const other of [{ framework: "other" }, { key: "j" }]) {
    zone.apply({ ...unready, ...other });
    zone.apply({ ...ready, ...other });
  }
  expect(lookUp(zone, "web.marathon")).toEqual(["10.0.1.2"]);
  zone.apply(ready);
  expect(lookUp(zone, "web.marathon")).toEqual(["10.0.1.1", "10.0.1.2"]);
});

test("serves an instance without a check result only while no other is healthy", () => {
  const health_check = { type: "TCP", tcp: { port: 80 } } as const;
  const zone = zoneOf(clusterOf(taskChange("a", { health_check })));
  expect(lookUp(zone, "web.marathon")).toEqual(["10.0.1.1"]);
  zone.apply(taskChange("b", { agent: "c0ffee-S2", health_check, status: { healthy: true } }));
  expect(lookUp(zone, "web.marathon")).toEqual(["10.0.1.2"]);
  zone.apply(taskChange("a", { health_check, status: { healthy: true } }));
  expect(lookUp(zone, "web.marathon")).toEqual(["10.0.1.1", "10.0.1.2"]);
});
