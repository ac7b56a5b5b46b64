// Measures `tepui queue` on a full cluster of emulated agents, with a few large arrays and with many small runs.
// It also measures what a finished run costs beside a short and a long queue.
import { execFile } from "node:child_process";
import { promisify } from "node:util";
import type { QueuePage } from "../../src/history/index.ts";
import { type FleetCounts, startFleet } from "../fleet/agents.ts";
import { benchCommand, freePort, startBenchCluster } from "../pipeline/cluster.ts";
import { ServicesProcess } from "../services/process.ts";
import { secondsOf, until } from "../services/workload.ts";
import { parseOptions, report, selectParts } from "../suite/benchmark.ts";
import { cost, type Figure } from "../suite/table.ts";
import { FinishingAgent, measureTurnover, type Site } from "./turnover.ts";

const AGENT_CPUS = 12;
const ARRAY_TASKS = 10_000;
const RUNS_PER_JOB = 100;
const REQUESTS_AT_ONCE = 200;
const REPETITIONS = 5;
const SHORT_QUEUE_RUNS = 100;
const TARGET_MS = 1_000;
const NAMESPACE = "lab";
const POLICY =
  "--allow plain-processes --allow host-network --allow root=all --max store=200 --max tasks=none";

const options = parseOptions("Measures how long `tepui queue` takes while many tasks wait.", {
  tasks: [100_000, "waiting tasks"],
  runTasks: [5, "tasks of each small run"],
  agents: [50, "emulated agents"],
  only: ["", "arrays, runs or turnover"],
});

async function tepui(master: string, line: string): Promise<string> {
  const [program = "", ...args] = benchCommand();
  const env = { ...process.env, TEPUI_MASTER: master };
  return (await promisify(execFile)(program, [...args, ...line.split(" ")], { env })).stdout;
}

async function submit(
  services: ServicesProcess,
  name: string,
  runs: number,
  instances: number,
): Promise<void> {
  const idOf = (run: number) => `${NAMESPACE}.${name}${Math.floor(run / RUNS_PER_JOB)}`;
  const run = { cmd: "work", cpus: 1, mem: 32, disk: 0, instances, timeLimitSeconds: 3_600 };
  for (let at = 0; at < runs; at += RUNS_PER_JOB)
    await services.call("POST", "/v1/jobs", { id: idOf(at), run });
  let next = 0;
  const startRuns = async (): Promise<void> => {
    while (next < runs) await services.call("POST", `/v1/jobs/${idOf(next++)}/runs`);
  };
  await Promise.all(Array.from({ length: REQUESTS_AT_ONCE }, startRuns));
}

/** The first call starts the master's read replica. Later calls are a second apart, so none gets a cached response. */
async function timeCommand(master: string, runs: number): Promise<readonly Figure[]> {
  const msOf = async (line: string): Promise<number> => {
    await new Promise((resolve) => setTimeout(resolve, 1_000));
    return 1_000 * (await secondsOf(() => tepui(master, line)));
  };
  const median = async (line: string): Promise<number> => {
    const times: number[] = [];
    for (let at = 0; at < REPETITIONS; at++) times.push(await msOf(line));
    return times.sort((a, b) => a - b)[REPETITIONS >> 1] ?? 0;
  };
  const times = [await msOf("queue"), await median("queue"), await median(`queue --namespace ${NAMESPACE}`)];
  const { total, rows } = JSON.parse(await tepui(master, "queue --json")) as QueuePage;
  if (total !== runs || rows[0]?.expectedStart === null)
    throw new Error(`expected ${runs} rows with a start, but got ${total}: ${JSON.stringify(rows[0])}`);
  return times.map((ms) => cost(ms, "ms"));
}

async function withQueue<Value>(runs: number, instances: number, measure: (site: Site) => Promise<Value>) {
  const cluster = await startBenchCluster(false);
  const master = cluster.leader.api;
  const services = new ServicesProcess({
    masters: [master],
    port: (await freePort()) + 1,
    profiles: undefined,
  });
  const counts: FleetCounts = { launched: 0, running: 0 };
  const finishers: Site["finishers"] = [];
  let stopFleet = (): void => undefined;
  try {
    stopFleet = await startFleet([master], options.agents, counts, {
      create: (number, masters) => new FinishingAgent(number, masters, counts, finishers),
    });
    await tepui(master, `namespace create ${NAMESPACE} ${POLICY}`);
    await services.ready();
    const slots = options.agents * AGENT_CPUS;
    await submit(services, "running", 1, slots);
    await until("a full cluster", () => counts.running === slots);
    const seconds = await secondsOf(() => submit(services, "waiting", runs, instances));
    console.error(`submitted ${runs} runs in ${seconds.toFixed(1)} s`);
    return await measure({ master, services, finishers });
  } finally {
    stopFleet();
    await services.kill("SIGKILL");
    await cluster.remove();
  }
}

const parts = [...selectParts(options.only, ["arrays", "runs", "turnover"])];
const results = [];
for (const part of parts.filter((each) => each !== "turnover")) {
  const instances = part === "arrays" ? ARRAY_TASKS : options.runTasks;
  const runs = Math.ceil(options.tasks / instances);
  const name = `${runs.toLocaleString("en")} runs of ${instances.toLocaleString("en")}`;
  results.push({
    name,
    figures: await withQueue(runs, instances, ({ master }) => timeCommand(master, runs)),
  });
}
if (results.length > 0)
  report({
    id: "queue-listing",
    columns: ["Waiting tasks", "First call", "Later calls", "For one namespace"],
    rows: results.map(({ name, figures }) => [name, ...figures]),
    targets: results.flatMap(({ name, figures }) =>
      figures.slice(1, 2).map((figure) => ({ name, figure, bound: TARGET_MS })),
    ),
  });
if (parts.includes("turnover")) {
  const rows = [];
  for (const runs of [SHORT_QUEUE_RUNS, Math.ceil(options.tasks / options.runTasks)]) {
    const figures = await withQueue(runs, 1, (site) => measureTurnover(site, `${NAMESPACE}.waiting0`));
    rows.push([runs.toLocaleString("en"), ...figures]);
  }
  report({ id: "queue-turnover", columns: ["Waiting runs", "CPU time of the services", "Event log"], rows });
}
