// The VXLAN device, and for each peer a route, a neighbor entry and a forwarding entry. A device's MAC address follows
// from its subnet, so the kernel needs no ARP, no learning and no multicast.
import { createHash } from "node:crypto";
import { numberToIpv4, subnetOf } from "../../kernel/cidr.ts";
import { isAtLeast } from "../../kernel/network/encryption-stages.ts";
import {
  type Link,
  queryIp,
  type Repair,
  type Route,
  repairWith,
  routesOf,
  runBatch,
} from "../networks/host-repairs.ts";
import { ROUTES_OUTPUT_BYTES_MAX } from "../networks/limits.ts";
import { runOrThrow } from "../networks/programs.ts";
import { gatewayOf, type Layout, tunnelAddressOf } from "./layout.ts";
import {
  VXLAN_DEVICE as DEVICE,
  VXLAN_ID,
  VXLAN_OVERHEAD_BYTES,
  VXLAN_PORT,
  WIREGUARD_OVERHEAD_BYTES,
  WIREGUARD_PADDING_BYTES,
} from "./limits.ts";

const ROUTE_LINE = new RegExp(`^\\[ROUTE\\](\\S+) via ([\\d.]+) dev ${DEVICE} src (\\S+) onlink$`);
const NEIGHBOR_LINE = new RegExp(
  `^\\[NEIGH\\]([\\d.]+) dev ${DEVICE} +(?:lladdr (\\S+) (NOARP )?PERMANENT|FAILED)$`,
);

type Peer = readonly [subnet: string, endpoint: string | undefined];

export interface Underlay {
  readonly device: string;
  /** The MTU that remains inside VXLAN. */
  readonly mtu: number;
  /** False behind NAT, as with a floating IP. */
  readonly hasAddress: boolean;
}

export interface Tunnel {
  /** See `aliasOf`. Empty if the agent crashed while it created the device. */
  readonly alias: string;
  readonly mtu: number;
  readonly isUp: boolean;
  readonly mac: string | undefined;
  /** Whether its packets have the agent's address as their source. */
  readonly isBound: boolean;
}

/** Inspects the interface that has the agent's address, or else the one that leads to it. Null if there is neither. */
export async function readUnderlay(address: string): Promise<Underlay | null> {
  const [[own], [route]] = await queryIp<[Link, Route]>([`address show to ${address}`, "route show default"]);
  const describe = ({ ifname, mtu }: Link) => ({
    device: ifname,
    mtu: mtu - VXLAN_OVERHEAD_BYTES,
    hasAddress: own !== undefined,
  });
  // An address on the loopback interface is announced through other interfaces.
  if (own !== undefined && !own.flags.includes("LOOPBACK")) return describe(own);
  const [[link]] = await queryIp<[Link]>([`link show dev ${route?.dev ?? "lo"}`]);
  return link === undefined || (own === undefined && route === undefined) ? null : describe(link);
}

/** The largest packet of a container that crosses the underlay in one piece. */
export function containerMtu({ encryption }: Layout, { mtu }: Underlay): number {
  if (!isAtLeast(encryption, "accepting")) return mtu;
  const payload = mtu + VXLAN_OVERHEAD_BYTES - WIREGUARD_OVERHEAD_BYTES;
  return payload - (payload % WIREGUARD_PADDING_BYTES) - VXLAN_OVERHEAD_BYTES;
}

export async function readTunnel(): Promise<Tunnel | null> {
  const [links] = await queryIp<[Link]>(["link show type vxlan"], ["-details"]);
  const link = links.find(({ ifname }) => ifname === DEVICE);
  if (link === undefined) return null;
  const { ifalias: alias = "", mtu, flags, address: mac, linkinfo } = link;
  return { alias, mtu, isUp: flags.includes("UP"), mac, isBound: linkinfo?.info_data?.local !== undefined };
}

function ownerOf(dir: string): string {
  return createHash("sha256").update(dir).digest("hex").slice(0, 12);
}

/** The device's alias records which agent created it, and for which addresses. */
export function aliasOf(dir: string, { address, subnet, range, virtualRange }: Layout): string {
  return [ownerOf(dir), address, subnet, range, virtualRange].join(",");
}

/** The agent's address, from the alias. */
export function addressOf({ alias }: Tunnel): string {
  return alias.split(",")[1] ?? "";
}

export function isOwnedBy({ alias }: Tunnel, dir: string): boolean {
  return alias === "" || alias.startsWith(ownerOf(dir));
}

/** The repairs do not interrupt traffic, unless the device is for other addresses. */
export async function tunnelRepairs(
  layout: Layout,
  peers: ReadonlyMap<string, string>,
  host: { readonly alias: string; readonly tunnel: Tunnel | null; readonly underlay: Underlay },
): Promise<readonly Repair[]> {
  const { alias, tunnel, underlay } = host;
  const mac = macOf(layout.subnet);
  // The agent may have started before the host got its address.
  const isUsable = tunnel?.alias === alias && (tunnel.isBound || !underlay.hasAddress);
  const local = underlay.hasAddress ? `local ${layout.address}` : "";
  const create = [
    ...(tunnel === null ? [] : [`link delete ${DEVICE}`]),
    `link add ${DEVICE} address ${mac} type vxlan id ${VXLAN_ID} dstport ${VXLAN_PORT} ${local} nolearning`,
    `link set ${DEVICE} alias ${alias}`,
  ];
  const isSet = isUsable && tunnel.isUp && tunnel.mtu === underlay.mtu && tunnel.mac === mac;
  const set = `link set ${DEVICE} address ${mac} mtu ${underlay.mtu} up`;
  const wanted = [...ownEntries(layout), ...[...peers].flatMap((peer) => peerEntries(layout, peer))];
  const present = isUsable ? await readEntries(layout) : [];
  // Setting the MAC address flushes the neighbors.
  const kept = isSet ? present : present.filter(({ key }) => !key.startsWith("neighbor"));
  return [
    ...repairWith("ip", `the device ${DEVICE} is missing or has other addresses`, isUsable ? [] : create),
    ...repairWith("ip", `the device ${DEVICE} is down or has other settings`, isSet ? [] : [set]),
    ...entryRepairs(wanted, kept),
  ];
}

/** An address, route, neighbor or forwarding entry of the device. Both fields are parts of a command. */
interface Entry {
  /** The object's type, then its identity. */
  readonly key: string;
  readonly value: string;
}

const entry = {
  address: (address: string): Entry => ({ key: `address ${address}/32`, value: "" }),
  route: ({ dst, gateway, prefsrc }: Route): Entry => ({
    key: `route ${dst}`,
    value: `${gateway === undefined ? "" : `via ${gateway} onlink `}src ${prefsrc}`,
  }),
  neighbor: (address: string, mac = ""): Entry => ({
    key: `neighbor ${address}`,
    value: `lladdr ${mac} nud permanent`,
  }),
  fdb: (mac: string, endpoint = ""): Entry => ({ key: `fdb ${mac}`, value: `dst ${endpoint} permanent` }),
};

/** The routes keep unassigned addresses off the default route, and give the host a source address that peers can reach. */
function ownEntries({ subnet, range, virtualRange }: Layout): readonly Entry[] {
  const prefsrc = gatewayOf(subnet);
  return [entry.address(prefsrc), ...[range, virtualRange].map((dst) => entry.route({ dst, prefsrc }))];
}

function peerEntries(layout: Layout, [subnet, endpoint]: Peer): readonly Entry[] {
  if (subnet === layout.subnet) return [];
  const [gateway, mac] = [gatewayOf(subnet), macOf(subnet)];
  const route = entry.route({ dst: subnet, gateway, prefsrc: gatewayOf(layout.subnet) });
  const destination = isAtLeast(layout.encryption, "sending") ? tunnelAddressOf(subnet) : endpoint;
  return [entry.fdb(mac, destination), entry.neighbor(gateway, mac), route];
}

/** Omits the routes to other ranges, such as that of a Kubernetes node to its Services. */
async function readEntries({ subnet, range, virtualRange }: Layout): Promise<readonly Entry[]> {
  const [[addresses, routes, virtualRoutes, neighbors], fdb] = await Promise.all([
    queryIp<[Link, Route, Route, { dst: string; lladdr?: string }]>([
      `address show dev ${DEVICE} to ${gatewayOf(subnet)}`,
      `${routesOf(DEVICE)} root ${range}`,
      `${routesOf(DEVICE)} exact ${virtualRange}`,
      `neighbor show dev ${DEVICE} nud permanent`,
    ]),
    runOrThrow(["bridge", "-json", "fdb", "show", "dev", DEVICE], {}, "", ROUTES_OUTPUT_BYTES_MAX),
  ]);
  return [
    ...addresses.map(() => entry.address(gatewayOf(subnet))),
    ...[...routes, ...virtualRoutes].map(entry.route),
    ...neighbors.map(({ dst, lladdr }) => entry.neighbor(dst, lladdr)),
    ...(JSON.parse(fdb) as { mac: string; dst?: string }[]).map(({ mac, dst }) => entry.fdb(mac, dst)),
  ];
}

function entryRepairs(wanted: readonly Entry[], present: readonly Entry[]): readonly Repair[] {
  const keys = new Set(wanted.map(({ key }) => key));
  const values = new Map(present.map(({ key, value }) => [key, value]));
  return changeEntries(
    wanted.filter(({ key, value }) => values.get(key) !== value),
    present.filter(({ key }) => !keys.has(key)),
  );
}

function changeEntries(set: readonly Entry[], removed: readonly Entry[]): readonly Repair[] {
  const commands = [
    ...removed.map(({ key }) => `${key.replace(" ", " del ")} dev ${DEVICE}`),
    ...set.map(({ key, value }) => `${key.replace(" ", " replace ")} dev ${DEVICE} ${value}`),
  ];
  const isFdb = (command: string) => command.startsWith("fdb");
  const others = commands.filter((command) => !isFdb(command));
  return [
    ...repairWith("bridge", `forwarding entries of ${DEVICE} are missing or stale`, commands.filter(isFdb)),
    ...repairWith("ip", `routes or neighbors of ${DEVICE} are missing or stale`, others),
  ];
}

/** @param peers subnets with their endpoints; undefined removes the peer */
export function peerChanges(layout: Layout, peers: readonly Peer[]): readonly Repair[] {
  const entries = (isRemoved: boolean) =>
    peers
      .filter(([, endpoint]) => (endpoint === undefined) === isRemoved)
      .flatMap((peer) => peerEntries(layout, peer));
  return changeEntries(entries(false), entries(true));
}

/** Whether a line of `ip monitor` reports that a peer has got its entry, or that an entry of no peer is gone. */
export function agreesWithPeers(line: string, layout: Layout, peers: ReadonlyMap<string, string>): boolean {
  const reported = reportedEntry(line.replace("]Deleted ", "]").trim());
  if (reported === null) return false;
  const subnet = subnetOf(layout.subnet.replace(/^[^/]+/, reported.gateway));
  const entries = peers.has(subnet) ? peerEntries(layout, [subnet, peers.get(subnet)]) : [];
  if (/\]Deleted | FAILED/.test(line)) return entries.length === 0;
  return entries.some(({ key, value }) => key === reported.key && value === reported.value);
}

/** Null unless the line has the form of a peer's entry. */
function reportedEntry(line: string): (Entry & { readonly gateway: string }) | null {
  const [, dst, gateway = "", prefsrc = ""] = ROUTE_LINE.exec(line) ?? [];
  if (dst !== undefined) return { ...entry.route({ dst, gateway, prefsrc }), gateway };
  const [, address, mac = "", isFdb] = NEIGHBOR_LINE.exec(line) ?? [];
  if (address === undefined) return null;
  if (isFdb === undefined) return { ...entry.neighbor(address, mac), gateway: address };
  const octets = mac.split(":").slice(2).join("");
  return { ...entry.fdb(mac, address), gateway: numberToIpv4(Number.parseInt(octets, 16)) };
}

/** Its addresses, routes and peers disappear with it. */
export async function deleteTunnel(): Promise<void> {
  await runBatch("ip", [`link delete ${DEVICE}`]);
}

function macOf(subnet: string): string {
  const octets = gatewayOf(subnet).split(".");
  return ["02", "54", ...octets.map((octet) => Number(octet).toString(16).padStart(2, "0"))].join(":");
}
