// Picks the kernel's notifications that may concern the cluster network. The agent's own updates are frequent, and need no
// repair.

import { NEW_GENERATION, nftMonitorCommand } from "../../nftables/monitor.ts";
import type { Monitor } from "../networks/host-watcher.ts";
import { hex } from "./guard.ts";
import { GUARD_PRIORITY, NFT_TABLE, VXLAN_DEVICE } from "./limits.ts";
import { SIGNATURE_BEGIN } from "./ruleset.ts";

const IN_TABLE = new RegExp(`^\\w+ \\w+ ${NFT_TABLE} `);
const SIGNATURE = new RegExp(`^(\\w+) \\w+ ${NFT_TABLE} signature (?:.*(0x\\w+))?`);
const IN_IPTABLES = /^\w+ rule ip filter (FORWARD|INPUT|TEPUI-CLUSTER-)/;
/** As the CNI plugins name them. */
const CONTAINER_LINK = /\bveth[0-9a-f]{8}\b/;

/**
 * One monitor for all kinds of objects would crash: with a recent kernel, nft up to at least 1.1.3 cannot print the deletion of a
 * `ct timeout`.
 * @param onChange called when another program changes the table
 */
export function tableMonitors(onChange: () => void): readonly Monitor[] {
  return (["rules", "elements"] as const).map((objects) => {
    let isOwn = false;
    const isRelevant = (line: string) => {
      const [, verb, value] = SIGNATURE.exec(line) ?? [];
      // Only nft prints the value, and only the Perl script always prints the end of a transaction.
      if (verb === "add") isOwn = value === undefined || Number(value) === SIGNATURE_BEGIN;
      if (line.startsWith(NEW_GENERATION)) isOwn = false;
      if (verb !== undefined) return false;
      const isForeign = !isOwn && IN_TABLE.test(line);
      if (isForeign) onChange();
      // nft reports lost notifications as an error.
      return isForeign || IN_IPTABLES.test(line) || line.startsWith("# ERROR");
    };
    return { argv: nftMonitorCommand(objects), isRelevant };
  });
}

/**
 * @param onContainerLink called for a container's link, which changes with every launch and needs no check of the whole host
 * @param isIntended whether a line reports what the agent wants anyway
 */
export function routingMonitor(
  currentMark: () => number,
  onContainerLink: () => void,
  isIntended: (line: string) => boolean,
): Monitor {
  const isRelevant = (line: string) => {
    if (isIntended(line)) return false;
    // The kernel reports a deleted permanent neighbor as FAILED.
    if (line.startsWith("[NEIGH]")) return line.includes(VXLAN_DEVICE) && /permanent|failed/i.test(line);
    if (line.includes("inet6") || (line.startsWith("[ROUTE]") && line.includes("::"))) return false;
    if (CONTAINER_LINK.test(line) && !line.includes(" forwarding off")) {
      onContainerLink();
      return false;
    }
    if (line.startsWith("[ROUTE]")) return / dev (veth|tepui-)|default|blackhole/.test(line);
    if (line.startsWith(`[RULE]${GUARD_PRIORITY}:`)) return false;
    if (line.startsWith(`[RULE]Deleted ${GUARD_PRIORITY}:`)) return line.includes(`${hex(currentMark())}/`);
    return true;
  };
  const objects = ["link", "address", "route", "neigh", "rule", "netconf"];
  return { argv: ["ip", "-oneline", "monitor", "label", ...objects], isRelevant };
}
