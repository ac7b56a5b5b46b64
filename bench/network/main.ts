// Measures the cluster network's data path on hosts in network namespaces. The agents' network modules are real; this
// process plays the leader. Needs root. See docs/reference/performance.md.
import { NetworkLab } from "../../test/netns/cluster-network.ts";
import { ensurePrograms } from "../../test/support/programs.ts";
import { parseOptions, report } from "../suite/benchmark.ts";
import { median } from "../suite/statistics.ts";
import { type Cell, cost, rate, reference } from "../suite/table.ts";
import { measureChanges, measureReachability } from "./changes.ts";
import { BASELINE, measureThroughput } from "./throughput.ts";

const { seconds, rounds, changes, services } = parseOptions(
  "Measures the cluster network's throughput beside a hand-made VXLAN, and the time per change. Needs root.",
  {
    seconds: [1, "duration of each iperf3 run"],
    rounds: [3, "iperf3 runs per network, alternating"],
    changes: [10, "instances and changes to time"],
    services: [10_000, "the larger number of services"],
  },
);

await ensurePrograms([
  "ip",
  "nft",
  "iptables",
  "conntrack",
  "iperf3",
  "wg",
  "wireguard-go",
  "/usr/lib/cni/bridge",
]);
const lab = await NetworkLab.create(7);
for (const signal of ["SIGINT", "SIGTERM"])
  process.once(signal, () => void lab.destroy().finally(() => process.exit(1)));
try {
  const agents = lab.hosts.slice(0, 3);
  await Promise.all(agents.map((host) => lab.register(host, agents)));
  const gbps = await measureThroughput(lab, seconds, rounds);
  const rows: Cell[][] = Object.entries(gbps).map(([name, samples]) => [
    `throughput, ${name}`,
    (name === BASELINE ? reference : rate)(median(samples), "Gbit/s"),
  ]);
  for (const count of [100, services]) {
    const { loadMs, changeMs } = await measureChanges(lab, agents, count, changes);
    const size = `${count.toLocaleString("en")} services`;
    rows.push([`all agents load ${size}`, cost(loadMs, "ms")]);
    rows.push([`one change with ${size}`, cost(median(changeMs), "ms")]);
  }
  const reachableMs = await measureReachability(lab, agents, changes);
  rows.push(["a new instance is reachable from all agents", cost(median(reachableMs), "ms")]);
  report({ id: "network", columns: ["Measurement", "Median"], rows });
} finally {
  await lab.destroy();
}
