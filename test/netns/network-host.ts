// The network modules of one agent, without the rest of it, driven by requests from the parent process.
// Usage: node network-host.ts <work directory> <address>
import { join } from "node:path";
import { findFaults } from "../../src/agents/cluster-network/inspection.ts";
import { type NetworkFrame, readSavedTable } from "../../src/agents/cluster-network/journal.ts";
import { readKey } from "../../src/agents/cluster-network/wireguard-key.ts";
import { createNetworks, DEFAULT_PLUGINS } from "../../src/agents/networks/networks.ts";
import type { NetworkTableFrame, NetworkWatchFrame } from "../../src/contract/network-table/frames.ts";
import type { NetworkInfo } from "../../src/contract/types.ts";
import { openClusterNetwork } from "../../src/host/containers/cluster-network.ts";
import { errorMessage } from "../../src/kernel/errors.ts";
import { asId, type ContainerId } from "../../src/kernel/ids.ts";
import { type Logger, silentLogger } from "../../src/kernel/ports.ts";

const [, , workDirectory = "", ip = ""] = process.argv;
const warnings: string[] = [];
const logger: Logger = { ...silentLogger, warn: (event) => void warnings.push(event) };
const settings = {
  configurations: join(workDirectory, "cni"),
  plugins: DEFAULT_PLUGINS,
  bridgeSubnet: null,
  defaultDns: [],
};
const clusterNetwork = await openClusterNetwork({
  ip,
  masters: [`${ip}:5050`],
  networks: settings,
  workDirectory,
  logger,
});
const networks = createNetworks({ dir: join(workDirectory, "networks"), settings, clusterNetwork, logger });

let watched: NetworkWatchFrame["topics"] = null;

const requests = {
  /** Resolves when the frame is in effect. */
  async receive(frame: NetworkFrame | NetworkTableFrame) {
    clusterNetwork.receive(frame, (response) => {
      if (response.kind === "network-watch") watched = response.topics;
    });
    await clusterNetwork.sync();
  },
  /** The topics of the latest `network-watch` frame. */
  watched: async (_: null) => watched,
  join: ({ id, infos }: { readonly id: string; readonly infos: readonly NetworkInfo[] }) =>
    networks.join(asId<ContainerId>(id), {
      networks: infos.map((info) => ({ name: info.name ?? "", info })),
    }),
  delegate: async (id: string) => await networks.delegate?.(asId<ContainerId>(id), { count: 2, taskId: id }),
  remove: (id: string) => networks.leave(asId<ContainerId>(id)),
  status: async (_: null) => ({ ...clusterNetwork.register(), warnings }),
  repair: (_: null) => networks.repairFirewall(),
  /** What `tepui doctor` reports for the agent with this work directory. */
  faults: async (dir: string) =>
    findFaults(
      await readSavedTable(join(dir, "cluster-network")),
      await readKey(join(dir, "cluster-network")),
    ),
  leave: (_: null) => clusterNetwork.leave(),
};

export type HostRequests = typeof requests;

process.on("message", ({ name, argument }: { name: keyof HostRequests; argument: never }) => {
  requests[name](argument).then(
    (result: unknown) => process.send?.({ result }),
    (error: unknown) => process.send?.({ error: errorMessage(error) }),
  );
});
process.on("disconnect", () => process.exit());
process.send?.({});
