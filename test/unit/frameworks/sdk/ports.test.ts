// Assignment of offered ports to published ports.
import { expect, test } from "vitest";
import type { Offer } from "../../../../src/contract/types.ts";
import { place } from "../../../../src/frameworks/sdk/tasks/placement.ts";
import { OfferedPorts } from "../../../../src/frameworks/sdk/tasks/ports.ts";
import { type TaskRequest, taskInfo } from "../../../../src/frameworks/sdk/tasks/task-request.ts";

const offer: Offer = {
  id: { value: "o" },
  framework_id: { value: "f" },
  agent_id: { value: "a" },
  hostname: "h",
  resources: [
    { name: "cpus", type: "SCALAR", scalar: { value: 8 } },
    { name: "mem", type: "SCALAR", scalar: { value: 1024 } },
    { name: "ports", type: "RANGES", ranges: { range: [{ begin: 31_000, end: 31_002 }] } },
  ],
};
const request = (id: string, overrides: Partial<TaskRequest>): TaskRequest => ({
  id,
  cpus: 1,
  mem: 32,
  command: "true",
  ...overrides,
});

test("uses a requested host port if it is offered, and any free port otherwise", () => {
  const ports = new OfferedPorts(offer);
  expect(ports.take([{ container: 80 }, { container: 81, host: 31_000 }])).toEqual([31_001, 31_000]);
  expect(ports.take([{ container: 80, host: 31_000 }])).toBeNull();
  expect(ports.take([{ container: 80 }, { container: 81 }])).toBeNull();
  const both = (["tcp", "udp"] as const).map((protocol) => ({ container: 53, host: 31_002, protocol }));
  expect(ports.take(both)).toEqual([31_002, 31_002]);
  expect(ports.has([{ container: 80 }])).toBe(false);
});

test("places only as many tasks as the offer has ports, and gives each its own", () => {
  const waiting = ["a", "b", "c", "d"].map((id) => ({
    request: request(id, { ports: [{ container: 80 }] }),
  }));
  const [placement] = place(waiting, [offer]);
  expect(waiting).toHaveLength(1);
  const ports = new OfferedPorts(offer);
  const infos = placement?.tasks.map(({ request }) => taskInfo(request.id, request, offer, ports)) ?? [];
  const published = infos.map(
    ({ container }) => container?.network_infos?.[0]?.port_mappings?.[0]?.host_port,
  );
  expect(published).toEqual([31_000, 31_001, 31_002]);
});

test("defaults to the bridge network with published ports, and to the host network without", () => {
  const networks = (overrides: Partial<TaskRequest>) =>
    taskInfo("t", request("t", overrides), offer).container?.network_infos;
  expect(networks({})).toBeUndefined();
  expect(networks({ image: "web" })).toBeUndefined();
  expect(networks({ network: "none" })).toEqual([{ name: "none" }]);
  expect(networks({ ports: [{ container: 80, host: 31_001, hostAddress: "127.0.0.1" }] })).toEqual([
    {
      name: "bridge",
      port_mappings: [{ host_port: 31_001, container_port: 80, protocol: "tcp" }],
      labels: { labels: [{ key: "tepui.host_address:31001/tcp", value: "127.0.0.1" }] },
    },
  ]);
});
