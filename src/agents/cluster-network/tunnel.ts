// The VXLAN device, and for each peer a route, a neighbor entry and a forwarding entry. A device's MAC address follows
// from its subnet, so the kernel needs no ARP, no learning and no multicast.
import { createHash } from "node:crypto";
import { runOrThrow } from "../networks/programs.ts";
import { gatewayOf, type Layout } from "./layout.ts";
import { VXLAN_DEVICE as DEVICE, VXLAN_ID, VXLAN_OVERHEAD_BYTES, VXLAN_PORT } from "./limits.ts";

/** From `ip -json address`. */
interface Link {
  readonly ifname: string;
  readonly mtu: number;
  readonly flags: readonly string[];
  readonly addr_info: readonly { readonly local?: string }[];
}

export interface Underlay {
  /** The MTU that remains for containers. */
  readonly mtu: number;
  /** False behind NAT, as with a floating IP. */
  readonly hasAddress: boolean;
}

export interface Tunnel {
  /** See `aliasOf`. Empty if the agent crashed while it created the device. */
  readonly alias: string;
  readonly mtu: number;
  readonly isUp: boolean;
}

async function queryIp<Row>(...args: readonly string[]): Promise<readonly Row[]> {
  return JSON.parse(await runOrThrow(["ip", "-json", ...args])) as readonly Row[];
}

/** Inspects the interface that has the agent's address, or else the one that leads to it. */
export async function readUnderlay(address: string): Promise<Underlay> {
  const isNamed = ({ ifname }: Partial<Link>) => ifname !== undefined;
  const own = (await queryIp<Link>("address", "show", "to", address)).find(isNamed);
  // An address on the loopback interface is announced through other interfaces.
  if (own !== undefined && !own.flags.includes("LOOPBACK"))
    return { mtu: own.mtu - VXLAN_OVERHEAD_BYTES, hasAddress: true };
  const [route] = await queryIp<{ dev?: string }>("route", "show", "default");
  const [link] = await queryIp<Link>("link", "show", "dev", route?.dev ?? "lo");
  if (link === undefined || (own === undefined && route === undefined))
    throw new Error(`no interface has the agent's address ${address}, and there is no default route`);
  return { mtu: link.mtu - VXLAN_OVERHEAD_BYTES, hasAddress: own !== undefined };
}

export async function readTunnel(): Promise<Tunnel | null> {
  const links = await queryIp<Partial<Link> & { ifalias?: string }>("link", "show", "type", "vxlan");
  const link = links.find(({ ifname }) => ifname === DEVICE);
  if (link === undefined) return null;
  return { alias: link.ifalias ?? "", mtu: link.mtu ?? 0, isUp: link.flags?.includes("UP") === true };
}

function ownerOf(dir: string): string {
  return createHash("sha256").update(dir).digest("hex").slice(0, 12);
}

/** The device's alias records which agent created it, and for which addresses. */
export function aliasOf(dir: string, { address, subnet, range, virtualRange }: Layout): string {
  return [ownerOf(dir), address, subnet, range, virtualRange].join(",");
}

export function isOwnedBy({ alias }: Tunnel, dir: string): boolean {
  return alias === "" || alias.startsWith(ownerOf(dir));
}

export async function createTunnel(layout: Layout, alias: string, underlay: Underlay): Promise<void> {
  const local = underlay.hasAddress ? `local ${layout.address}` : "";
  await batch("ip", [
    `link add ${DEVICE} address ${macOf(layout.subnet)} type vxlan id ${VXLAN_ID} dstport ${VXLAN_PORT} ${local} nolearning`,
    `link set ${DEVICE} alias ${alias}`,
  ]);
}

/** Idempotent, and does not interrupt traffic. Removes the peers that are not listed. */
export async function configureTunnel(
  layout: Layout,
  mtu: number,
  peers: ReadonlyMap<string, string>,
): Promise<void> {
  const gateway = gatewayOf(layout.subnet);
  await batch("ip", [
    `link set ${DEVICE} mtu ${mtu} up`,
    `address replace ${gateway}/32 dev ${DEVICE}`,
    // These keep unassigned addresses off the default route, and give the host a source address that peers can reach.
    ...[layout.range, layout.virtualRange].map(
      (range) => `route replace ${range} dev ${DEVICE} src ${gateway}`,
    ),
  ]);
  const routes = await queryIp<{ dst: string; gateway?: string }>("route", "show", "dev", DEVICE);
  const stale = routes.filter((route) => route.gateway !== undefined && !peers.has(route.dst));
  await updatePeers(layout, [...stale.map(({ dst }) => [dst, undefined] as const), ...peers]);
}

/** @param peers subnets with their endpoints; undefined removes the peer */
export async function updatePeers(
  layout: Layout,
  peers: readonly (readonly [subnet: string, endpoint: string | undefined])[],
): Promise<void> {
  const commands = peers
    .filter(([subnet]) => subnet !== layout.subnet)
    .map(([subnet, endpoint]) => {
      const [via, mac] = [gatewayOf(subnet), macOf(subnet)];
      return endpoint === undefined
        ? {
            bridge: `fdb del ${mac} dev ${DEVICE}`,
            ip: [`route del ${subnet} dev ${DEVICE}`, `neighbor del ${via} dev ${DEVICE}`],
          }
        : {
            bridge: `fdb replace ${mac} dev ${DEVICE} dst ${endpoint} permanent`,
            ip: [
              `neighbor replace ${via} lladdr ${mac} dev ${DEVICE} nud permanent`,
              `route replace ${subnet} via ${via} dev ${DEVICE} onlink src ${gatewayOf(layout.subnet)}`,
            ],
          };
    });
  await batch(
    "bridge",
    commands.map(({ bridge }) => bridge),
  );
  await batch(
    "ip",
    commands.flatMap(({ ip }) => ip),
  );
}

/** Its addresses, routes and peers disappear with it. */
export async function deleteTunnel(): Promise<void> {
  await batch("ip", [`link delete ${DEVICE}`]);
}

function macOf(subnet: string): string {
  const octets = gatewayOf(subnet).split(".");
  return ["02", "54", ...octets.map((octet) => Number(octet).toString(16).padStart(2, "0"))].join(":");
}

async function batch(program: "ip" | "bridge", commands: readonly string[]): Promise<void> {
  if (commands.length > 0) await runOrThrow([program, "-batch", "-"], {}, `${commands.join("\n")}\n`);
}
