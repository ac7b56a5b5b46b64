// The default bridge network, which needs no configuration. Containers can reach each other and external hosts, and
// other hosts can reach their mapped ports. Agents on one host with the same subnet share the bridge.
import { createHash } from "node:crypto";
import { readFile } from "node:fs/promises";
import { ipVersionOf } from "../../kernel/address.ts";
import { ipv4ToNumber, numberToIpv4 } from "../../kernel/cidr.ts";
import type { Attachment } from "./attachment.ts";
import type { NetworkConfiguration } from "./configurations.ts";

/** IPv4. */
export interface Subnet {
  readonly address: number;
  readonly prefix: number;
}

export interface Bridge {
  readonly device: string;
  /** CIDR notation. */
  readonly subnet: string;
  readonly gateway: string;
}

interface Route extends Subnet {
  readonly device: string;
}

export const ETHERNET_MTU = 1500;
const ROUTES_FILE = "/proc/net/route";
/** Tried in order if no subnet is configured: 10.209.0.0/16 to 10.239.0.0/16. */
const CANDIDATES = Array.from(
  { length: 31 },
  (_, i): Subnet => ({ address: addressOf(10, 209 + i), prefix: 16 }),
);
/** Leaves addresses for at least a few containers. */
const PREFIX_MAX = 29;
const PREFIX_MIN = 8;

function addressOf(a: number, b: number, c = 0, d = 0): number {
  return a * 2 ** 24 + b * 2 ** 16 + c * 2 ** 8 + d;
}

/**
 * Parses CIDR notation such as `10.209.0.0/16`.
 * @throws Error if it is invalid
 */
export function parseSubnet(text: string): Subnet {
  const match = /^\s*(\d{1,3})\.(\d{1,3})\.(\d{1,3})\.(\d{1,3})\/(\d{1,2})\s*$/.exec(text);
  const [a = 256, b = 256, c = 256, d = 256, prefix = 33] = (match ?? []).slice(1).map(Number);
  if ([a, b, c, d].some((part) => part > 255) || prefix < PREFIX_MIN || prefix > PREFIX_MAX) {
    throw new Error(
      `"${text}" is not an IPv4 subnet such as 10.209.0.0/16 with a prefix length from ${PREFIX_MIN} to ${PREFIX_MAX}`,
    );
  }
  return { address: networkOf(addressOf(a, b, c, d), prefix), prefix };
}

function networkOf(address: number, prefix: number): number {
  const size = 2 ** (32 - prefix);
  return Math.floor(address / size) * size;
}

export function formatSubnet({ address, prefix }: Subnet): string {
  return `${numberToIpv4(address)}/${prefix}`;
}

/**
 * Rejects if the subnet overlaps with a route of this host.
 * @param subnet null to use the first candidate without a conflict
 */
export async function defaultBridge(
  subnet: Subnet | null,
  hasPortMappings: boolean,
  mtu = ETHERNET_MTU,
): Promise<NetworkConfiguration> {
  const routes = await readRoutes();
  const free = (subnet === null ? CANDIDATES : [subnet]).find(
    (each) => findConflictingRoute(each, routes) === undefined,
  );
  if (free !== undefined) return bridgeConfiguration(free, hasPortMappings, mtu);
  if (subnet === null)
    throw new Error("all default bridge subnets overlap with routes of this host: set --bridge-subnet");
  const conflict = findConflictingRoute(subnet, routes);
  const where = conflict === undefined ? "" : `${formatSubnet(conflict)} on ${conflict.device}`;
  throw new Error(`--bridge-subnet ${formatSubnet(subnet)} overlaps with ${where}`);
}

/** Ignores the default route and the bridge's own route, which exists once a container has been attached. */
function findConflictingRoute(subnet: Subnet, routes: readonly Route[]): Route | undefined {
  return routes.find(
    (route) => route.prefix > 0 && route.device !== bridgeName(subnet) && overlaps(route, subnet),
  );
}

export function overlaps(a: Subnet, b: Subnet): boolean {
  const prefix = Math.min(a.prefix, b.prefix);
  return networkOf(a.address, prefix) === networkOf(b.address, prefix);
}

/** @param subnet in CIDR notation */
export function isInSubnet(address: string, subnet: string): boolean {
  if (ipVersionOf(address) !== 4) return false;
  return overlaps({ address: ipv4ToNumber(address), prefix: 32 }, parseSubnet(subnet));
}

export async function readRoutes(): Promise<readonly Route[]> {
  return parseRoutes(await readFile(ROUTES_FILE, "latin1"));
}

/**
 * Parses /proc/net/route. Columns: device, destination, gateway, flags, …, mask. Numbers are little-endian hexadecimal.
 */
export function parseRoutes(table: string): readonly Route[] {
  return table
    .trim()
    .split("\n")
    .slice(1)
    .map((line) => line.trim().split(/\s+/))
    .map(([device = "", destination = "", , , , , , mask = ""]) => ({
      device,
      address: littleEndian(destination),
      prefix: littleEndian(mask).toString(2).replaceAll("0", "").length,
    }));
}

function littleEndian(hex: string): number {
  return Number.parseInt(hex.match(/../g)?.toReversed().join("") ?? "0", 16);
}

/** Linux limits interface names to 15 characters. */
function bridgeName(subnet: Subnet): string {
  return `tepui-${createHash("sha256").update(formatSubnet(subnet)).digest("hex").slice(0, 8)}`;
}

/** @param name of a network or a device */
export function isDefaultBridge(name: string): boolean {
  return /^tepui-[0-9a-f]{8}$/.test(name);
}

/** Returns null if the attachment is to another network than the default bridge. */
export function bridgeOf({ network, plugins }: Attachment): Bridge | null {
  if (!isDefaultBridge(network)) return null;
  const ipam = plugins[0]?.ipam as { ranges?: { subnet?: string }[][] } | undefined;
  const subnet = ipam?.ranges?.[0]?.[0]?.subnet;
  if (subnet === undefined) return null;
  return { device: network, subnet, gateway: numberToIpv4(parseSubnet(subnet).address + 1) };
}

function bridgeConfiguration(subnet: Subnet, hasPortMappings: boolean, mtu: number): NetworkConfiguration {
  const device = bridgeName(subnet);
  const ipam = {
    type: "host-local",
    ranges: [[{ subnet: formatSubnet(subnet) }]],
    routes: [{ dst: "0.0.0.0/0" }],
  };
  return {
    name: device,
    versions: ["0.4.0"],
    plugins: [
      {
        type: "bridge",
        bridge: device,
        mtu,
        isGateway: true,
        // firewall.ts masquerades the whole subnet, with a rule that it can restore after a flush.
        ipMasq: false,
        // Lets a container reach its own mapped ports.
        hairpinMode: true,
        capabilities: { ips: true },
        ipam,
      },
      // portmap is slow even without any mappings.
      ...(hasPortMappings ? [{ type: "portmap", capabilities: { portMappings: true } }] : []),
    ],
  };
}
