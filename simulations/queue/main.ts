// `npm run bench -- queue --file TRACE`: the queue on a trace in the Standard Workload Format, against EASY backfill.
// All times are virtual, so the results do not depend on the machine.
import { readFileSync } from "node:fs";
import { parseOptions, report, selectParts } from "../../bench/suite/benchmark.ts";
import { type Cell, cost, rate, reference } from "../../bench/suite/table.ts";
import { type Replay, replay } from "./replay.ts";
import { type Outcome, parseTrace, scheduleByEasy } from "./trace.ts";

const options = parseOptions("Schedules the jobs of a trace as gangs, in virtual time.", {
  file: ["", "the trace, in the Standard Workload Format"],
  jobs: [2_000, "how many of its jobs to run"],
  processors: [256, "the cluster's CPUs"],
  cpusPerAgent: [32, "the CPUs of each agent"],
  askEvery: [10, "every nth job asks for its expected start"],
  only: ["", "default or backfill"],
});

function cellsOf({ utilization, meanWaitHours, longestWaitHours }: Outcome) {
  return [rate(100 * utilization, "%"), cost(meanWaitHours, "h"), cost(longestWaitHours, "h")] as const;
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
  const trace = parseTrace(readFileSync(options.file, "utf8"), options.processors, options.jobs);
  if (trace.length === 0)
    throw new Error(`${options.file} has no job that fits ${options.processors} processors`);
  const easy = scheduleByEasy(trace, options.processors);
  const rows: Cell[][] = [["EASY backfill", ...cellsOf(easy), ""]];
  const targets = [];
  for (const part of parts) {
    const backfill = part === "backfill";
    const result = await replay(trace, { ...options, backfill, askEvery: backfill ? 0 : options.askEvery });
    const name = backfill ? "Tepui, preemptible backfill" : "Tepui";
    const [utilization, mean, longest] = cellsOf(result);
    // The references launch in no time, which is worth about a second for each job that goes first.
    const slackHours = backfill ? 0 : 0.05;
    rows.push([name, utilization, mean, longest, cost(100 * result.lostShare, "%")]);
    targets.push(
      {
        name: `${name}: utilization`,
        figure: utilization,
        bound: 100 * easy.utilization - (backfill ? 0 : 1),
      },
      { name: `${name}: mean wait`, figure: mean, bound: easy.meanWaitHours + slackHours },
      { name: `${name}: longest wait`, figure: longest, bound: easy.longestWaitHours + slackHours },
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
    columns: ["Scheduler", "Utilization", "Mean wait", "Longest wait", "Lost work"],
    rows,
    targets,
  });
}

if (options.file === "") console.log("Skipped: name a trace with --file.");
else await main();
