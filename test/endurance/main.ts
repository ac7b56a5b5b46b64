// `npm run endure`: injects faults into a busy cluster, and then measures the heaps of another one under churn. Each part
// runs for the given duration. Exits with 1 if a task was lost, a leader was replaced unexpectedly, or a daemon leaks.
import { parseArgs } from "node:util";
import { endure } from "./endure.ts";
import { measureHeaps } from "./heaps/measure.ts";

const { values } = parseArgs({
  options: {
    minutes: { type: "string", default: "10" },
    tasks: { type: "string", default: "50000" },
    "job-tasks": { type: "string", default: "1000" },
    dashboards: { type: "string", default: "3" },
    "busy-loops": { type: "string", default: "2" },
    only: { type: "string" },
    snapshots: { type: "string" },
  },
});

const started = performance.now();
const seconds = Number(values.minutes) * 60;

function log(line: string): void {
  process.stdout.write(`${((performance.now() - started) / 1_000).toFixed(1).padStart(7)} s  ${line}\n`);
}

async function faults(): Promise<boolean> {
  const report = await endure({
    seconds,
    idleTasks: Number(values.tasks),
    realTasks: 100,
    jobTasks: Number(values["job-tasks"]),
    dashboards: Number(values.dashboards),
    busyLoops: Number(values["busy-loops"]),
    log,
  });
  process.stdout.write(`${JSON.stringify(report, null, 2)}\n`);
  return report.complaints.length === 0 && report.leadersGivenUp === 0;
}

async function heaps(): Promise<boolean> {
  if (process.getuid?.() !== 0) {
    process.stderr.write("The heaps were not measured, because their cluster needs root.\n");
    return values.only === undefined;
  }
  const complaints = await measureHeaps({ seconds, snapshots: values.snapshots, log });
  for (const complaint of complaints) log(`FAILED: ${complaint}`);
  if (complaints.length === 0) log("all heaps are flat");
  return complaints.length === 0;
}

const parts = Object.entries({ faults, heaps }).filter(([name]) => name === (values.only ?? name));
if (parts.length === 0) throw new Error("--only must be faults or heaps");
for (const [, passes] of parts) if (!(await passes())) process.exitCode = 1;
