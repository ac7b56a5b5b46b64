// Measures, on a large cluster of simulated agents, latency in a browser, how soon a change reaches a page, and how open
// web UI pages affect commit latency. docs/reference/performance.md explains the results.
import { execFileSync, fork } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { QUIET_MS } from "../../src/host/read-replica/index-schedule.ts";
import { type BenchCluster, cpuMicros } from "../pipeline/cluster.ts";
import { measureCommits } from "../pipeline/commit-latency.ts";
import { runProgram } from "../pipeline/program.ts";
import { quantile } from "../pipeline/results.ts";
import { createFixture, type Fixture } from "../pipeline/workloads.ts";
import { parseOptions, report, selectParts } from "../suite/benchmark.ts";
import { type Cell, cost, type Figure, rate, type Target } from "../suite/table.ts";
import {
  launchBrowser,
  type Measurement,
  measureColdStart,
  measureFirstView,
  measureSlider,
  measureTaskList,
} from "./browser.ts";
import { measureUpdateLatency } from "./update-latency.ts";

const CHANGES = 5;
/** A master checks every five seconds whether it is quiet. */
const INDEX_START_MS = 11_000;
const IDLE_MICROS_PER_SECOND = 400_000;
const BROWSER_PARTS = {
  "cold-start": measureColdStart,
  "first-view": measureFirstView,
  slider: measureSlider,
  "task-list": measureTaskList,
};
const PARTS = [...Object.keys(BROWSER_PARTS), "updates", "commits"];

const options = parseOptions("Measures the web UI of a large cluster in Chromium.", {
  agents: [10_000, "simulated agents"],
  tasks: [20, "tasks on each agent"],
  pages: [50, "open pages while commits are measured"],
  seconds: [5, "the length of each measurement of commits"],
  only: ["", `the parts to run: ${PARTS.join(", ")}`],
});
const parts = selectParts(options.only, PARTS);

async function measureAll(cluster: BenchCluster): Promise<void> {
  const { api } = cluster.leader;
  const fixture = await createFixture(api, { agents: options.agents, tasksPerAgent: options.tasks });
  // Otherwise the three masters would start to index in the middle of a later measurement.
  if (Object.keys(BROWSER_PARTS).some((part) => parts.has(part))) await untilIndexed(cluster);
  const measurements = await measureInBrowser(api);
  if (parts.has("updates"))
    measurements.push({
      label: "a change, from its commit",
      values: await measureUpdateLatency(api, CHANGES),
    });
  if (measurements.length > 0) reportMeasurements(measurements);
  if (parts.has("commits")) {
    const rows = [await commitsRow("none", cluster, fixture), await commitsRowWithPages(cluster, fixture)];
    report({ id: "ui-commits", columns: ["Open pages", "Commits per second", "p99 latency"], rows });
  }
  fixture.close();
}

/** An idle master indexes its history after a quiet minute, and then stops its read replica. */
async function untilIndexed({ leader, followers }: BenchCluster): Promise<void> {
  await sleep(QUIET_MS + INDEX_START_MS);
  const cpuOfAll = async () =>
    (await Promise.all([leader, ...followers].map(cpuMicros))).reduce((a, b) => a + b);
  for (let used = Number.POSITIVE_INFINITY; used > IDLE_MICROS_PER_SECOND;) {
    const before = await cpuOfAll();
    await sleep(1_000);
    used = (await cpuOfAll()) - before;
  }
}

async function measureInBrowser(api: string): Promise<Measurement[]> {
  const selected = Object.entries(BROWSER_PARTS).filter(([part]) => parts.has(part));
  if (selected.length === 0) return [];
  const browser = await launchBrowser();
  try {
    const results: (readonly Measurement[])[] = [];
    for (const [, measure] of selected) results.push(await measure(browser, api));
    return results.flat();
  } finally {
    await browser.close();
  }
}

function reportMeasurements(measurements: readonly Measurement[]): void {
  const rows = measurements.map((each) => [each.label, figureOf(each, 0.5), figureOf(each, 1)]);
  const targets = measurements.flatMap((each): readonly Target[] =>
    each.bound === undefined
      ? []
      : [{ name: `Web UI: ${each.label}`, figure: figureOf(each, 0.5), bound: each.bound }],
  );
  report({ id: "ui", columns: ["Measurement", "Median", "Maximum"], rows, targets });
}

function figureOf({ values, unit = "ms" }: Measurement, part: number): Figure {
  const ascending = values.toSorted((a, b) => a - b);
  return cost(quantile(ascending, part), unit);
}

async function commitsRowWithPages(cluster: BenchCluster, fixture: Fixture): Promise<readonly Cell[]> {
  const count = String(options.pages);
  const pages = fork(join(import.meta.dirname, "pages-process.ts"), [cluster.leader.api, count]);
  await once(pages, "message");
  const row = await commitsRow(count, cluster, fixture);
  pages.send("end");
  const [summary] = (await once(pages, "message")) as [string];
  console.log(`${count} pages received ${summary}`);
  return row;
}

async function commitsRow(label: string, cluster: BenchCluster, fixture: Fixture): Promise<readonly Cell[]> {
  const { commands, seconds, latencies } = await measureCommits(cluster, fixture, options.seconds);
  return [label, rate(commands / seconds), cost(quantile(latencies, 0.99), "ms")];
}

// The masters serve the web UI that was built last.
execFileSync(process.execPath, [join(import.meta.dirname, "../../scripts/prepare.mjs")], {
  stdio: "inherit",
});
await runProgram({ measure: measureAll });
