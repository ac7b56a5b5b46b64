// Compares the host's nftables table, routing rules, links and sysctls with what the cluster network needs. It changes nothing.
import { isAtLeast } from "../../kernel/network/encryption-stages.ts";
import { type Repair, sysctlRepairs } from "../networks/host-repairs.ts";
import { runProgram } from "../networks/programs.ts";
import { type ContainerLink, containerLinkRepairs, readContainerLinks } from "./container-links.ts";
import { guardRepairs, readGuard } from "./guard.ts";
import type { Layout } from "./layout.ts";
import { NFT_TABLE, VXLAN_DEVICE, VXLAN_OVERHEAD_BYTES } from "./limits.ts";
import { requireMark } from "./ruleset.ts";
import type { NetworkTable } from "./table.ts";
import { addressOf, containerMtu, readTunnel, readUnderlay, tunnelRepairs } from "./tunnel.ts";
import { blackholeRepairs, type OwnKey, wireguardRepairs } from "./wireguard.ts";

export interface Inspection {
  /** In order: the host forwards nothing before the routing rules are in place. */
  readonly repairs: readonly Repair[];
  /** What the agent cannot repair. */
  readonly problem: string | null;
  readonly links: readonly ContainerLink[];
  /** The containers' MTU. */
  readonly mtu: number;
  readonly underlayMtu: number;
}

/** @param alias the one that the VXLAN device should have */
export async function inspectHost(
  alias: string,
  layout: Layout,
  peers: ReadonlyMap<string, string>,
  mark: number,
): Promise<Inspection> {
  const { address, range, subnet } = layout;
  const [guard, tunnel, underlay, links] = await Promise.all([
    readGuard(),
    readTunnel(),
    readUnderlay(address),
    readContainerLinks(subnet),
  ]);
  const repairs = await Promise.all([
    guardRepairs(guard, range, mark),
    // After a firewall reload, conntrack guesses each connection's window from its next packet. If that is a retransmission,
    // strict tracking takes all acknowledgements for invalid, and the connection hangs.
    sysctlRepairs("../netfilter/nf_conntrack_tcp_be_liberal"),
    blackholeRepairs(isAtLeast(layout.encryption, "sending") ? range : undefined),
    underlay === null ? [] : tunnelRepairs(layout, peers, { alias, tunnel, underlay }),
    containerLinkRepairs(subnet, links, underlay?.device ?? "lo"),
  ]);
  const isBound = tunnel?.alias === alias && tunnel.isBound;
  const problem =
    underlay === null || (isBound && !underlay.hasAddress)
      ? `no interface has the agent's address ${address}; if it has changed, restart the agent with the new one`
      : null;
  const [mtu, underlayMtu] =
    underlay === null ? [0, 0] : [containerMtu(layout, underlay), underlay.mtu + VXLAN_OVERHEAD_BYTES];
  return { repairs: repairs.flat(), problem, links, mtu, underlayMtu };
}

/** Whether the nftables table exists; with a mark, whether it is the copy that sets this mark. */
export async function hasTable(mark?: number): Promise<boolean> {
  // A dry run, because every list command loads all set elements.
  const command = mark === undefined ? `flush chain ${NFT_TABLE} source_nat` : requireMark(mark);
  return (await runProgram(["nft", "--check", command])).succeeded;
}

/**
 * Inspects the host from outside the agent. Needs root.
 * @returns what is wrong, as sentences for the operator; nothing if the agent has not set the network up
 */
export async function findFaults(table: NetworkTable, key: OwnKey | null): Promise<readonly string[]> {
  const { config, peers } = table;
  if (config?.subnet == null) return [];
  const { subnet } = config;
  const [tunnel, { marks }, links] = await Promise.all([
    readTunnel(),
    readGuard(),
    readContainerLinks(subnet),
  ]);
  if (tunnel === null)
    return marks.length + links.length === 0 ? [] : [`the device ${VXLAN_DEVICE} is missing`];
  const mark = marks.at(-1) ?? 0;
  const layout = { ...config, subnet, address: addressOf(tunnel) };
  const [isCurrent, { repairs, problem, underlayMtu }] = await Promise.all([
    hasTable(marks.at(-1)),
    inspectHost(tunnel.alias, layout, peers, mark),
  ]);
  const encryption = problem === null ? await wireguardRepairs(layout, table, key, underlayMtu) : [];
  return [
    ...(isCurrent ? [] : [`the nftables table ${NFT_TABLE} is missing or is a saved copy`]),
    ...[...repairs, ...encryption].map((repair) => repair.problem),
    ...(problem === null ? [] : [problem]),
  ];
}
