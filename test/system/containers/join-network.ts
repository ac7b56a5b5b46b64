// Sets up a container's network, repairs the firewall rules, or removes all networks left by earlier processes.
// The test may kill it partway.
// Usage: node join-network.ts <dir> <plugin dir> <subnet> join <container> [host port] | repair | leave

import { parseSubnet } from "../../../src/agents/networks/default-bridge.ts";
import { createNetworks } from "../../../src/agents/networks/networks.ts";
import { asId, type ContainerId } from "../../../src/kernel/ids.ts";
import { silentLogger } from "../../../src/kernel/ports.ts";

const [, , dir = "", plugins = "", subnet = "", action = "", container = "", port = "31000"] = process.argv;
const settings = {
  configurations: `${dir}/configurations`,
  plugins: [plugins],
  bridgeSubnet: parseSubnet(subnet),
  defaultDns: [],
};
const networks = createNetworks({ dir: `${dir}/networks`, settings, logger: silentLogger });
if (action === "join") {
  const info = { name: "bridge", port_mappings: [{ host_port: Number(port), container_port: 80 }] };
  await networks.join(asId<ContainerId>(container), { networks: [{ name: "bridge", info }] });
} else if (action === "repair") await networks.repairFirewall();
else {
  const owners = await networks.owners();
  await Promise.all(owners.map((owner) => networks.leave(owner)));
  process.stdout.write(JSON.stringify(owners));
}
