// Benchmarks the command pipeline on three real local masters: network, decide, Raft with fdatasync on each member,
// evolve, and the resulting effect or response. See docs/reference/performance.md.
import { parseOptions, report, selectParts } from "../suite/benchmark.ts";
import { measureCommands, WORKLOADS } from "./commands.ts";
import { measureEvents } from "./events.ts";
import { measureMemory } from "./memory.ts";
import { withCluster } from "./program.ts";

const PARTS = ["events", "memory", ...WORKLOADS] as const;

const options = parseOptions("Measures launches, status updates and memory on three masters.", {
  only: ["events,memory", `the parts to run, of: ${PARTS.join(", ")}`],
  rounds: [3, "measurements per figure, of which the median is reported"],
  launches: [200_000, "launches per measurement; at most 350,000"],
  churn: [400_000, "tasks that are launched and finish in the part 'memory'"],
  seconds: [1.5, "length of a measurement in the parts 'statuses' and 'calls'"],
  profile: [false, `print CPU profiles of the parts ${WORKLOADS.join(", ")}`],
});

const parts = selectParts(options.only, PARTS);
if (parts.has("events")) report(await measureEvents(options.rounds, options.launches));
if (parts.has("memory")) report(await measureMemory(options.churn));
if (WORKLOADS.some((workload) => parts.has(workload))) {
  const profiled = options.profile;
  report(await withCluster({ profiled }, (cluster) => measureCommands(cluster, parts, options)));
}
