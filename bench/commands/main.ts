// Measures what the ordinary commands cost the cluster, at two numbers of objects. See docs/reference/performance.md.
import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { startFleet } from "../fleet/agents.ts";
import { type BenchCluster, benchCommand, freePort } from "../pipeline/cluster.ts";
import { withCluster } from "../pipeline/program.ts";
import { ServicesProcess } from "../services/process.ts";
import { secondsOf } from "../services/workload.ts";
import { cpuMs } from "../startup/usage.ts";
import { parseOptions, report } from "../suite/benchmark.ts";
import { median } from "../suite/statistics.ts";
import { cost, type Figure } from "../suite/table.ts";
import { VolumeAgent } from "./agent.ts";
import { addObjects, DRAINED_AGENT, INSTANCES, post, type Site } from "./objects.ts";

const AGENTS = 50;
/** `N` grows by one with each run. */
const COMMANDS = [
  "service ls",
  "service show service-7",
  "service scale service-8 N",
  "why service-7",
  "job ls",
  "job show job-7",
  "secret ls",
  "secret show secret-7",
  "volume ls",
  "volume show volume-7",
  "ps",
  `agents drain ${DRAINED_AGENT} --dry-run`,
];

const options = parseOptions(
  "Measures the CPU time that ordinary commands cost the leader and the services.",
  {
    objects: ["100,1000", "the numbers of services, jobs, secrets and volumes, in ascending order"],
    runs: [3, "measured runs of each command"],
    warmUps: [1, "earlier runs of each command"],
    only: ["", "the commands that contain one of these words, separated by commas"],
  },
);
const sizes = options.objects.split(",").map(Number);
if (!sizes.every((size, at) => Number.isInteger(size) && size >= 10 && size > (sizes[at - 1] ?? 0)))
  throw new Error(`--objects needs ascending numbers of at least 10, not '${options.objects}'`);
const commands = COMMANDS.filter((line) => options.only.split(",").some((word) => line.includes(word)));
const runs = new Map<string, number>();

/** A write precedes the command, because a cluster in use never serves two commands from one state. */
async function runCommand(site: Site, pids: readonly number[], line: string) {
  const [program = "", ...launcherArgs] = benchCommand();
  const run = (runs.get(line) ?? 0) + 1;
  runs.set(line, run);
  const args = line.replace(/\bN$/, `${INSTANCES + run}`).split(" ");
  const env = { ...process.env, TEPUI_MASTER: site.master };
  await post(site, "/tepui/v1/stores/bench", { put: { [line]: `${run}` } });
  const before = pids.map(cpuMs);
  const seconds = await secondsOf(() =>
    promisify(execFile)(program, [...launcherArgs, ...args], { env, maxBuffer: 2 ** 26 }),
  );
  return { seconds, cpuMs: pids.map((pid, at) => cpuMs(pid) - (before[at] ?? 0)) };
}

/** Returns the medians of the duration, and of each process's CPU time. */
async function measureCommand(site: Site, pids: readonly number[], line: string): Promise<readonly Figure[]> {
  const all = [];
  for (let run = 0; run < options.warmUps + options.runs; run++) all.push(await runCommand(site, pids, line));
  const measured = all.slice(options.warmUps);
  return [
    cost(1_000 * median(measured.map(({ seconds }) => seconds)), "ms"),
    ...pids.map((_, at) => cost(median(measured.map((each) => each.cpuMs[at] ?? 0)), "ms")),
  ];
}

/** Returns the figures of each command, for one size after the other. */
async function measure({ leader }: BenchCluster): Promise<ReadonlyMap<string, readonly Figure[]>> {
  const masters = [leader.api];
  const services = new ServicesProcess({ masters, port: (await freePort()) + 1, profiles: undefined });
  const site: Site = { master: leader.api, services, counts: { launched: 0, running: 0 } };
  const figures = new Map<string, readonly Figure[]>();
  let stopFleet = (): void => undefined;
  try {
    stopFleet = await startFleet(masters, AGENTS, site.counts, {
      create: (number) => new VolumeAgent(number, masters, site.counts, {}),
    });
    await services.ready();
    const pids = [leader.pid() ?? 0, services.pid() ?? 0];
    for (const [at, size] of sizes.entries()) {
      await addObjects(site, sizes[at - 1] ?? 0, size);
      for (const line of commands) {
        const own = await measureCommand(site, pids, line);
        console.error(`${size} objects, ${line}: ${own.map(({ value }) => value.toFixed(0)).join(", ")} ms`);
        figures.set(line, [...(figures.get(line) ?? []), ...own]);
      }
    }
    return figures;
  } finally {
    stopFleet();
    await services.kill("SIGKILL");
  }
}

const figures = await withCluster({ hasSecrets: true }, measure);
report({
  id: "commands",
  columns: [
    "Command",
    ...sizes.flatMap((size) => [`${size.toLocaleString("en")} objects`, "Leader", "Services"]),
  ],
  rows: [...figures].map(([line, own]) => [`\`tepui ${line}\``, ...own]),
});
