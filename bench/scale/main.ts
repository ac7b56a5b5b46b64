// Measures the whole product in a large cluster with the settings of `tepui setup`, beside the previous release and
// Kubernetes. Needs root. See docs/reference/performance.md.
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import {
  CHECKOUT,
  PREVIOUS_RELEASE,
  PREVIOUS_VERSION,
  unpackVersion,
} from "../../test/support/old-version.ts";
import { progress } from "../fleet/progress.ts";
import { createCleanup } from "../raft-vs-etcd/cleanup.ts";
import { runWithKubernetes } from "../services/kubernetes/peer.ts";
import { parseOptions } from "../suite/benchmark.ts";
import { type ScaleCluster, startScaleCluster } from "./cluster.ts";
import { LastPhaseEnded, Phases } from "./phases.ts";
import { type Figures, Scenario } from "./scenario.ts";
import { type Run, reportAll } from "./tables.ts";
import type { Totals } from "./totals.ts";
import { ZONES } from "./workload.ts";

const KUBERNETES = join(import.meta.dirname, "kubernetes", "main.ts");
const PRELOAD = new URL("./profiler-preload.ts", import.meta.url);
/** For the daemons to write the profiles of the last phase. */
const PROFILE_WRITE_MS = 4_000;

const options = parseOptions(
  "Measures a deployment, a rolling update, a failover and the loss of a zone, with the settings of tepui setup. Needs root.",
  {
    agents: ["400,2000", "the numbers of emulated agents, one for each cluster"],
    previous: ["400", `the same for release ${PREVIOUS_VERSION}, or none`],
    kubernetes: ["400", "the same for Kubernetes' control plane, or none"],
    windowSeconds: [30, "the length of the steady state and of the updates; the idle phase has half of it"],
    phaseSeconds: [1_800, "the time limit of each phase"],
    lastPhase: [
      "",
      "stop after this phase, such as 'rolling update', and leave the cluster out of the tables",
    ],
    logs: ["", "a directory for the daemons' logs"],
    profile: [false, "also write a CPU profile of each phase and thread there"],
  },
);
const cleanup = createCleanup();

function sizesOf(option: "agents" | "previous" | "kubernetes"): readonly number[] {
  const sizes = options[option] === "none" ? [] : options[option].split(",").map(Number);
  if (!sizes.every((size) => Number.isInteger(size) && size >= ZONES))
    throw new Error(`--${option} needs numbers of at least ${ZONES}, not '${options[option]}'`);
  return sizes;
}

/** Both releases run from their sources, so that neither has the advantage of a bundle. */
function unpackPrevious(): Promise<string> {
  const directory = mkdtempSync(join(tmpdir(), "tepui-scale-previous-"));
  cleanup.add(async () => rmSync(directory, { recursive: true, force: true }));
  return unpackVersion(PREVIOUS_RELEASE, directory, ["src", "bin", "bench", "package.json"]);
}

async function measure(agents: number, isPrevious: boolean): Promise<Figures> {
  const name = isPrevious ? `${agents}-previous` : `${agents}`;
  progress(`starting the cluster ${name}`);
  const directory = resolve(options.logs, name);
  const phaseFile = options.profile ? join(directory, "phase") : null;
  if (options.logs !== "") mkdirSync(directory, { recursive: true });
  if (phaseFile !== null) writeFileSync(phaseFile, "");
  const flags = phaseFile === null ? [] : [`--import=${PRELOAD.href}?phase=${encodeURIComponent(phaseFile)}`];
  const cluster = await startScaleCluster(isPrevious ? await unpackPrevious() : CHECKOUT, flags, cleanup);
  try {
    return await new Scenario(
      cluster,
      new Phases(cluster, 1_000 * options.phaseSeconds, phaseFile, options.lastPhase),
      agents,
      1_000 * options.windowSeconds,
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

if (options.profile && options.logs === "") throw new Error("--profile needs --logs");
const runs: Run[] = [];
const peers: Totals[] = [];
const measureTepui = (isPrevious: boolean) => async (size: number) =>
  runs.push({ ...(await measure(size, isPrevious)), isPrevious });
const measureKubernetes = async (size: number) =>
  peers.push(await runWithKubernetes<Totals>(KUBERNETES, size, cleanup));
// Clusters of one size follow each other, because the machine's speed changes over time.
const clusters = [
  ...sizesOf("previous").map((size) => ({ size, measure: measureTepui(true) })),
  ...sizesOf("agents").map((size) => ({ size, measure: measureTepui(false) })),
  ...sizesOf("kubernetes").map((size) => ({ size, measure: measureKubernetes })),
].sort((a, b) => a.size - b.size);
let isInterrupted = false;
const interrupted = new Promise<never>((_, reject) => {
  for (const event of ["SIGINT", "SIGTERM", "uncaughtException"])
    process.on(event, (reason) => {
      isInterrupted = true;
      reject(reason);
    });
});
for (const { size, measure } of clusters) {
  // A cluster that fails does not keep the others from being measured.
  await Promise.race([measure(size), interrupted]).catch((error: unknown) => {
    if (error instanceof LastPhaseEnded) return;
    console.error(error);
    process.exitCode = 1;
  });
  await cleanup.run();
  if (isInterrupted) break;
}
reportAll(runs, peers);
process.exit();
