// Resolves the network address and the container path that a task's checks target.
import type { NetworkInfoProtocol } from "../../contract/types.ts";
import type { ContainerPath } from "../container-orders.ts";
import type { Core } from "../core.ts";
import type { ContainerRecord } from "../records.ts";
import type { AskedServer } from "./question.ts";

/**
 * As in Mesos, a check targets the loopback address of the task's own network, because some servers listen only there.
 */
export function placeOf(
  { containerId, spec, networks = [] }: ContainerRecord,
  protocol: NetworkInfoProtocol,
): Pick<AskedServer, "host" | "network"> {
  const host = protocol === "IPv6" ? "::1" : "127.0.0.1";
  if (spec.network === undefined) return { host };
  const addresses = networks.flatMap(({ ip_addresses = [] }) => ip_addresses);
  const found = addresses.find((address) => (address.protocol ?? "IPv4") === protocol);
  return { host, network: { owner: spec.network.owner ?? containerId, address: found?.ip_address ?? null } };
}

/** Returns the path by which agent API clients address the container. */
export function pathOf(core: Core, { containerId, name, parent }: ContainerRecord): ContainerPath {
  const around = parent === undefined ? undefined : core.containers.get(parent);
  return around === undefined ? [containerId] : [...pathOf(core, around), name ?? containerId];
}
