// The WireGuard device, through which the VXLAN packets travel while the network is encrypted. The VXLAN device and the
// containers' routes stay as they are, so conntrack keeps every connection across a change.
import { existsSync } from "node:fs";
import { WIREGUARD_PORT } from "../../contract/cluster-network.ts";
import { isAtLeast } from "../../kernel/network/encryption-stages.ts";
import {
  type Link,
  queryIp,
  type Repair,
  type Route,
  repairWith,
  routesOf,
  sysctlRepairs,
} from "../networks/host-repairs.ts";
import { runProgram } from "../networks/programs.ts";
import { findInstalled } from "../runtimes/programs.ts";
import { type Layout, tunnelAddressOf } from "./layout.ts";
import {
  BLACKHOLE_METRIC,
  WIREGUARD_DEVICE as DEVICE,
  WIREGUARD_DUMP_BYTES_MAX,
  WIREGUARD_KEEPALIVE_SECONDS,
  WIREGUARD_PEERS_PER_COMMAND_MAX,
} from "./limits.ts";
import type { NetworkTable } from "./table.ts";

export type Peers = Pick<NetworkTable, "peers" | "publicKeys">;

export interface OwnKey {
  readonly file: string;
  readonly publicKey: string;
}

interface Device {
  readonly publicKey: string;
  readonly port: number;
  readonly peers: ReadonlyMap<string, { readonly allowed: string; readonly hasHandshake: boolean }>;
}

/** wireguard-go forks a daemon, which outlives the agent and exits when its device is deleted. */
const CREATE = `ip link add ${DEVICE} type wireguard 2>/dev/null || exec setsid --wait wireguard-go ${DEVICE} >&2`;
/** AppArmor on Ubuntu lets wg open no key file outside /etc/wireguard, so the key goes through a pipe, as in wg-quick. */
const SET_KEY = `key=$(cat "$0") && echo "$key" | wg set ${DEVICE} private-key /dev/stdin`;
const LOOSE_REVERSE_PATH = "2";

/** @returns why this host cannot run WireGuard, or null. It loads no module. */
export async function findMissingWireguard(): Promise<string | null> {
  if ((await findInstalled("wg")) === undefined)
    return 'the program "wg" was not found; install the package wireguard-tools';
  if (existsSync("/sys/module/wireguard")) return null;
  if ((await findInstalled("wireguard-go")) !== undefined && existsSync("/dev/net/tun")) return null;
  const probe = await runProgram(["modprobe", "--dry-run", "--quiet", "wireguard"]).catch(() => null);
  return probe?.succeeded === true
    ? null
    : "the kernel has no WireGuard module; install the package wireguard-go, which needs /dev/net/tun";
}

/** Null if the device is missing, or its wireguard-go does not respond. */
async function readDevice(): Promise<Device | null> {
  const { succeeded, stdout } = await runProgram(
    ["wg", "show", DEVICE, "dump"],
    {},
    "",
    WIREGUARD_DUMP_BYTES_MAX,
  );
  if (!succeeded) return null;
  const [[, publicKey = "", port] = [], ...rows] = stdout
    .trim()
    .split("\n")
    .map((line) => line.split("\t"));
  const peers = rows.map(
    ([key = "", , , allowed = "", handshake]) =>
      [key, { allowed: allowed.split(",").toSorted().join(), hasHandshake: handshake !== "0" }] as const,
  );
  return { publicKey, port: Number(port), peers: new Map(peers) };
}

/** The other agents that have a key. */
function keyedPeers({ subnet: own }: Layout, { peers, publicKeys }: Peers) {
  return [...peers].flatMap(([subnet, address]) => {
    const key = publicKeys.get(subnet);
    // A VXLAN packet has the agent's address as its source, or behind NAT its tunnel address.
    const allowed = [`${address}/32`, `${tunnelAddressOf(subnet)}/32`].toSorted().join();
    return key === undefined || subnet === own ? [] : { subnet, address, key, allowed };
  });
}

/** The subnets of the peers with which the device has had no handshake. */
export async function findUnreached(layout: Layout, table: Peers): Promise<readonly string[]> {
  const device = await readDevice();
  return keyedPeers(layout, table)
    .filter(({ key }) => device?.peers.get(key)?.hasHandshake !== true)
    .map(({ subnet }) => subnet);
}

/**
 * Keeps packets for containers off the default route while the VXLAN device is missing. systemd-networkd removes the routes
 * of other programs unless their protocol is `kernel`.
 * @param range undefined removes the route
 */
export async function blackholeRepairs(range: string | undefined): Promise<readonly Repair[]> {
  const [routes] = await queryIp<[Route]>([`route show type blackhole metric ${BLACKHOLE_METRIC}`]);
  const route = (dst: string) => `blackhole ${dst} metric ${BLACKHOLE_METRIC} proto kernel`;
  return repairWith("ip", "the route that discards clear text is missing or stale", [
    ...routes.filter(({ dst }) => dst !== range).map(({ dst }) => `route delete ${route(dst)}`),
    ...(range === undefined || routes.some(({ dst }) => dst === range) ? [] : [`route add ${route(range)}`]),
  ]);
}

async function readLink(): Promise<Link | undefined> {
  const [links] = await queryIp<[Link]>(["link show"]);
  return links.find(({ ifname }) => ifname === DEVICE);
}

export async function removalRepairs(): Promise<readonly Repair[]> {
  const commands = (await readLink()) === undefined ? [] : [`link delete ${DEVICE}`];
  return repairWith("ip", `the device ${DEVICE} is left over`, commands);
}

/**
 * The repairs do not disturb the sessions with the peers that are right.
 * @param mtu the underlay's. The device then takes every VXLAN packet, also of containers that are older than the encryption,
 * and the host fragments the encrypted packet if necessary.
 */
export async function wireguardRepairs(
  layout: Layout,
  table: Peers,
  key: OwnKey | null,
  mtu: number,
): Promise<readonly Repair[]> {
  if (!isAtLeast(layout.encryption, "accepting")) return await removalRepairs();
  if (key === null) throw new Error("the agent has no WireGuard key");
  const [link, device] = await Promise.all([readLink(), readDevice()]);
  const isUsable = link !== undefined && device !== null;
  const create: Repair = {
    kind: "program",
    problem: `the device ${DEVICE} is missing`,
    argv: ["sh", "-c", CREATE],
  };
  const isSet = isUsable && link.mtu === mtu && link.flags.includes("UP");
  return [
    ...(isUsable ? [] : [...(await removalRepairs()), create]),
    ...repairWith(
      "ip",
      `the device ${DEVICE} is down or has another MTU`,
      isSet ? [] : [`link set ${DEVICE} mtu ${mtu} up`],
    ),
    // A peer's packets have its address as their source, which is routed through the underlay.
    ...(await sysctlRepairs(`conf/${DEVICE}/rp_filter`, LOOSE_REVERSE_PATH, !isUsable)),
    ...(await routeRepairs(layout, table, isUsable)),
    ...peerRepairs(layout, table, key, isUsable ? device : null),
  ];
}

/** Without these routes, the tunnel addresses are routed to the VXLAN device, which discards its own packets. */
async function routeRepairs(layout: Layout, table: Peers, exists: boolean): Promise<readonly Repair[]> {
  const own = tunnelAddressOf(layout.subnet);
  const [links, routes] = exists
    ? await queryIp<[Link, Route]>([`address show dev ${DEVICE} to ${own}`, routesOf(DEVICE)])
    : [[], []];
  const wanted = new Set(keyedPeers(layout, table).map(({ subnet }) => tunnelAddressOf(subnet)));
  const present = new Set(links.length === 0 ? [] : routes.map(({ dst }) => dst));
  return repairWith("ip", `the address or routes of ${DEVICE} are missing or stale`, [
    ...(links.length === 0 ? [`address flush dev ${DEVICE}`, `address add ${own}/32 dev ${DEVICE}`] : []),
    ...[...present].filter((dst) => !wanted.has(dst)).map((dst) => `route delete ${dst} dev ${DEVICE}`),
    ...[...wanted]
      .filter((dst) => !present.has(dst))
      .map((dst) => `route replace ${dst} dev ${DEVICE} src ${own}`),
  ]);
}

function peerRepairs(layout: Layout, table: Peers, key: OwnKey, device: Device | null): readonly Repair[] {
  // The device keeps its old key until the peers are told the new one.
  const isKeyRight =
    device !== null && [table.publicKeys.get(layout.subnet), key.publicKey].includes(device.publicKey);
  const isAnnounced = table.publicKeys.get(layout.subnet) === key.publicKey;
  const setsKey = device?.publicKey !== key.publicKey && (isAnnounced || !isKeyRight);
  const wanted = keyedPeers(layout, table);
  // A peer that is added starts a handshake at once, which a new key needs.
  const kept = new Set(
    wanted
      .filter((peer) => !setsKey && device?.peers.get(peer.key)?.allowed === peer.allowed)
      .map((peer) => peer.key),
  );
  const removals = [...(device?.peers.keys() ?? [])]
    .filter((each) => !kept.has(each))
    .map((each) => ["peer", each, "remove"]);
  const additions = wanted
    .filter((peer) => !kept.has(peer.key))
    .map((peer) => [
      ...["peer", peer.key, "endpoint", `${peer.address}:${WIREGUARD_PORT}`, "allowed-ips", peer.allowed],
      ...["persistent-keepalive", `${WIREGUARD_KEEPALIVE_SECONDS}`],
    ]);
  const problem = `the key, port or peers of ${DEVICE} are missing or stale`;
  return [
    ...inCommands(removals),
    ...(setsKey ? [["sh", "-c", SET_KEY, key.file]] : []),
    ...inCommands(device?.port === WIREGUARD_PORT ? [] : [["listen-port", `${WIREGUARD_PORT}`]]),
    ...inCommands(additions),
  ].map((argv) => ({ kind: "program", problem, argv }));
}

/** @param peers the arguments for each peer */
function* inCommands(peers: readonly (readonly string[])[]): Generator<readonly string[]> {
  for (let at = 0; at < peers.length; at += WIREGUARD_PEERS_PER_COMMAND_MAX)
    yield ["wg", "set", DEVICE, ...peers.slice(at, at + WIREGUARD_PEERS_PER_COMMAND_MAX).flat()];
}
