// Reading networks, labels and VIPs from a TaskInfo.
import { expect, test } from "vitest";
import { networkRequestOf } from "../../../src/api/network/task-request.ts";
import type { ContainerInfo, TaskInfo } from "../../../src/contract/types.ts";

const labels = (all: Readonly<Record<string, string>>) => ({
  labels: Object.entries(all).map(([key, value]) => ({ key, value })),
});

function task(more: Partial<TaskInfo>): TaskInfo {
  return { name: "t", task_id: { value: "t" }, agent_id: { value: "a" }, ...more };
}

function vipsOf(value: string, number: number, container?: ContainerInfo) {
  const discovery = {
    visibility: "FRAMEWORK",
    ports: { ports: [{ number, labels: labels({ VIP_0: value }) }] },
  } as const;
  return networkRequestOf(task({ discovery, ...(container && { container }) }), undefined).network;
}

test("names are trimmed and lower-cased, and a malformed one is quoted", () => {
  const network_infos = [
    { name: "cluster", labels: labels({ "tepui.service": " DB.Shop ", "tepui.alias": "Primary" }) },
    { name: "back", labels: labels({ "tepui.alias": "no spaces" }) },
  ];
  expect(
    networkRequestOf(task({ container: { type: "MESOS", network_infos } }), undefined).network?.networks,
  ).toMatchObject([
    { name: "cluster", services: ["db.shop.svc"], aliases: ["primary"], invalid: null },
    { name: "back", invalid: expect.stringContaining("tepui.alias=no spaces") },
  ]);
});

test("a network named in Docker's parameters or on the executor is checked like any other", () => {
  const container: ContainerInfo = {
    type: "DOCKER",
    docker: { image: "i", parameters: [{ key: "net", value: "back" }] },
  };
  expect(networkRequestOf(task({ container }), undefined).network?.networks).toMatchObject([
    { name: "back" },
  ]);
  expect(networkRequestOf(task({}), { executor_id: { value: "e" }, container }).network).toMatchObject({
    networks: [{ name: "back" }],
    sharesExecutorNetwork: true,
  });
});

test("VIP labels lead to the host port or the container port", () => {
  const port_mappings = [{ host_port: 31_000, container_port: 8080 }];
  const bridge: ContainerInfo = { type: "DOCKER", docker: { image: "i", network: "BRIDGE", port_mappings } };
  const mapped = { host: "shopdb", protocol: "tcp", port: 80, containerPort: 8080, hostPort: 31_000 };
  expect(vipsOf("/shop/db:80", 31_000, bridge)?.vips).toEqual([mapped]);
  expect(vipsOf("ShopDb:80", 8080, bridge)?.vips).toEqual([mapped]);
  expect(vipsOf("1.2.3.4:80", 31_005)?.vips).toMatchObject([{ host: "1.2.3.4", hostPort: 31_005 }]);
  for (const value of ["db", "db:0", "1.2.3.999:80"])
    expect(vipsOf(value, 80)?.invalidVip).toContain(`VIP_0=${value}`);
});
