// The ports that a task publishes on its agent.

import { hostAddressLabel } from "../../../contract/host-address-label.ts";
import type { NetworkInfo, Resource } from "../../../contract/types.ts";

/** A container port that is published on a port of the agent. */
export interface PublishedPort {
  /** The port inside the container. */
  readonly container: number;
  /** The port on the agent. Default: any offered port except 80 and 443. */
  readonly host?: number;
  /** The transport protocol. Default: `tcp`. */
  readonly protocol?: "tcp" | "udp" | "sctp";
  /** The agent's address on which the port is published. Default: all addresses. */
  readonly hostAddress?: string;
}

/** For each port, its host port or 0 for any. */
export function requestedPorts(ports: readonly PublishedPort[] = []): readonly number[] {
  return ports.map(({ host = 0 }) => host);
}

export function portsResource(ports: readonly number[]): Resource {
  const range = [...new Set(ports)].sort((a, b) => a - b).map((port) => ({ begin: port, end: port }));
  return { name: "ports", type: "RANGES", ranges: { range } };
}

/** Returns undefined for host networking. */
export function networkInfo(
  name: string | undefined,
  ports: readonly PublishedPort[] = [],
  hostPorts: readonly number[],
): NetworkInfo | undefined {
  const network = name ?? (ports.length > 0 ? "bridge" : "host");
  if (network === "host" && ports.length === 0) return undefined;
  const mappings = ports.map(({ container, protocol = "tcp" }, index) => ({
    host_port: hostPorts[index] ?? 0,
    container_port: container,
    protocol,
  }));
  const labels = ports.flatMap(({ hostAddress, protocol = "tcp" }, index) =>
    hostAddress === undefined
      ? []
      : [{ key: hostAddressLabel(hostPorts[index] ?? 0, protocol), value: hostAddress }],
  );
  return {
    name: network,
    ...(mappings.length === 0 ? {} : { port_mappings: mappings }),
    ...(labels.length === 0 ? {} : { labels: { labels } }),
  };
}
