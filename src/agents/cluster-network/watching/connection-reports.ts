// Reports which virtual addresses this host and its containers use, and which containers connect to those of other agents.
// The kernel logs a copy of one packet for each of them now and then, so no packet waits for the agent.
import { packetLogCommand } from "../../../nftables/monitor.ts";
import { HostWatcher } from "../../networks/host-watcher.ts";
import { runNft } from "../../networks/programs.ts";
import type { Layout } from "../layout.ts";
import { PACKET_LOG_GROUP } from "../limits.ts";
import { reportConnections } from "../ruleset.ts";
import type { Watches } from "./watches.ts";

/** @returns null if nft or the kernel cannot log packets */
export async function startConnectionReports(layout: Layout, watches: Watches): Promise<HostWatcher | null> {
  try {
    await runNft(reportConnections(layout), ["--check"]);
  } catch {
    return null;
  }
  const onLine = (line: string) => {
    const [source = "", destination] = line.split(" ");
    if (destination === undefined) watches.setReporting(true);
    else watches.report(source, destination);
    return false;
  };
  const monitor = {
    argv: packetLogCommand(PACKET_LOG_GROUP),
    isRelevant: onLine,
    onExit: () => watches.setReporting(false),
  };
  return new HostWatcher([monitor], () => Promise.resolve());
}
