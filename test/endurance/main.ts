// `npm run endure`: runs the endurance test for a given duration. Exits with 1 if a task was lost or a leader was
// replaced unexpectedly.
import { parseArgs } from "node:util";
import { endure } from "./endure.ts";

const { values } = parseArgs({
  options: {
    minutes: { type: "string", default: "10" },
    tasks: { type: "string", default: "50000" },
    "job-tasks": { type: "string", default: "1000" },
    dashboards: { type: "string", default: "3" },
    "busy-loops": { type: "string", default: "2" },
  },
});

const started = performance.now();
const report = await endure({
  seconds: Number(values.minutes) * 60,
  idleTasks: Number(values.tasks),
  realTasks: 100,
  jobTasks: Number(values["job-tasks"]),
  dashboards: Number(values.dashboards),
  busyLoops: Number(values["busy-loops"]),
  log: (line) =>
    process.stdout.write(`${((performance.now() - started) / 1_000).toFixed(1).padStart(7)} s  ${line}\n`),
});
process.stdout.write(`${JSON.stringify(report, null, 2)}\n`);
process.exitCode = report.complaints.length === 0 && report.leadersGivenUp === 0 ? 0 : 1;
