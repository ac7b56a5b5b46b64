// Assigns the host ports of an offer to the ports that tasks publish.

import { hostAddressLabel } from "../../../contract/host-address-label.ts";
import type { NetworkInfo, Offer, Resource } from "../../../contract/types.ts";
import { WEB_PORTS } from "../../../placement/resources/ports.ts";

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

/** Tracks which ports of an offer are still free while tasks are placed on it. */
export class OfferedPorts {
  readonly #ranges: readonly { readonly begin: number; readonly end: number }[];
  readonly #taken = new Set<number>();

  constructor({ resources = [] }: Offer) {
    const ports = resources.filter(({ name }) => name === "ports");
    this.#ranges = ports.flatMap(({ ranges }) => ranges?.range ?? []);
  }

  /** Reserves and returns a host port for each entry. Returns null, and reserves nothing, if any is unavailable. */
  take(ports: readonly PublishedPort[] = []): readonly number[] | null {
    const chosen = this.#choose(ports);
    for (const port of chosen ?? []) this.#taken.add(port);
    return chosen;
  }

  has(ports: readonly PublishedPort[] = []): boolean {
    return this.#choose(ports) !== null;
  }

  /** The same port number may be requested for several protocols or addresses. */
  #choose(ports: readonly PublishedPort[]): readonly number[] | null {
    const claimed = new Set(ports.flatMap(({ host }) => host ?? []));
    for (const port of claimed) if (!this.#isFree(port)) return null;
    const chosen: number[] = [];
    for (const { host } of ports) {
      const port = host ?? this.#firstFree(claimed);
      if (port === undefined) return null;
      claimed.add(port);
      chosen.push(port);
    }
    return chosen;
  }

  #isFree(port: number): boolean {
    return !this.#taken.has(port) && this.#ranges.some(({ begin, end }) => port >= begin && port <= end);
  }

  #firstFree(claimed: ReadonlySet<number>): number | undefined {
    for (const { begin, end } of this.#ranges) {
      for (let port = begin; port <= end; port++)
        if (!claimed.has(port) && !this.#taken.has(port) && !WEB_PORTS.includes(port)) return port;
    }
    return undefined;
  }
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
