// Makes the kernel match the agent's table: the VXLAN device, the nftables table and the iptables chains. Nothing here
// is needed for a packet to flow, so traffic continues while the agent is down. Calls must not overlap.
import type { Logger } from "../../kernel/ports.ts";
import { ADMIN_CHAIN, type Chain, ensureChains, removeChains } from "../networks/firewall.ts";
import { runOrThrow, runProgram } from "../networks/programs.ts";
import { Elements } from "./elements.ts";
import { gatewayOf, type Layout } from "./layout.ts";
import { NFT_TABLE, VXLAN_DEVICE } from "./limits.ts";
import { DELETE_TABLE, ruleset } from "./ruleset.ts";
import type { NetworkTable } from "./table.ts";
import {
  aliasOf,
  configureTunnel,
  createTunnel,
  deleteTunnel,
  isOwnedBy,
  readTunnel,
  readUnderlay,
  updatePeers,
} from "./tunnel.ts";
import { UdpFlows } from "./udp-flows.ts";

interface Installed {
  readonly alias: string;
  readonly mtu: number;
  readonly elements: Elements;
  /** The subnets that have a route. */
  readonly peers: Map<string, string>;
}

const FORWARD = { table: "filter", parent: "FORWARD", name: "TEPUI-CLUSTER-FORWARD" } as const;
const INPUT = { table: "filter", parent: "INPUT", name: "TEPUI-CLUSTER-INPUT" } as const;

export class DataPath {
  readonly #dir: string;
  readonly #table: NetworkTable;
  readonly #logger: Logger;
  readonly #udpFlows: UdpFlows;
  #installed: Installed | null = null;

  /** @param dir identifies the agent */
  constructor(dir: string, table: NetworkTable, logger: Logger) {
    this.#dir = dir;
    this.#table = table;
    this.#logger = logger;
    this.#udpFlows = new UdpFlows(logger);
  }

  /** Applies the table's changes, or rebuilds everything if that is not possible. @returns the containers' MTU */
  async sync(layout: Layout): Promise<number> {
    const installed = this.#installed;
    if (installed?.alias !== aliasOf(this.#dir, layout)) return await this.#rebuild(layout);
    try {
      await this.#update(layout, installed);
      return installed.mtu;
    } catch (error) {
      this.#logger.warn("cluster-network.rebuilding", { error });
      return await this.#rebuild(layout);
    }
  }

  /** Lets the next `sync` rebuild if something is missing, as after a firewall reload, or if the MTU has changed. */
  async verify(layout: Layout): Promise<void> {
    if (this.#installed === null) return;
    // A dry run, because every list command loads all set elements.
    const rules = await runProgram(["nft", "--check", `flush chain ${NFT_TABLE} source_nat`], {});
    const [tunnel, { mtu }] = await Promise.all([readTunnel(), readUnderlay(layout.address)]);
    const isIntact = rules.succeeded && tunnel?.isUp === true && tunnel.mtu === mtu;
    if (isIntact) await ensureChains(iptablesChains(layout));
    else this.#installed = null;
  }

  /** Removes everything, unless it belongs to another agent. */
  async remove(): Promise<void> {
    this.#installed = null;
    const tunnel = await readTunnel();
    if (tunnel === null || !isOwnedBy(tunnel, this.#dir)) return;
    await removeChains([FORWARD, INPUT]);
    await nft(DELETE_TABLE);
    await deleteTunnel();
  }

  /** Causes no gap: the device stays, nftables replaces the table atomically, and NAT bindings are in conntrack. */
  async #rebuild(layout: Layout): Promise<number> {
    this.#installed = null;
    const alias = aliasOf(this.#dir, layout);
    const [tunnel, underlay] = await Promise.all([readTunnel(), readUnderlay(layout.address)]);
    if (tunnel?.alias !== alias) {
      await this.remove();
      await createTunnel(layout, alias, underlay);
    }
    this.#table.takeChanges();
    const elements = new Elements(this.#table);
    const peers = new Map(this.#table.peers);
    // The rules come first, because the device accepts packets from anyone once it is up.
    await nft(`${ruleset(layout)}${elements.initial()}`);
    await Promise.all([configureTunnel(layout, underlay.mtu, peers), ensureChains(iptablesChains(layout))]);
    this.#installed = { alias, mtu: underlay.mtu, elements, peers };
    this.#logger.info("cluster-network.ready", {
      device: VXLAN_DEVICE,
      subnet: layout.subnet,
      mtu: underlay.mtu,
    });
    return underlay.mtu;
  }

  async #update(layout: Layout, { elements, peers }: Installed): Promise<void> {
    const changed = this.#table.takeChanges();
    const { script, removedUdpBackends } = elements.update(changed);
    const changedPeers = [...changed.subnets]
      .map((subnet) => [subnet, this.#table.peers.get(subnet)] as const)
      .filter(([subnet, endpoint]) => peers.get(subnet) !== endpoint);
    for (const [subnet, endpoint] of changedPeers) {
      if (endpoint === undefined) peers.delete(subnet);
      else peers.set(subnet, endpoint);
    }
    await updatePeers(layout, changedPeers);
    if (script !== "") await nft(script);
    this.#udpFlows.forget(removedUdpBackends, layout.address);
  }
}

async function nft(script: string): Promise<void> {
  await runOrThrow(["nft", "--file", "-"], {}, `${script}\n`);
}

/** An accept in the nftables table does not override a DROP policy of iptables. That table does the filtering. */
function iptablesChains({ range, subnet }: Layout): readonly Chain[] {
  const bothWays = (target: string) => [`-s ${range} -j ${target}`, `-d ${range} -j ${target}`];
  const dns = (protocol: string) =>
    `-s ${subnet} -d ${gatewayOf(subnet)} -p ${protocol} --dport 53 -j ACCEPT`;
  return [
    { ...FORWARD, rules: [...bothWays(ADMIN_CHAIN), ...bothWays("ACCEPT")] },
    { ...INPUT, rules: [dns("udp"), dns("tcp")] },
  ];
}
