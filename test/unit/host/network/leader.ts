import { onTestFinished } from "vitest";
import { AgentLinks } from "../../../../src/api/index.ts";
import { type NetworkFeedOptions, startNetworkFeed } from "../../../../src/host/network/feed.ts";
import type { Command } from "../../../../src/state/commands.ts";
import type { Event } from "../../../../src/state/events.ts";
import { type Cluster, settings } from "../../state/support/cluster.ts";

/** Runs the feed on the cluster. `leader.isCommitted` decides when and whether reads are confirmed. */
export function startLeader(cluster: Cluster) {
  const watchers = new Set<(event: Event) => void>();
  cluster.onDecide = (_again, decision) => {
    for (const event of decision.kind === "accepted" ? decision.events : [])
      for (const watcher of watchers) watcher(event);
  };
  const leader = { term: 1, isCommitted: Promise.resolve(true), reads: 0 };
  const master = {
    state: () => cluster.state,
    status: () => ({ ready: true, term: leader.term }),
    watch: (watcher: (event: Event) => void) => {
      watchers.add(watcher);
      return () => watchers.delete(watcher);
    },
    confirmRead: () => {
      leader.reads += 1;
      return leader.isCommitted;
    },
    submit: async (command: Command) => cluster.do(command),
  };
  const links = new AgentLinks();
  const stop = startNetworkFeed({ master, links, ranges: settings.network } as unknown as NetworkFeedOptions);
  onTestFinished(stop);
  return { leader, links, stop };
}
