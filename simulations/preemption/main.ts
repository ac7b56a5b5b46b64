// `npm run bench -- preemption`: measures preemption in the simulator; `--chart` also rewrites the guide's chart.
// All times are virtual, so the results do not depend on the machine.
import { writeFileSync } from "node:fs";
import { parseOptions, report } from "../../bench/suite/benchmark.ts";
import { type Cell, cost, rate, reference } from "../../bench/suite/table.ts";
import { linear, renderPlots, type Series } from "../plot.ts";
import { timeToRunning } from "./latency.ts";
import { LENGTH_MS, type Measurements, runWorkload, type Sample, SERVICE_CPUS_MAX } from "./workload.ts";

const CHART = new URL("../../docs/images/preemption.svg", import.meta.url);
const GRACE_SECONDS = [1, 5, 30];
const GUARANTEED = { web: { guarantees: { cpus: SERVICE_CPUS_MAX } } };
const VARIANTS = [
  { name: "no guarantee, no preemption", color: "#d55e00", options: {} },
  { name: "guarantee, no preemption", color: "#009e73", options: { roles: GUARANTEED } },
  { name: "guarantee and preemption", color: "#0072b2", options: { roles: GUARANTEED, preemption: true } },
] as const;

type Run = Pick<Series, "name" | "color"> & Measurements;

const { seeds, chart } = parseOptions(
  "Measures the wait for preemption and a mixed workload, in virtual time.",
  {
    seeds: [3, "seeds per grace period"],
    chart: [false, "write docs/images/preemption.svg"],
  },
);

async function reportLatencies(): Promise<void> {
  const rows = [];
  for (const grace of GRACE_SECONDS) {
    const times: number[] = [];
    for (let seed = 1; seed <= seeds; seed++) times.push(await timeToRunning(seed, grace));
    rows.push([`${grace} s`, seconds(mean(times)), seconds(Math.max(...times))]);
  }
  report({ id: "preemption-wait", columns: ["Grace period", "Mean", "Maximum"], rows });
}

function summarize({
  name,
  samples,
  serviceWaitsMs,
  batchWaitsMs,
  preempted,
  lostWork,
}: Run): readonly Cell[] {
  return [
    name,
    rate(100 * mean(samples.map(({ utilization }) => utilization)), "%"),
    ...[mean(serviceWaitsMs), Math.max(...serviceWaitsMs), mean(batchWaitsMs)].map(seconds),
    reference(preempted),
    cost(100 * lostWork, "%"),
  ];
}

function renderChart(runs: readonly Run[]): string {
  const series = (of: (sample: Sample) => number): readonly Series[] =>
    runs.map(({ name, color, samples }) => ({
      name,
      color,
      points: samples.map((each) => [each.atMs, of(each)]),
    }));
  const time = linear("time in minutes", LENGTH_MS, 6, (ms) => `${ms / 60_000}`);
  const minutes = ({ waitedMs }: Sample): number => waitedMs / 60_000;
  const minutesMax = 4 * Math.ceil(Math.max(...runs.flatMap(({ samples }) => samples.map(minutes))) / 4);
  return renderPlots("Batch jobs beside a service that scales up and down", time, [
    {
      y: linear("CPU utilization", 1, 4, (part) => `${part * 100}%`),
      series: series((each) => each.utilization),
    },
    {
      y: linear("total wait of service instances, in minutes", minutesMax, 4, String),
      series: series(minutes),
    },
  ]);
}

function mean(values: readonly number[]): number {
  return values.reduce((sum, value) => sum + value, 0) / values.length;
}

function seconds(ms: number): Cell {
  return cost(ms / 1_000, "s");
}

await reportLatencies();
const runs: Run[] = [];
for (const { name, color, options } of VARIANTS) runs.push({ name, color, ...(await runWorkload(options)) });
report({
  id: "preemption-mixed",
  columns: [
    ...["Configuration", "CPU utilization", "Service wait, mean", "Service wait, maximum"],
    ...["Batch wait, mean", "Preempted tasks", "Lost work"],
  ],
  rows: runs.map(summarize),
});
if (chart) writeFileSync(CHART, renderChart(runs));
