// Resolves the network address and the container path that a task's checks target.
import type { NetworkInfoProtocol } from "../../contract/types.ts";
import type { ContainerRecord } from "../checkpoints/records.ts";
import type { ContainerPath } from "../supervisor/container-call-types.ts";
import type { Core } from "../supervisor/core.ts";
import type { NetworkProbe } from "./probe.ts";

/**
 * As in Mesos, a check targets the loopback address of the task's own network, because some servers listen only there.
 */
export function probeAddress(
  { containerId, spec, networks = [] }: ContainerRecord,
  protocol: NetworkInfoProtocol,
): Pick<NetworkProbe, "host" | "network"> {
  const host = protocol === "IPv6" ? "::1" : "127.0.0.1";
  if (spec.network === undefined) return { host };
  const addresses = networks.flatMap(({ ip_addresses = [] }) => ip_addresses);
  const found = addresses.find((address) => (address.protocol ?? "IPv4") === protocol);
  return { host, network: { owner: spec.network.owner ?? containerId, address: found?.ip_address ?? null } };
}

/** Returns the path by which agent API clients address the container. */
export function containerPath(core: Core, { containerId, name, parent }: ContainerRecord): ContainerPath {
  const parentContainer = parent === undefined ? undefined : core.containers.get(parent);
  return parentContainer === undefined
    ? [containerId]
    : [...containerPath(core, parentContainer), name ?? containerId];
}
