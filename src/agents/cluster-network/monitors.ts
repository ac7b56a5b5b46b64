// Picks the kernel's notifications that may concern the cluster network. The agent's own updates are frequent, and need no
// repair.
import type { Monitor } from "../networks/host-watcher.ts";
import { hex } from "./guard.ts";
import { GUARD_PRIORITY, NFT_TABLE, VXLAN_DEVICE } from "./limits.ts";
import { SIGNATURE } from "./ruleset.ts";

const IN_TABLE = new RegExp(`^\\w+ (\\w+ ){1,2}${NFT_TABLE}( |$)`);
const IN_IPTABLES = /^\w+ \w+ ip filter (FORWARD|INPUT|TEPUI-CLUSTER-)/;

/** @param onChange called after each transaction of another program on the table */
export function tableMonitor(onChange: () => void): Monitor {
  const seen = new Set<"table" | "iptables" | "signature" | "loss">();
  const isRelevant = (line: string) => {
    if (line.startsWith(SIGNATURE)) seen.add("signature");
    else if (IN_TABLE.test(line)) seen.add("table");
    else if (IN_IPTABLES.test(line)) seen.add("iptables");
    else if (line.startsWith("# ERROR")) seen.add("loss");
    if (!line.startsWith("# new generation")) return line.startsWith("# ERROR");
    // The signature may be among the lost lines. To rebuild a large table for that reason would lose lines again.
    const isForeign = seen.has("table") && !seen.has("signature") && !seen.has("loss");
    const isDue = isForeign || seen.has("iptables");
    seen.clear();
    if (isForeign) onChange();
    return isDue;
  };
  return { argv: ["nft", "monitor"], isRelevant };
}

export function routingMonitor(currentMark: () => number): Monitor {
  const isRelevant = (line: string) => {
    if (line.startsWith("[NEIGH]")) return line.includes(VXLAN_DEVICE) && /permanent/i.test(line);
    if (line.startsWith("[ROUTE]")) return / dev (veth|tepui-)|default/.test(line) && !line.includes("::");
    if (line.startsWith(`[RULE]${GUARD_PRIORITY}:`)) return false;
    if (line.startsWith(`[RULE]Deleted ${GUARD_PRIORITY}:`)) return line.includes(`${hex(currentMark())}/`);
    return !line.includes("inet6");
  };
  const objects = ["link", "address", "route", "neigh", "rule", "netconf"];
  return { argv: ["ip", "-oneline", "monitor", "label", ...objects], isRelevant };
}
