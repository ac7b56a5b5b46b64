// Measures the whole product in a large cluster with the settings of `tepui setup`. Needs root. See
// docs/reference/performance.md.
import { mkdirSync, mkdtempSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { progress } from "../fleet/progress.ts";
import { createCleanup } from "../raft-vs-etcd/cleanup.ts";
import { parseOptions } from "../suite/benchmark.ts";
import { type ScaleCluster, startScaleCluster } from "./cluster.ts";
import { LastPhaseEnded, Phases } from "./phases.ts";
import { type Figures, Scenario } from "./scenario.ts";
import { reportAll } from "./tables.ts";
import { ZONES } from "./workload.ts";

const PRELOAD = new URL("./profiler-preload.ts", import.meta.url);
/** For the daemons to write the profiles of the last phase. */
const PROFILE_WRITE_MS = 4_000;

const options = parseOptions(
  "Measures a deployment, a rolling update, a failover and the loss of a zone, with the settings of tepui setup. Needs root.",
  {
    agents: ["2000,1000,400", "the numbers of emulated agents, one for each cluster"],
    phaseSeconds: [1_800, "the time limit of each phase"],
    lastPhase: ["", "stop after this phase, such as 'rolling update', and print no tables"],
    logs: ["", "a directory for the daemons' logs"],
    profile: [false, "also write a CPU profile of each phase and thread there"],
  },
);
const sizes = options.agents.split(",").map(Number);
const cleanup = createCleanup();

async function measure(agents: number): Promise<Figures> {
  progress(`starting a cluster for ${agents} agents`);
  const directory = resolve(options.logs, `${agents}`);
  const phaseFile = options.profile ? join(directory, "phase") : null;
  if (options.logs !== "") mkdirSync(directory, { recursive: true });
  if (phaseFile !== null) writeFileSync(phaseFile, "");
  const flags = phaseFile === null ? [] : [`--import=${PRELOAD.href}?phase=${encodeURIComponent(phaseFile)}`];
  const cluster = await startScaleCluster(flags, cleanup);
  try {
    return await new Scenario(
      cluster,
      new Phases(cluster, 1_000 * options.phaseSeconds, phaseFile, options.lastPhase),
      agents,
    ).run();
  } catch (error) {
    if (options.logs === "" && !(error instanceof LastPhaseEnded))
      saveLogs(cluster, mkdtempSync(join(tmpdir(), "tepui-scale-logs-")));
    throw error;
  } finally {
    if (options.profile) await sleep(PROFILE_WRITE_MS);
    if (options.logs !== "") saveLogs(cluster, directory);
  }
}

function saveLogs({ units }: ScaleCluster, directory: string): void {
  for (const [name, { log }] of units) writeFileSync(join(directory, `${name.replace("/", ".")}.log`), log());
  progress(`the daemons' logs are in ${directory}`);
}

if (!sizes.every((size) => Number.isInteger(size) && size >= ZONES))
  throw new Error(`--agents needs numbers of at least ${ZONES}, not '${options.agents}'`);
if (options.profile && options.logs === "") throw new Error("--profile needs --logs");
const interrupted = new Promise<never>((_, reject) => {
  for (const event of ["SIGINT", "SIGTERM", "uncaughtException"]) process.on(event, reject);
});
const results: Figures[] = [];
try {
  for (const agents of sizes)
    results.push(await Promise.race([measure(agents), interrupted]).finally(cleanup.run));
} catch (error) {
  if (error instanceof LastPhaseEnded) process.exit();
  console.error(error);
  process.exitCode = 1;
}
reportAll(results);
process.exit();
