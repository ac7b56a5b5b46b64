// Repairs the containers' firewall rules after each change of the host's rules, and periodically, because
// iptables-legacy reports no changes.
import { setTimeout as sleep } from "node:timers/promises";
import type { Logger } from "../../kernel/ports.ts";
import { NEW_GENERATION, nftMonitorCommand } from "../../nftables/monitor.ts";
import { NFT_TABLE } from "../cluster-network/limits.ts";
import { HostWatcher, type Monitor } from "./host-watcher.ts";
import { FIREWALL_CHECK_MS } from "./limits.ts";
import type { HostNetworks } from "./networks.ts";

/** Includes the rules of iptables-nft. The cluster network watches its own table, which changes with every backend. */
const FIREWALL_RULES: Monitor = {
  argv: nftMonitorCommand("rules"),
  isRelevant: (line) => !line.includes(` rule ${NFT_TABLE} `) && !line.startsWith(NEW_GENERATION),
};
const LINKS: Monitor = { argv: ["ip", "-4", "monitor", "link", "address", "route", "netconf"] };

/** Does not keep the process alive. @returns a function that stops the repairs */
export function monitorFirewall(networks: HostNetworks, logger: Logger): () => void {
  let isStopped = false;
  let watcher: HostWatcher | undefined;
  const repair = (work: Promise<void>) =>
    work.catch((error: unknown) => logger.warn("network.firewall-not-repaired", { error }));
  const poll = async (): Promise<void> => {
    while (!isStopped) {
      await repair(networks.repairFirewall());
      await sleep(FIREWALL_CHECK_MS, undefined, { ref: false });
    }
  };
  void poll();
  void networks.whenInUse.then(() => {
    if (!isStopped)
      watcher = new HostWatcher([FIREWALL_RULES, LINKS], () => repair(networks.repairContainers()));
  });
  return () => {
    isStopped = true;
    watcher?.close();
  };
}
