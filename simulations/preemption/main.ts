// `npm run bench:preemption`: prints the preemption figures of docs/reference/performance.md and writes their chart to
// docs/images. All times are virtual, so the results do not depend on the machine.
import { writeFileSync } from "node:fs";
import { linear, renderPlots, type Series } from "../plot.ts";
import { timeToRunning } from "./latency.ts";
import { LENGTH_MS, type Measurements, runWorkload, type Sample, SERVICE_CPUS_MAX } from "./workload.ts";

const CHART = new URL("../../docs/images/preemption.svg", import.meta.url);
const GRACE_SECONDS = [1, 5, 30];
const SEEDS = 20;
const GUARANTEED = { web: { guarantees: { cpus: SERVICE_CPUS_MAX } } };
const VARIANTS = [
  { name: "no guarantee, no preemption", color: "#d55e00", options: {} },
  { name: "guarantee, no preemption", color: "#009e73", options: { roles: GUARANTEED } },
  { name: "guarantee and preemption", color: "#0072b2", options: { roles: GUARANTEED, preemption: true } },
] as const;

type Run = Pick<Series, "name" | "color"> & Measurements;

async function printLatencies(): Promise<void> {
  const rows = [];
  for (const grace of GRACE_SECONDS) {
    const times: number[] = [];
    for (let seed = 1; seed <= SEEDS; seed++) times.push(await timeToRunning(seed, grace));
    rows.push({ grace: `${grace} s`, mean: seconds(mean(times), 2), max: seconds(Math.max(...times), 2) });
  }
  console.table(rows);
}

function summarize({ name, samples, serviceWaitsMs, batchWaitsMs, preempted, lostWork }: Run): object {
  return {
    name,
    utilization: percent(mean(samples.map(({ utilization }) => utilization)), 1),
    "service wait": seconds(mean(serviceWaitsMs), 1),
    longest: seconds(Math.max(...serviceWaitsMs), 1),
    "batch wait": seconds(mean(batchWaitsMs), 0),
    preempted,
    "lost work": percent(lostWork, 1),
  };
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
      y: linear("CPU utilization", 1, 4, (part) => percent(part, 0)),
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

function seconds(ms: number, digits: number): string {
  return `${(ms / 1_000).toFixed(digits)} s`;
}

function percent(part: number, digits: number): string {
  return `${(part * 100).toFixed(digits)}%`;
}

await printLatencies();
const runs: Run[] = [];
for (const { name, color, options } of VARIANTS) runs.push({ name, color, ...(await runWorkload(options)) });
console.table(runs.map(summarize));
writeFileSync(CHART, renderChart(runs));
