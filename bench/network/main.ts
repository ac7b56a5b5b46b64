// Measures the cluster network's data path on hosts in network namespaces. The agents' network modules are real; this
// process plays the leader. Needs root. See docs/reference/performance.md.
import { parseArgs } from "node:util";
import { NetworkLab } from "../../test/netns/cluster-network.ts";
import { ensurePrograms } from "../../test/support/programs.ts";
import { measureChanges, measureReachability } from "./changes.ts";
import { measureThroughput } from "./throughput.ts";

const USAGE = `Usage: npm run bench:network -- [options]

Measures, on three hosts in network namespaces: the throughput between containers beside that of a hand-made VXLAN,
the time until a new instance is reachable from all agents, and the time per change with few and with many services.

  --seconds N   duration of each iperf3 run (default 3)
  --rounds N    iperf3 runs per network, alternating (default 5)
  --changes N   instances and changes to time (default 30)
  --services N  the larger number of services (default 10000)`;

const { values } = parseArgs({
  options: {
    seconds: { type: "string", default: "3" },
    rounds: { type: "string", default: "5" },
    changes: { type: "string", default: "30" },
    services: { type: "string", default: "10000" },
    help: { type: "boolean", short: "h" },
  },
});
if (values.help === true) {
  console.log(USAGE);
  process.exit(0);
}

function option(name: "seconds" | "rounds" | "changes" | "services"): number {
  const value = Number(values[name]);
  if (!Number.isInteger(value) || value < 1) throw new Error(`--${name} must be a positive integer`);
  return value;
}

function median(samples: readonly number[]): number {
  return samples.toSorted((a, b) => a - b)[samples.length >> 1] ?? Number.NaN;
}

function summary(samples: readonly number[], unit: string): string {
  const sorted = samples.toSorted((a, b) => a - b);
  return `median ${median(samples).toFixed(1)} ${unit} (${sorted[0]?.toFixed(1)} to ${sorted.at(-1)?.toFixed(1)})`;
}

const [seconds, rounds, changes, services] = [
  option("seconds"),
  option("rounds"),
  option("changes"),
  option("services"),
];
await ensurePrograms(["ip", "nft", "iptables", "conntrack", "iperf3", "/usr/lib/cni/bridge"]);
const lab = await NetworkLab.create(5);
try {
  const agents = lab.hosts.slice(0, 3);
  await Promise.all(agents.map((host) => lab.register(host, agents)));
  const gbps = await measureThroughput(lab, seconds, rounds);
  for (const [name, samples] of Object.entries(gbps)) {
    const ratio = (median(samples) / median(gbps["hand-made VXLAN"] ?? [])).toFixed(2);
    console.log(`throughput, ${name}: ${summary(samples, "Gbit/s")}, ${ratio} of the hand-made VXLAN`);
  }
  for (const count of [100, services]) {
    const { loadMs, changeMs } = await measureChanges(lab, agents, count, changes);
    console.log(
      `${count} services: loaded by all agents in ${loadMs.toFixed(0)} ms; one change: ${summary(changeMs, "ms")}`,
    );
  }
  const reachableMs = await measureReachability(lab, agents, changes);
  console.log(
    `new instance reachable from all agents, from the leader's frame: ${summary(reachableMs, "ms")}`,
  );
} finally {
  await lab.destroy();
}
