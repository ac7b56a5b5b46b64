// The addresses that an agent uses on the cluster network, and the CNI configuration that follows from them.
import type { NetworkConfig } from "../../contract/cluster-network.ts";
import { numberToIpv4 } from "../../kernel/cidr.ts";
import type { NetworkConfiguration } from "../networks/configurations.ts";
import { parseSubnet } from "../networks/default-bridge.ts";

export interface Layout extends Pick<NetworkConfig, "range" | "virtualRange" | "encryption"> {
  readonly subnet: string;
  /** The agent's VXLAN endpoint. */
  readonly address: string;
}

/** The name under which the CNI plugins know the cluster network and all named networks. */
export const CNI_NETWORK = "tepui-cluster";
export const CNI_PLUGINS = ["loopback", "ptp", "host-local", "portmap"];

/** The host's own address in a subnet. */
export function gatewayOf(subnet: string): string {
  return numberToIpv4(parseSubnet(subnet).address + 1);
}

/** The address at which an agent receives VXLAN packets inside WireGuard. No container gets a subnet's first address. */
export function tunnelAddressOf(subnet: string): string {
  return numberToIpv4(parseSubnet(subnet).address);
}

export function contains(subnet: string, address: string): boolean {
  return gatewayOf(subnet.replace(/^[^/]+/, address)) === gatewayOf(subnet);
}

interface CniOptions {
  readonly mtu: number;
  /** Where host-local records the addresses in use. */
  readonly leasesDir: string;
  readonly hasPortMappings: boolean;
  /** The addresses to assign. The default is the whole subnet. */
  readonly only?: readonly string[];
}

/**
 * Uses `ptp` instead of a bridge, so that the host also routes the traffic between its own containers. NAT and
 * isolation then apply to it without br_netfilter, and a container cannot claim its neighbor's address with ARP.
 */
export function cniConfiguration(
  { subnet, range, virtualRange }: Layout,
  { mtu, leasesDir, hasPortMappings, only }: CniOptions,
): NetworkConfiguration {
  // The ranges have their own routes, because another interface of the container may have the default route.
  const routes = [range, virtualRange, "0.0.0.0/0"].map((dst) => ({ dst }));
  const assignable = only?.map((address) => ({ subnet, rangeStart: address, rangeEnd: address }));
  const ipam = { type: "host-local", ranges: [assignable ?? [{ subnet }]], routes, dataDir: leasesDir };
  return {
    name: CNI_NETWORK,
    versions: ["0.4.0"],
    plugins: [
      { type: "ptp", mtu, ipMasq: false, capabilities: { ips: true }, ipam },
      ...(hasPortMappings ? [{ type: "portmap", capabilities: { portMappings: true } }] : []),
    ],
  };
}
