// `npm run bench -- queue --file TRACE`: the queue on a trace in the Standard Workload Format, against EASY backfill.
// All times are virtual, so the results do not depend on the machine.
import { readFileSync } from "node:fs";
import { parseOptions, report, selectParts } from "../../bench/suite/benchmark.ts";
import { type Cell, cost, rate, reference } from "../../bench/suite/table.ts";
import { type Replay, replay } from "./replay.ts";
import { type Outcome, parseTrace, scheduleByEasy } from "./trace.ts";

const options = parseOptions("Schedules the jobs of a trace in virtual time.", {
  file: ["", "the trace, in the Standard Workload Format"],
  jobs: [5_000, "how many of its jobs to run"],
  skip: [0, "how many jobs to leave out before those"],
  teams: [4, "the number of teams, among which users are divided by their id"],
  processors: [100, "the cluster's CPUs"],
  cpusPerAgent: [32, "the CPUs of each agent"],
  askEvery: [10, "every nth job asks for its estimated start"],
  only: ["default", "default or backfill"],
});

function cellsOf({ utilization, meanWaitHours, lightWaitHours, longestWaitHours }: Outcome) {
  return [
    rate(100 * utilization, "%"),
    cost(meanWaitHours, "h"),
    cost(lightWaitHours, "h"),
    cost(longestWaitHours, "h"),
  ] as const;
}

function forecastRow({ forecasts }: Replay): readonly Cell[] {
  const errors = forecasts
    .flatMap(({ errorHours }) => (errorHours === null ? [] : Math.abs(errorHours)))
    .sort((a, b) => a - b);
  const meanOf = (all: readonly number[]) =>
    all.reduce((sum, each) => sum + each, 0) / Math.max(1, all.length);
  const quantile = (share: number) => cost(errors[Math.floor(share * errors.length)] ?? 0, "h");
  const waits = reference(meanOf(forecasts.map(({ waitHours }) => waitHours)), "h");
  return [
    reference(forecasts.length),
    reference(forecasts.length - errors.length),
    waits,
    quantile(0.5),
    cost(meanOf(errors), "h"),
    quantile(0.9),
  ];
}

async function main(): Promise<void> {
  const parts = selectParts(options.only, ["default", "backfill"]);
  const trace = parseTrace(
    readFileSync(options.file, "utf8"),
    options.processors,
    options.jobs,
    options.skip,
  );
  if (trace.length === 0)
    throw new Error(`${options.file} has no job that fits ${options.processors} processors`);
  const easy = scheduleByEasy(trace, options.processors);
  // Tepui also backfills the shortest job first, so this is the closer peer.
  const shortestFirst = scheduleByEasy(trace, options.processors, true);
  const rows: Cell[][] = [
    ["EASY backfill", ...cellsOf(easy), ""],
    ["EASY, shortest job first", ...cellsOf(shortestFirst), ""],
  ];
  const targets = [];
  for (const part of parts) {
    const backfill = part === "backfill";
    const result = await replay(trace, { ...options, backfill, askEvery: backfill ? 0 : options.askEvery });
    const name = backfill ? "Tepui, preemptible backfill" : "Tepui";
    const [utilization, mean, light, longest] = cellsOf(result);
    const lost = cost(100 * result.lostShare, "%");
    rows.push([name, utilization, mean, light, longest, lost]);
    if (!backfill)
      targets.push(
        { name: "Utilization", figure: utilization, bound: 100 * easy.utilization - 1 },
        { name: "Mean wait", figure: mean, bound: 0.9 * easy.meanWaitHours },
        { name: "Light users' mean wait", figure: light, bound: 0.85 * easy.lightWaitHours },
        { name: "Longest wait", figure: longest, bound: 1.15 * easy.longestWaitHours },
        { name: "Lost work", figure: lost, bound: 0.5 },
      );
    console.error(`${name}: ${JSON.stringify({ ...result, forecasts: undefined })}`);
    const columns = [
      "Jobs that asked",
      "Unknown",
      "Their mean wait",
      "Median error",
      "Mean error",
      "90th percentile",
    ];
    if (!backfill) report({ id: "queue-forecast", columns, rows: [forecastRow(result)] });
  }
  report({
    id: "queue-trace",
    columns: ["Scheduler", "Utilization", "Mean wait", "Light users' mean wait", "Longest wait", "Lost work"],
    rows,
    targets,
  });
}

if (options.file === "") console.log("Skipped: name a trace with --file.");
else await main();
