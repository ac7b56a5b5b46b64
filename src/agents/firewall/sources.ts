// The addresses of local networks that firewalld must forward. The cluster network adds its own range.
import { CNI_NETWORK } from "../cluster-network/layout.ts";
import { type Attachment, isDefaultFirewall } from "../networks/attachment.ts";
import { formatSubnet, isDefaultBridge, readRoutes } from "../networks/default-bridge.ts";
import { addressesIn, gatewaysIn } from "../networks/results.ts";
import { type Source, subnetSource } from "./firewalld.ts";

/** Includes the host's bridges that have no container, because addresses of earlier ones may still be trusted. */
export async function localSources(attachments: readonly Attachment[]): Promise<readonly Source[]> {
  const bridges = (await readRoutes()).filter(({ device }) => isDefaultBridge(device));
  return [...bridges.map(formatSubnet).map(subnetSource), ...attachments.flatMap(customSources)];
}

/** A container's addresses on a custom network that asks for forwarding with the CNI firewall plugin. */
export function customSources({ network, plugins, result }: Attachment): readonly Source[] {
  if (network === CNI_NETWORK || isDefaultBridge(network) || !plugins.some(isDefaultFirewall)) return [];
  return addressesIn(result).map(({ ip_address: address = "" }) => ({
    address,
    gateways: gatewaysIn(result).filter((gateway) => gateway.includes(":") === address.includes(":")),
  }));
}
