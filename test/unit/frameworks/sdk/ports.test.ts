// Assignment of offered ports to published ports.
import { expect, test } from "vitest";
import type { Offer } from "../../../../src/contract/types.ts";
import { assign } from "../../../../src/frameworks/sdk/tasks/assign.ts";
import {
  type TaskRequest,
  taskInfo,
  taskInfoWith,
} from "../../../../src/frameworks/sdk/tasks/task-request.ts";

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
  const both = (["tcp", "udp"] as const).map((protocol) => ({ container: 53, host: 31_002, protocol }));
  const waiting = [
    [{ container: 80 }, { container: 81, host: 31_000 }],
    [{ container: 80, host: 31_000 }],
    [{ container: 80 }, { container: 81 }],
    both,
    [{ container: 80 }],
  ].map((ports, at) => ({ request: request(`t${at}`, { ports }) }));
  expect(assign(waiting, [offer], 0)[0]?.tasks).toMatchObject([
    { request: { id: "t0" }, hostPorts: [31_001, 31_000] },
    { request: { id: "t3" }, hostPorts: [31_002, 31_002] },
  ]);
});

test("places only as many tasks as the offer has ports, and gives each its own", () => {
  const waiting = ["a", "b", "c", "d"].map((id) => ({
    request: request(id, { ports: [{ container: 80 }] }),
  }));
  const [placement] = assign(waiting, [offer], 0);
  expect(waiting).toHaveLength(1);
  const infos = placement?.tasks.map((task) => taskInfoWith("t", task.request, offer, task)) ?? [];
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
