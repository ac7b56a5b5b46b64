// Runs rounds of jobs, services, Docker containers and pods on a cluster of `tepui setup`, and measures the live memory of
// every thread after each round.
import { chmod, mkdir, mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { ELECTION_TIMEOUT_MS_MAX } from "../../../src/raft/limits.ts";
import { createClient, installDockerCli } from "../../docker/client.ts";
import { type KubernetesSite, startKubernetesSite } from "../../kubernetes/cluster.ts";
import type { Site } from "../../machines/site.ts";
import { SMALL_BOUNDS } from "./bounds.ts";
import { growthOf, SAMPLES_MIN, type Sample } from "./growth.ts";
import { installInstrumented } from "./install.ts";
import { Probes } from "./probes.ts";
import { complaintsAbout, tableOf } from "./report.ts";
import { CHURN, MONITOR, PREPARE, TASKS_PER_ROUND } from "./workloads.ts";

const WARM_UP_SHARE = 0.25;
const WARM_UP_ROUNDS_MIN = 3;
/** A measurement pauses the leader, and the Raft thread holds the log since the last snapshot. */
const MASTER_SETTINGS = { "election-timeout": ELECTION_TIMEOUT_MS_MAX, "snapshot-interval": 100 };

export interface HeapPlan {
  /** The duration of the churn, with its warm-up. */
  readonly seconds: number;
  /** A directory for heap snapshots from after the warm-up and from the end. */
  readonly snapshots: string | undefined;
  log(line: string): void;
}

/** @returns the reasons for which the run has failed */
export async function measureHeaps(plan: HeapPlan): Promise<readonly string[]> {
  const directory = await mkdtemp(join(tmpdir(), "tepui-heaps-"));
  await chmod(directory, 0o755);
  const probes = new Probes(directory);
  try {
    const command = installInstrumented(directory, SMALL_BOUNDS);
    // A single agent gets all tasks, so a leak shows sooner.
    const cluster = await startKubernetesSite({
      command,
      agents: 1,
      resources: "cpus:16;mem:16384",
      prepare,
    });
    return await measure(plan, cluster, probes).finally(() => cluster.destroy());
  } finally {
    probes.close();
    await rm(directory, { recursive: true, force: true });
  }
}

async function prepare(site: Site, production: string): Promise<void> {
  await installDockerCli(site);
  for (const master of ["m1", "m2", "m3"]) {
    const file = join(production, master, "master.json");
    const settings = JSON.parse(await site.workstation.read(file));
    await site.workstation.write(file, JSON.stringify({ ...settings, ...MASTER_SETTINGS }));
  }
}

async function measure(
  { seconds, snapshots, log }: HeapPlan,
  cluster: KubernetesSite,
  probes: Probes,
): Promise<readonly string[]> {
  const runRound = await prepareRounds(cluster, log);
  const term = async () => (await cluster.get<{ term: number }>("/tepui/v1/status")).term;
  async function churn(share: number, roundsMin: number): Promise<readonly Sample[]> {
    const until = performance.now() + share * seconds * 1_000;
    const samples: Sample[] = [];
    while (samples.length < roundsMin || performance.now() < until) {
      await runRound();
      samples.push(await probes.sample());
    }
    return samples;
  }
  async function writeSnapshots(prefix: string): Promise<void> {
    if (snapshots === undefined) return;
    await mkdir(snapshots, { recursive: true });
    await probes.sample(resolve(snapshots, prefix));
  }
  await churn(WARM_UP_SHARE, WARM_UP_ROUNDS_MIN);
  await writeSnapshots("first-");
  log("the warm-up has ended");
  const firstTerm = await term();
  const growths = growthOf(await churn(1 - WARM_UP_SHARE, SAMPLES_MIN), TASKS_PER_ROUND);
  const elections =
    (await term()) === firstTerm ? [] : ["an election may have freed what the leader had leaked"];
  await writeSnapshots("last-");
  for (const line of tableOf(growths)) log(line);
  return [...complaintsAbout(growths), ...elections];
}

/** @returns a function that runs the next round */
async function prepareRounds(
  { workstation, servers, admin, developer }: KubernetesSite,
  log: HeapPlan["log"],
): Promise<() => Promise<void>> {
  servers[0]?.start("ingress", ["tepui", "ingress"], { env: admin });
  const user = await createClient(workstation, "kim", "", developer);
  await user.run(PREPARE);
  let round = 0;
  return async () => {
    round += 1;
    await Promise.all(
      Object.entries(CHURN).map(([kind, script]) => user.run(`NAME=${kind}-${round}\n${script}`)),
    );
    await workstation.run(`set -e\n${MONITOR}`, { env: admin });
    log(`round ${round}: ${round * TASKS_PER_ROUND} tasks have ended`);
  };
}
