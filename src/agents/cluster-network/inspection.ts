// Compares the host's routing rules, links and sysctls with what the cluster network needs. It changes nothing.
import type { Repair } from "../networks/host-repairs.ts";
import { type ContainerLink, containerLinkRepairs, readContainerLinks } from "./container-links.ts";
import { guardRepairs, readGuard } from "./guard.ts";
import type { Layout } from "./layout.ts";
import { aliasOf, readTunnel, readUnderlay, tunnelRepairs } from "./tunnel.ts";

export interface Inspection {
  /** In order: the host forwards nothing before the routing rules are in place. */
  readonly repairs: readonly Repair[];
  /** What the agent cannot repair. */
  readonly problem: string | null;
  readonly links: readonly ContainerLink[];
  /** The containers' MTU. */
  readonly mtu: number;
}

/** @param dir identifies the agent */
export async function inspectHost(
  dir: string,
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
  const alias = aliasOf(dir, layout);
  const repairs = await Promise.all([
    guardRepairs(guard, range, mark),
    tunnelRepairs(layout, peers, { alias, tunnel, underlay }),
    containerLinkRepairs(subnet, links, underlay.device),
  ]);
  const hasLostAddress = tunnel?.alias === alias && tunnel.isBound && !underlay.hasAddress;
  const problem = hasLostAddress
    ? `the host no longer has the agent's address ${address}; restart the agent with its new address`
    : null;
  return { repairs: repairs.flat(), problem, links, mtu: underlay.mtu };
}
