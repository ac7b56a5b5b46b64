// The host's ends of the containers' veth pairs, as the ptp plugin configures them. A link that goes down loses its route,
// so its alias records the container's address. This also covers the containers that an executor starts itself.
import {
  forwardingRepairs,
  type Link,
  queryIp,
  type Repair,
  type Route,
  repairWith,
} from "../networks/host-repairs.ts";
import { contains, gatewayOf } from "./layout.ts";
import { VXLAN_DEVICE } from "./limits.ts";

const ALIAS_PREFIX = "tepui:";

export interface ContainerLink {
  readonly device: string;
  /** The container's address. */
  readonly address: string;
  readonly hasAlias: boolean;
  readonly isUp: boolean;
  readonly hasGateway: boolean;
  readonly hasRoute: boolean;
}

/** Omits a link until the plugin has added its route, which is its last step. */
export async function readContainerLinks(subnet: string): Promise<readonly ContainerLink[]> {
  const [links, withGateway, routes] = await queryIp<[Link, Link, Route]>([
    "link show type veth",
    `address show to ${gatewayOf(subnet)}`,
    `route show root ${subnet}`,
  ]);
  const routed = new Map(routes.filter(({ dst }) => !dst.includes("/")).map(({ dev, dst }) => [dev, dst]));
  const destinations = new Set(routed.values());
  const gateways = new Set(withGateway.map(({ ifname }) => ifname));
  return links.flatMap(({ ifname: device, ifalias = "", flags }) => {
    const hasAlias = ifalias.startsWith(ALIAS_PREFIX);
    const address = hasAlias ? ifalias.slice(ALIAS_PREFIX.length) : routed.get(device);
    if (address === undefined || !device.startsWith("veth")) return [];
    const state = { isUp: flags.includes("UP"), hasGateway: gateways.has(device) };
    return [{ device, address, hasAlias, ...state, hasRoute: destinations.has(address) }];
  });
}

/** Not a repair of a fault: every new link needs it. */
export function aliasRepairs(links: readonly ContainerLink[]): readonly Repair[] {
  return repairWith(
    "container",
    "a container's link has no alias",
    links
      .filter(({ hasAlias }) => !hasAlias)
      .map(({ device, address }) => `link set ${device} alias ${ALIAS_PREFIX}${address}`),
  );
}

/** Brings the links up, with their addresses and routes. */
export function linkStateRepairs(subnet: string, links: readonly ContainerLink[]): readonly Repair[] {
  const gateway = gatewayOf(subnet);
  const commands = inSubnet(subnet, links).flatMap(({ device, address, isUp, hasGateway, hasRoute }) => [
    ...(isUp ? [] : [`link set ${device} up`]),
    ...(hasGateway ? [] : [`address replace ${gateway}/32 dev ${device}`]),
    ...(hasRoute ? [] : [`route replace ${address} dev ${device} scope host`]),
  ]);
  return repairWith("container", "a container's link is down, or has lost its address or route", commands);
}

/** @param underlay the device on which the responses to containers' outgoing connections arrive */
export async function containerLinkRepairs(
  subnet: string,
  links: readonly ContainerLink[],
  underlay: string,
): Promise<readonly Repair[]> {
  const devices = inSubnet(subnet, links).map(({ device }) => device);
  if (devices.length === 0) return [];
  return [
    ...linkStateRepairs(subnet, links),
    ...(await forwardingRepairs([VXLAN_DEVICE, underlay, ...devices])),
  ];
}

/** A container from before the agent's subnet changed stays cut off. */
function inSubnet(subnet: string, links: readonly ContainerLink[]): readonly ContainerLink[] {
  return links.filter(({ address }) => contains(subnet, address));
}
