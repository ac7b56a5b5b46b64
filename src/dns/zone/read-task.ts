// Extracts the DNS-relevant data from a task's TaskInfo and latest status.

import { decodeStored } from "../../contract/codec/encoded.ts";
import { HEALTHCHECK_STATUS_LABEL, labelValue } from "../../contract/image-labels.ts";
import { messageTypes } from "../../contract/message-types.ts";
import type { NetworkInfo, Port, Resource, TaskStatus } from "../../contract/types.ts";
import type { RunningTask } from "../changes.ts";
import type { IpSource } from "../ip-sources.ts";
import { SRV_PORTS_MAX } from "../limits.ts";
import { toLabel } from "./labels.ts";
import type { DnsTaskInfo, TaskHealth, TaskPort } from "./task-records.ts";

/** The status labels in which older executors reported the container's address. */
const ADDRESS_LABELS = {
  mesos: "MesosContainerizer.NetworkSettings.IPAddress",
  docker: "Docker.NetworkSettings.IPAddress",
} as const;

/** The machine-local bridge network. */
const BRIDGE = "bridge";
/** Marathon's label for whether a port is on the host's or the container's address. */
const SCOPE_LABEL = "network-scope";

/**
 * Returns null if the task cannot be decoded or has no valid DNS label.
 * @param sources the first one that has an address is used
 */
export function readTask({ info, status }: RunningTask, sources: readonly IpSource[]): DnsTaskInfo | null {
  const task = decodeStored(messageTypes.TaskInfo, info);
  if (task === null) return null;
  const label = toLabel(task.discovery?.name || task.name) || toLabel(task.task_id.value);
  if (label === "") return null;
  const latestStatus = status === null ? null : decodeStored(messageTypes.TaskStatus, status);
  const ports = task.discovery?.ports?.ports ?? [];
  return {
    label,
    addresses: addressesOf(latestStatus, sources),
    ports: ports.length === 0 ? null : ports.slice(0, SRV_PORTS_MAX).map(portOf),
    agentPorts: resourcePorts(task.resources ?? []),
    health: checkedHealth(task.health_check !== undefined, latestStatus),
  };
}

/** The result of the task's Mesos health check or its image's. A task without one is healthy. */
export function checkedHealth(hasHealthCheck: boolean, status: TaskStatus | null): TaskHealth {
  if (status?.healthy !== undefined) return status.healthy ? "healthy" : "unhealthy";
  const isPending = hasHealthCheck || labelValue(status ?? {}, HEALTHCHECK_STATUS_LABEL) === "true";
  return isPending ? "pending" : "healthy";
}

/** Returns null if the task uses the agent's addresses. */
function addressesOf(status: TaskStatus | null, sources: readonly IpSource[]): readonly string[] | null {
  for (const source of sources) {
    if (source === "host") return null;
    const found =
      source === "netinfo" ? networkAddresses(status) : labeledAddress(status, ADDRESS_LABELS[source]);
    if (found.length > 0) return found;
  }
  return null;
}

function networkAddresses(status: TaskStatus | null): readonly string[] {
  const networks = status?.container_status?.network_infos ?? [];
  // On the cluster network, a container has the same address in each of its networks.
  const hidden = networks.filter(isBehindAgent).flatMap(addressesIn);
  return networks.flatMap(addressesIn).filter((address) => !hidden.includes(address));
}

function addressesIn({ ip_addresses = [] }: NetworkInfo): readonly string[] {
  return ip_addresses.flatMap(({ ip_address = "" }) => ip_address || []);
}

/** Such a network is unreachable from other machines. Its ports are published on the agent's address. */
function isBehindAgent({ name, port_mappings = [] }: NetworkInfo): boolean {
  return name === BRIDGE || port_mappings.length > 0;
}

function labeledAddress(status: TaskStatus | null, name: string): readonly string[] {
  const labels = status?.labels?.labels ?? [];
  return labels.flatMap(({ key, value = "" }) => (key === name && value !== "" ? [value] : []));
}

const TCP = ["tcp"];
const UDP = ["udp"];
const BOTH = ["tcp", "udp"];

/** A port without a protocol gets both. */
function protocolsOf(text: string): readonly string[] {
  const [isTcp, isUdp] = [/\btcp\b/i.test(text), /\budp\b/i.test(text)];
  return isTcp === isUdp ? BOTH : isTcp ? TCP : UDP;
}

function portOf({ number, name = "", protocol = "", labels }: Port): TaskPort {
  return {
    number,
    protocols: protocolsOf(protocol),
    name: toLabel(name),
    isHostPort: labels?.labels?.some(({ key, value }) => key === SCOPE_LABEL && value === "host") === true,
  };
}

function resourcePorts(resources: readonly Resource[]): readonly number[] {
  const ports: number[] = [];
  for (const { name, ranges } of resources) {
    if (name !== "ports") continue;
    for (const { begin, end } of ranges?.range ?? []) {
      for (let port = begin; port <= end && ports.length < SRV_PORTS_MAX; port++) ports.push(port);
    }
  }
  return ports;
}
