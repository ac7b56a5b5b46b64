// Measures, on a large cluster of simulated agents, how open web UI pages affect commit latency, how soon a change
// reaches a page, and latency in a browser. docs/reference/performance.md explains the results.
// Usage: npm run bench:ui -- [--agents N] [--tasks N for each agent] [--pages N] [--seconds N] [--rounds N]
//   [--only cold-start,first-view,slider,task-list,updates,commits]
import { execFileSync, fork } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { parseArgs } from "node:util";
import type { BenchCluster } from "../pipeline/cluster.ts";
import { formatCommits, formatLatencies, measureCommits } from "../pipeline/commit-latency.ts";
import { runProgram } from "../pipeline/program.ts";
import type { Round } from "../pipeline/rounds.ts";
import { createFixture, type Fixture } from "../pipeline/workloads.ts";
import {
  launchBrowser,
  measureColdStart,
  measureFirstView,
  measureSlider,
  measureTaskList,
} from "./browser.ts";
import { measureUpdateLatency } from "./update-latency.ts";

const CHANGES = 10;
const BROWSER_PARTS = {
  "cold-start": measureColdStart,
  "first-view": measureFirstView,
  slider: measureSlider,
  "task-list": measureTaskList,
};
const PARTS = [...Object.keys(BROWSER_PARTS), "updates", "commits"];

const { values } = parseArgs({
  options: {
    agents: { type: "string", default: "10000" },
    tasks: { type: "string", default: "20" },
    pages: { type: "string", default: "50" },
    seconds: { type: "string", default: "10" },
    rounds: { type: "string", default: "2" },
    only: { type: "string", default: PARTS.join(",") },
  },
});
const parts = values.only.split(",").map((part) => part.trim());
const unknown = parts.find((part) => !PARTS.includes(part));
if (unknown !== undefined) throw new Error(`--only: unknown part "${unknown}"; use ${PARTS.join(", ")}`);

async function measureAll(cluster: BenchCluster): Promise<void> {
  const [agents, tasksPerAgent] = [Number(values.agents), Number(values.tasks)];
  const { api } = cluster.leader;
  const fixture = await createFixture(api, { agents, tasksPerAgent });
  console.log(`${agents} agents, ${agents * tasksPerAgent} tasks`);
  await measureInBrowser(api);
  if (parts.includes("updates"))
    console.log(`from commit to page: ${formatLatencies(await measureUpdateLatency(api, CHANGES))}`);
  for (let i = 0; parts.includes("commits") && i < Number(values.rounds); i++) {
    console.log(formatCommits("no open pages", await measureRound(cluster, fixture)));
    console.log(await measureWithPages(cluster, fixture));
  }
  fixture.close();
}

async function measureInBrowser(api: string): Promise<void> {
  const selected = Object.entries(BROWSER_PARTS).filter(([part]) => parts.includes(part));
  if (selected.length === 0) return;
  const browser = await launchBrowser();
  try {
    for (const [, measure] of selected) await measure(browser, api);
  } finally {
    await browser.close();
  }
}

async function measureWithPages(cluster: BenchCluster, fixture: Fixture): Promise<string> {
  const pages = fork(join(import.meta.dirname, "pages-process.ts"), [cluster.leader.api, values.pages]);
  await once(pages, "message");
  const round = await measureRound(cluster, fixture);
  pages.send("end");
  const [summary] = (await once(pages, "message")) as [string];
  return `${formatCommits(`${values.pages} pages`, round)}; ${summary}`;
}

function measureRound(cluster: BenchCluster, fixture: Fixture): Promise<Round> {
  return measureCommits(cluster, fixture, Number(values.seconds));
}

// The masters serve the web UI that was built last.
execFileSync(process.execPath, [join(import.meta.dirname, "../../scripts/prepare.mjs")], {
  stdio: "inherit",
});
await runProgram({ measure: measureAll });
