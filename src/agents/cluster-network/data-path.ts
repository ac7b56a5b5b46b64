// Makes the kernel match the agent's table: the nftables table, the routing rules, the links and the iptables chains.
// Nothing here is needed for a packet to flow, so traffic continues while the agent is down. Calls must not overlap.

import { isAtLeast } from "../../kernel/network/encryption-stages.ts";
import type { Logger } from "../../kernel/ports.ts";
import { allowInFirewalld, removeFromFirewalld, subnetSource } from "../firewall/firewalld.ts";
import { readOpenPorts } from "../firewall/open-ports.ts";
import { ADMIN_CHAIN, type Chain, ensureChains, removeChains } from "../networks/firewall.ts";
import { applyRepairs, type Repair } from "../networks/host-repairs.ts";
import type { Monitor } from "../networks/host-watcher.ts";
import { runNft } from "../networks/programs.ts";
import { aliasRepairs, linkStateRepairs, readContainerLinks } from "./container-links.ts";
import { Elements } from "./elements.ts";
import { fencedIn } from "./fences.ts";
import { Flows } from "./flows.ts";
import { commitWithMark, nextMark, readGuard, removeGuard } from "./guard.ts";
import { hasTable, inspectHost } from "./inspection.ts";
import { gatewayOf, type Layout } from "./layout.ts";
import { MARK_MASK, VXLAN_DEVICE, VXLAN_PORT, WIREGUARD_DEVICE } from "./limits.ts";
import { routingMonitor, tableMonitors } from "./monitors.ts";
import {
  clampSegments,
  DELETE_TABLE,
  reportConnections,
  requireMark,
  restrictHostBackends,
  ruleset,
  setMark,
  signed,
} from "./ruleset.ts";
import type { NetworkTable } from "./table.ts";
import {
  agreesWithPeers,
  aliasOf,
  containerMtu,
  deleteTunnel,
  isOwnedBy,
  peerChanges,
  readTunnel,
  readUnderlay,
} from "./tunnel.ts";
import { blackholeRepairs, type OwnKey, removalRepairs, wireguardRepairs } from "./wireguard.ts";

interface Installed {
  readonly alias: string;
  readonly stage: string | undefined;
  readonly elements: Elements;
  readonly layout: Layout;
  readonly firewalldRules: string;
  /** The subnets that have a route. */
  readonly peers: Map<string, string>;
}

const FORWARD = { table: "filter", parent: "FORWARD", name: "TEPUI-CLUSTER-FORWARD" } as const;
const INPUT = { table: "filter", parent: "INPUT", name: "TEPUI-CLUSTER-INPUT" } as const;

export class DataPath {
  readonly flows: Flows;
  readonly #dir: string;
  readonly #table: NetworkTable;
  readonly #logger: Logger;
  #installed: Installed | null = null;
  /** The mark that the nftables table sets. */
  #mark = 0;
  /** Another program has changed the nftables table. */
  #isTableChanged = false;
  #hasReports = false;
  /** Null until the rest of the host's state has been checked. */
  #mtu: number | null = null;

  /** @param dir identifies the agent */
  constructor(dir: string, table: NetworkTable, logger: Logger) {
    this.#dir = dir;
    this.#table = table;
    this.#logger = logger;
    this.flows = new Flows(table, logger);
  }

  /**
   * They report the changes after which `verify` and `sync` are needed.
   * @param onContainerLink called instead for those after which `repairLinks` suffices
   */
  monitors(onContainerLink: () => void): readonly Monitor[] {
    const onChange = () => {
      this.#isTableChanged = true;
    };
    const isIntended = (line: string) =>
      this.#installed !== null && agreesWithPeers(line, this.#installed.layout, this.#installed.peers);
    return [...tableMonitors(onChange), routingMonitor(() => this.#mark, onContainerLink, isIntended)];
  }

  /** Makes the next `sync` add the rules of connection-reports.ts. */
  enableReports(): void {
    this.#hasReports = true;
    this.#installed = null;
  }

  /** Applies the table's changes, or rebuilds everything if that is not possible. @returns the containers' MTU */
  async sync(layout: Layout, key: OwnKey | null): Promise<number> {
    const installed = this.#isTableChanged ? null : this.#installed;
    if (installed?.alias !== aliasOf(this.#dir, layout) || installed.stage !== layout.encryption?.stage)
      await this.#rebuild(layout);
    else
      await this.#update(layout, installed).catch((error: unknown) => {
        this.#logger.warn("cluster-network.rebuilding", { error });
        return this.#rebuild(layout);
      });
    this.#mtu ??= await this.#repairHost(layout, key);
    return this.#mtu;
  }

  /** Lets the next `sync` repair whatever differs from the agent's table. */
  async verify(): Promise<void> {
    this.#mtu = null;
    if (!this.#isTableChanged && !(await hasTable(this.#mark))) this.#installed = null;
    const installed = this.#installed;
    if (installed !== null && installed.firewalldRules !== (await rulesForFirewalld(installed.layout)))
      this.#installed = null;
  }

  /** May overlap with other calls. It never turns forwarding on, which must wait for the routing rules. */
  async repairLinks({ subnet }: Layout): Promise<void> {
    const links = await readContainerLinks(subnet);
    await this.#apply(linkStateRepairs(subnet, links));
    await applyRepairs(aliasRepairs(links));
  }

  /**
   * Removes everything, unless it belongs to another agent.
   * @returns false if the routing rules remain, to isolate containers of which the agent has no record
   */
  async remove(): Promise<boolean> {
    this.#installed = null;
    const [tunnel, guard] = await Promise.all([readTunnel(), readGuard()]);
    if (tunnel !== null && !isOwnedBy(tunnel, this.#dir)) return true;
    await removeChains([FORWARD, INPUT]);
    if (guard.range !== undefined) await removeFromFirewalld([subnetSource(guard.range)]);
    await applyRepairs([...(await removalRepairs()), ...(await blackholeRepairs(undefined))]);
    if (await hasTable()) await runNft(DELETE_TABLE);
    if (tunnel !== null) await deleteTunnel();
    if (guard.range !== undefined && (await readContainerLinks(guard.range)).length > 0) return false;
    await removeGuard(guard);
    return true;
  }

  /** Causes no gap: nftables replaces the table atomically, and NAT bindings are in conntrack. */
  async #rebuild(layout: Layout): Promise<void> {
    this.#installed = null;
    this.#isTableChanged = false;
    this.#mtu = null;
    const mark = nextMark((await readGuard()).marks);
    const underlay = isAtLeast(layout.encryption, "accepting") ? await readUnderlay(layout.address) : null;
    const clamp = underlay === null ? "" : clampSegments(containerMtu(layout, underlay));
    const firewalldRules = await rulesForFirewalld(layout);
    const changed = this.#table.takeChanges();
    const elements = new Elements(this.#table);
    const peers = new Map(this.#table.peers);
    const reports = this.#hasReports ? reportConnections(layout) : "";
    const script = `${ruleset(layout)}${clamp}${firewalldRules}${reports}${setMark(layout, mark)}${elements.initial()}`;
    // The old table would admit a deleted flow again.
    await this.#commit(mark, script).finally(() => this.flows.follow(changed.members));
    this.#installed = {
      alias: aliasOf(this.#dir, layout),
      stage: layout.encryption?.stage,
      elements,
      peers,
      layout,
      firewalldRules,
    };
    this.flows.sweep(layout);
    this.flows.abort(fencedIn(this.#table));
    this.#logger.info("cluster-network.ready", { device: VXLAN_DEVICE, subnet: layout.subnet });
  }

  async #update(layout: Layout, { elements, peers }: Installed): Promise<void> {
    const changed = this.#table.takeChanges();
    const { script, removedUdpBackends, fenced } = elements.update(changed);
    // WireGuard's peers are compared as a whole.
    if (changed.subnets.size > 0 && isAtLeast(layout.encryption, "accepting")) this.#mtu = null;
    const changedPeers = [...changed.subnets]
      .map((subnet) => [subnet, this.#table.peers.get(subnet)] as const)
      .filter(([subnet, endpoint]) => peers.get(subnet) !== endpoint);
    for (const [subnet, endpoint] of changedPeers) {
      if (endpoint === undefined) peers.delete(subnet);
      else peers.set(subnet, endpoint);
    }
    try {
      await applyRepairs(peerChanges(layout, changedPeers));
      if (script !== "") await this.#change(layout, script);
    } finally {
      this.flows.follow(changed.members);
    }
    this.flows.leaveBackends(removedUdpBackends, layout.address);
    if (fenced !== null) this.flows.abort(fenced);
  }

  /** Fails if a saved copy has replaced the table, which the new mark would otherwise put into effect. */
  async #change(layout: Layout, script: string): Promise<void> {
    const old = this.#mark;
    const mark = nextMark([old]);
    await this.#commit(mark, `${requireMark(old)}\n${setMark(layout, mark)}${script}`, old);
  }

  async #commit(mark: number, script: string, revoked?: number): Promise<void> {
    let current = this.#mark;
    // Meanwhile, the routing monitor must not take the deletion of either mark for damage.
    this.#mark = 0;
    try {
      await commitWithMark(signed(script), mark, revoked);
      current = mark;
    } finally {
      this.#mark = current;
    }
  }

  /** The nftables table comes first, because the device accepts packets from anyone once it is up. */
  async #repairHost(layout: Layout, key: OwnKey | null): Promise<number> {
    const peers = this.#installed?.peers ?? this.#table.peers;
    const { repairs, links, mtu, underlayMtu, problem } = await inspectHost(
      aliasOf(this.#dir, layout),
      layout,
      peers,
      this.#mark,
    );
    await this.#apply(repairs);
    await applyRepairs(aliasRepairs(links));
    await ensureChains(iptablesChains(layout));
    if (problem !== null) throw new Error(problem);
    // Last, so that everything that keeps clear text off the underlay is in place if WireGuard fails.
    await this.#apply(await wireguardRepairs(layout, this.#table, key, underlayMtu));
    await allowInFirewalld([{ ...subnetSource(layout.range), tunnelPort: VXLAN_PORT }]);
    return mtu;
  }

  async #apply(repairs: readonly Repair[]): Promise<void> {
    await applyRepairs(repairs);
    for (const { problem } of repairs) this.#logger.info("cluster-network.repaired", { problem });
  }
}

async function rulesForFirewalld(layout: Layout): Promise<string> {
  const open = await readOpenPorts(gatewayOf(layout.subnet), layout.address);
  return open === null ? "" : restrictHostBackends(layout, open);
}

/** An accept in the nftables table does not override a DROP policy of iptables. That table does the filtering. */
function iptablesChains({ range, virtualRange, subnet, encryption }: Layout): readonly Chain[] {
  const bothWays = (target: string) => [`-s ${range} -j ${target}`, `-d ${range} -j ${target}`];
  // The host's addresses in the subnet are the gateway and those on which executors serve their containers.
  const dns = (protocol: string) => `-s ${subnet} -d ${subnet} -p ${protocol} --dport 53 -j ACCEPT`;
  // An executor's own NAT rules, such as kube-proxy's, can lead its containers to this host. Virtual addresses are
  // excluded, because any developer can declare any port of an agent as a backend.
  const translated = [
    `-m conntrack --ctorigdst ${virtualRange} -j RETURN`,
    // The nftables table clears its mark for the virtual addresses outside that range.
    `-m mark --mark 0x0/0x${MARK_MASK.toString(16)} -j RETURN`,
    `-s ${subnet} -m conntrack --ctstate DNAT -j ACCEPT`,
  ];
  const decrypted = isAtLeast(encryption, "accepting")
    ? [`-i ${WIREGUARD_DEVICE} -p udp --dport ${VXLAN_PORT} -j ACCEPT`]
    : [];
  return [
    { ...FORWARD, rules: [...bothWays(ADMIN_CHAIN), ...bothWays("ACCEPT")] },
    { ...INPUT, rules: [dns("udp"), dns("tcp"), ...decrypted, ...translated] },
  ];
}
