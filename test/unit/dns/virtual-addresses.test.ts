// The zone's records for the cluster network.
import { expect, test } from "vitest";
import { ClusterZone } from "../../../src/dns/zone/cluster-zone.ts";

function zoneWithTask(framework: string, network_infos: readonly object[]): ClusterZone {
  const zone = new ClusterZone({ ipSources: ["netinfo", "host"], lookup: async () => [] });
  zone.apply({ kind: "agent", id: "S1", address: { host: "10.0.0.1", port: 5051 } });
  zone.apply({ kind: "framework", id: "F", info: { name: framework, owner: "", host: null, port: null } });
  const info = { name: "db", task_id: { value: "t" } };
  const task = { agentId: "S1", info, status: { container_status: { network_infos } } };
  zone.apply({ kind: "task", frameworkId: "F", id: "t", task });
  return zone;
}

test("a service name has only its virtual address, until that is released", () => {
  const zone = zoneWithTask("svc", []);
  for (const name of ["db.svc", "web.shop.svc"])
    zone.apply({ kind: "virtual-address", name, address: "198.18.0.1" });
  expect(zone.find("db.svc").records).toMatchObject([{ address: "198.18.0.1" }]);
  expect(zone.find("shop.svc")).toEqual({ records: [], exists: true });
  zone.apply({ kind: "virtual-address", name: "web.shop.svc", address: null });
  expect(zone.find("web.shop.svc")).toEqual({ records: [], exists: false });
});

test("a task that publishes ports resolves to its agent, even with a second network", () => {
  const ip_addresses = [{ ip_address: "10.240.0.2" }];
  const resolve = (...infos: object[]) => zoneWithTask("marathon", infos).find("db.marathon").records;
  const published = { name: "cluster", ip_addresses, port_mappings: [{ host_port: 80, container_port: 80 }] };
  expect(resolve(published, { name: "back", ip_addresses })).toMatchObject([{ address: "10.0.0.1" }]);
  expect(resolve({ name: "cluster", ip_addresses })).toMatchObject([{ address: "10.240.0.2" }]);
});
