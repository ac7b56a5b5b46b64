// The addresses on which a master serves DNS. An agent on the same machine serves port 53 of the containers' gateways,
// with other answers, so the master must never bind those, even while that agent is stopped.
import { lookup } from "node:dns/promises";
import { readdirSync } from "node:fs";
import { hostname, type NetworkInterfaceInfo, networkInterfaces } from "node:os";
import { isInSubnet } from "../../agents/networks/default-bridge.ts";
import type { DnsSettings } from "../../dns/server.ts";
import { ipVersionOf } from "../../kernel/address.ts";
import { detectAddress, isLoopback, resolveHostIp, resolveLoopbackAlias } from "../net/host-ip.ts";

/** An agent's bridges and tunnel, and the host's end of a container's interface as the CNI plugins name it. */
const CONTAINER_DEVICE = /^(tepui-.*|veth[0-9a-f]{8})$/;

export interface MasterAddresses {
  /** `--listen`. */
  readonly listenHost: string;
  readonly advertisedHost: string;
  /** The cluster network's container addresses. An agent puts some of them on the loopback interface. */
  readonly containerRange: string | undefined;
}

export interface HostInterfaces {
  readonly addresses: NodeJS.Dict<readonly NetworkInterfaceInfo[]>;
  /** Empty unless the device is a bridge. */
  portsOf(device: string): readonly string[];
}

/**
 * Expands a wildcard address to the individual addresses. A wildcard socket would conflict with the stub resolver that
 * many machines run on loopback, and could respond from a different address than the one that was queried.
 */
export async function addressesToListenOn(
  { listenHost, advertisedHost, containerRange }: MasterAddresses,
  { addresses, portsOf }: HostInterfaces = { addresses: networkInterfaces(), portsOf: readBridgePorts },
): Promise<readonly string[]> {
  if (listenHost !== "0.0.0.0" && listenHost !== "::")
    return [ipVersionOf(listenHost) === null ? (await lookup(listenHost)).address : listenHost];
  const isForContainers = (device: string, address: string): boolean => {
    const ports = portsOf(device);
    return (
      CONTAINER_DEVICE.test(device) ||
      (ports.length > 0 && ports.every((port) => CONTAINER_DEVICE.test(port))) ||
      (device === "lo" && containerRange !== undefined && isInSubnet(address, containerRange))
    );
  };
  return Object.entries(addresses).flatMap(([device, all = []]) =>
    all
      .filter(({ family, scopeid }) => (listenHost === "::" || family === "IPv4") && !scopeid)
      .map(({ address }) => address)
      .filter((address) => address === advertisedHost || !isForContainers(device, address)),
  );
}

/**
 * Finds the address for this machine's records. Its name may resolve to a loopback address, which clients cannot use.
 * @param hosts the addresses to listen on
 * @param masters their API addresses
 */
export async function withOwnAddress(
  hosts: readonly string[],
  advertisedHost: string,
  masters: readonly string[],
): Promise<Pick<DnsSettings, "hosts" | "own">> {
  if (hosts.every(isLoopback) || isLoopback(advertisedHost)) return { hosts };
  const advertised = await resolveLoopbackAlias(advertisedHost);
  // Frameworks on this machine register under its hostname.
  const alias = advertised ?? (await resolveLoopbackAlias(hostname()));
  const address = (await resolveHostIp(advertisedHost)).ip ?? (await detectAddress(masters));
  // An agent on this machine sends its queries to the advertised name.
  return { hosts: [...new Set(hosts.concat(advertised ?? []))], own: { address, alias } };
}

function readBridgePorts(device: string): readonly string[] {
  try {
    return readdirSync(`/sys/class/net/${device}/brif`);
  } catch {
    return [];
  }
}
