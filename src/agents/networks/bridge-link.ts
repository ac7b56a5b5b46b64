// The default bridge's device and ports, as the bridge plugin configures them.

import type { Attachment } from "./attachment.ts";
import { type Bridge, bridgeOf } from "./default-bridge.ts";
import { bridgeMtu } from "./host-interfaces.ts";
import {
  forwardingRepairs,
  type Link,
  queryIp,
  type Repair,
  type Route,
  repairWith,
  sysctlRepairs,
} from "./host-repairs.ts";

/** From the plugin's result. */
interface Interface {
  readonly name?: string;
  readonly mac?: string;
  /** The network namespace of the container's end. */
  readonly sandbox?: string;
}

export function bridgesOf(attachments: readonly Attachment[]): readonly Bridge[] {
  const bridges = attachments.flatMap((attachment) => bridgeOf(attachment) ?? []);
  return [...new Map(bridges.map((each) => [each.device, each])).values()];
}

/** @param attachments of the running containers */
export async function bridgeRepairs(
  bridge: Bridge,
  attachments: readonly Attachment[],
): Promise<readonly Repair[]> {
  const { device, subnet, gateway } = bridge;
  const own = attachments.filter((attachment) => bridgeOf(attachment)?.device === device);
  const interfaces = own.flatMap(interfacesOf);
  const [bridges, veths, withGateway, routes] = await queryIp<[Link, Link, Link, Route]>([
    "link show type bridge",
    "link show type veth",
    `address show to ${gateway}`,
    `route show exact ${subnet}`,
  ]);
  const link = bridges.find(({ ifname }) => ifname === device);
  const hasGateway = withGateway.some(({ ifname }) => ifname === device);
  // The containers have the gateway's MAC address in their ARP caches.
  const mac = interfaces.findLast(({ name }) => name === device)?.mac;
  const isUp = link?.flags.includes("UP") === true;
  const hasRoute = routes.some(({ dev }) => dev === device);
  const commands = [
    ...(link === undefined ? [`link add ${device} ${mac ? `address ${mac} ` : ""}type bridge`] : []),
    ...(isUp ? [] : [`link set ${device} up`]),
    ...(hasGateway ? [] : [`address replace ${subnet.replace(/^[^/]+/, gateway)} broadcast + dev ${device}`]),
    ...(hasRoute ? [] : [`route replace ${subnet} dev ${device} proto kernel scope link src ${gateway}`]),
  ];
  const names = new Set(interfaces.map(({ name }) => name));
  const ports = veths
    .filter(({ ifname }) => ifname.startsWith("veth") && names.has(ifname))
    .filter(({ master, flags }) => master !== device || !flags.includes("UP"))
    .flatMap(({ ifname }) => [
      `link set ${ifname} master ${device} up`,
      `link set ${ifname} type bridge_slave hairpin on`,
    ]);
  const isPublished = own.some(({ capabilities }) => "portMappings" in capabilities);
  return [
    ...repairWith(
      "ip",
      `the bridge ${device} is missing or down, or has lost its address or route`,
      commands,
    ),
    ...repairWith("container", `containers are disconnected from the bridge ${device}`, ports),
    ...mtuRepairs(own, [...veths, ...bridges], await bridgeMtu()),
    ...(await forwardingRepairs([device])),
    // portmap needs it for connections to 127.0.0.1.
    ...(isPublished ? await sysctlRepairs(`conf/${device}/route_localnet`) : []),
  ];
}

function interfacesOf({ result }: Attachment): readonly Interface[] {
  return (result?.interfaces ?? []) as readonly Interface[];
}

/** Changes the containers' ends first, because only the host's links show whether a repair is needed. */
function mtuRepairs(
  attachments: readonly Attachment[],
  links: readonly Link[],
  mtu: number,
): readonly Repair[] {
  const wrong = new Set(links.filter((link) => link.mtu !== mtu).map(({ ifname }) => ifname));
  const isWrong = ({ name = "", sandbox }: Interface) => sandbox === undefined && wrong.has(name);
  const affected = attachments
    .map(interfacesOf)
    .filter((each) => each.some(isWrong))
    .flat();
  const problem = `the bridge network does not have the MTU of the host's network, ${mtu}`;
  const command = ({ name }: Interface) => `link set ${name} mtu ${mtu}`;
  return [
    ...affected.flatMap((each): Repair[] =>
      each.sandbox === undefined
        ? []
        : [{ kind: "container", problem, namespace: each.sandbox, commands: [command(each)] }],
    ),
    ...repairWith("container", problem, [...new Set(affected.filter(isWrong).map(command))]),
  ];
}
