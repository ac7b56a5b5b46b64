// The zone changes of a small test cluster.
import { encodedTaskInfo } from "../../../src/contract/codec/encoded.ts";
import type { DiscoveryInfo, HealthCheck, TaskStatus } from "../../../src/contract/types.ts";
import type { ZoneChange } from "../../../src/dns/changes.ts";

export const MARATHON = "c0ffee-0000";

export interface TaskOptions {
  readonly name?: string;
  readonly agent?: string;
  readonly ports?: readonly [number, number];
  readonly discovery?: DiscoveryInfo;
  readonly health_check?: HealthCheck;
  readonly status?: Partial<TaskStatus>;
}

export function taskChange(id: string, parts: TaskOptions = {}): ZoneChange {
  const { name = "web", agent = "c0ffee-S1", ports, discovery, health_check, status = {} } = parts;
  const range = ports === undefined ? [] : [{ begin: ports[0], end: ports[1] }];
  const info = encodedTaskInfo({
    name,
    task_id: { value: id },
    agent_id: { value: agent },
    ...(range.length === 0
      ? {}
      : { resources: [{ name: "ports", type: "RANGES", ranges: { range } } as const] }),
    ...(discovery === undefined ? {} : { discovery }),
    ...(health_check === undefined ? {} : { health_check }),
  });
  return {
    kind: "task",
    frameworkId: MARATHON,
    id,
    task: { agentId: agent, info, status: { task_id: { value: id }, state: "TASK_RUNNING", ...status } },
  };
}

/** A full sync with two masters (the second is the leader), two agents and the given changes. */
export function clusterOf(...tasks: readonly ZoneChange[]): readonly ZoneChange[] {
  return [
    { kind: "begin" },
    {
      kind: "masters",
      masters: [
        { host: "10.0.0.1", port: 5050, isLeader: false },
        { host: "10.0.0.2", port: 5050, isLeader: true },
      ],
    },
    { kind: "agent", id: "c0ffee-S1", address: { host: "10.0.1.1", port: 5051 } },
    { kind: "agent", id: "c0ffee-S2", address: { host: "10.0.1.2", port: 5051 } },
    { kind: "framework", id: MARATHON, info: { name: "marathon", owner: "", host: "10.0.0.9", port: 8080 } },
    ...tasks,
    { kind: "complete" },
  ];
}

export function statusWithAddress(
  address: string,
  network: { name?: string; ports?: number } = {},
): Partial<TaskStatus> {
  const { name, ports } = network;
  const info = {
    ...(name === undefined ? {} : { name }),
    ...(ports === undefined ? {} : { port_mappings: [{ host_port: ports, container_port: 80 }] }),
    ip_addresses: [{ ip_address: address }],
  };
  return { container_status: { network_infos: [info] } };
}
