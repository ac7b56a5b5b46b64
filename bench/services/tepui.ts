// Deploys services on a new cluster with fake agents, and measures the services process that runs them.
import { cp } from "node:fs/promises";
import { setTimeout as sleep } from "node:timers/promises";
import type { LocalProcess } from "../../src/host/daemons/local-cluster.ts";
import { type FleetCounts, startFleet } from "../fleet/agents.ts";
import { cpuMicros, freePort, megabytesOf, startBenchCluster } from "../pipeline/cluster.ts";
import type { Cleanup } from "../raft-vs-etcd/cleanup.ts";
import { type Cell, cost } from "../suite/table.ts";
import { ServicesProcess } from "./process.ts";
import {
  INSTANCE_CPUS,
  INSTANCE_MEMORY_MB,
  INSTANCES_PER_AGENT,
  INSTANCES_PER_SERVICE,
  namesOf,
  type Rollout,
  secondsOf,
  until,
} from "./workload.ts";

const LISTS = 5;
const PROGRESS_STEPS = 10;
const DEPLOYMENTS_POLL_MS = 200;
/** Long enough for the versions to be marked healthy, and for a wrong relaunch to reach an agent. */
const SETTLE_MS = 3_000;
const IDLE_MS = 3_000;
const BUSY_SHARE = 0.1;
const BUSY_SAMPLE_MS = 500;
const BUSY_SAMPLES_MAX = 8;

export interface TepuiRollout extends Rollout {
  readonly servicesCpuSeconds: number;
  readonly leaderCpuSeconds: number;
  readonly servicesMemoryMb: number;
}

export interface ServicesCluster {
  deploy(): Promise<TepuiRollout>;
  /** After `deploy`: idle CPU usage, list latency and failover time, as table rows. */
  operate(): Promise<readonly (readonly Cell[])[]>;
  remove(): Promise<void>;
}

/** @param profiles the directory for the CPU profiles of the masters and the services processes */
export async function startServicesCluster(
  instances: number,
  profiles: string | undefined,
  cleanup: Cleanup,
): Promise<ServicesCluster> {
  const cluster = await startBenchCluster(profiles !== undefined);
  const masters = [cluster.leader, ...cluster.followers];
  const processes: ServicesProcess[] = [];
  // A process writes its profile only on a graceful shutdown.
  const signal = profiles === undefined ? "SIGKILL" : "SIGTERM";
  let stopFleet = (): void => undefined;
  const remove = cleanup.add(async () => {
    stopFleet();
    for (const each of processes) await each.kill(signal);
    await cluster.stopProcesses();
    if (profiles !== undefined) await cp(cluster.profiles, profiles, { recursive: true });
    await cluster.remove();
  });
  const startProcess = async (): Promise<ServicesProcess> => {
    const port = (await freePort()) + 1;
    const started = new ServicesProcess({ masters: masters.map(({ api }) => api), port, profiles });
    processes.push(started);
    await started.ready();
    return started;
  };
  const counts: FleetCounts = { launched: 0, running: 0 };
  stopFleet = await startFleet([cluster.leader.api], Math.ceil(instances / INSTANCES_PER_AGENT), counts);
  const active = await startProcess();

  /** Tells an instance that was not placed from an update that was not acknowledged. */
  async function reportStall(cause: unknown): Promise<never> {
    const metrics = await (await fetch(`http://${cluster.leader.api}/metrics`)).text();
    const lines = metrics
      .split("\n")
      .filter((line) => /^tepui_(tasks|raft_term|agents|offers).* [1-9]/.test(line));
    const queue = (await active.call("GET", "/v2/queue")).slice(0, 1_000);
    throw new Error([`the deployment stalled at ${JSON.stringify(counts)}`, ...lines, queue].join("\n"), {
      cause,
    });
  }

  async function deploy(): Promise<TepuiRollout> {
    const cpuOfAll = () => Promise.all([active, ...masters].map(cpuMicros));
    await untilIdle(cluster.leader);
    const before = await cpuOfAll();
    const start = performance.now();
    const seconds = await secondsOf(async () => {
      await active.call("PUT", "/v2/groups/bench", { apps: appsOf(instances) });
      for (let step = 1; step <= PROGRESS_STEPS; step++) {
        const count = (instances * step) / PROGRESS_STEPS;
        await until(`${count} instances to run`, () => counts.running >= count).catch(reportStall);
        console.error(
          `${counts.running} running after ${((performance.now() - start) / 1_000).toFixed(1)} s`,
        );
      }
    });
    const used = (await cpuOfAll()).map((micros, at) => (micros - (before[at] ?? 0)) / 1e6);
    const isFinished = async () => (await active.call("GET", "/v2/deployments")) === "[]";
    await until("the deployment to finish", isFinished, DEPLOYMENTS_POLL_MS);
    expectLaunches(counts, instances);
    const [servicesCpuSeconds = 0, leaderCpuSeconds = 0] = used;
    const cpuSeconds = used.reduce((sum, each) => sum + each, 0);
    return {
      seconds,
      cpuSeconds,
      servicesCpuSeconds,
      leaderCpuSeconds,
      servicesMemoryMb: await megabytesOf(active),
    };
  }

  async function failOver(): Promise<readonly Cell[]> {
    const standby = await startProcess();
    await active.kill(signal);
    const scale = () => standby.call("PUT", "/v2/apps/bench/app-0", { instances: INSTANCES_PER_SERVICE + 1 });
    const seconds = await secondsOf(() =>
      until("the standby to become active", () => scale().then(Boolean, () => false)),
    );
    await until("one more instance", () => counts.launched > instances);
    await sleep(SETTLE_MS);
    expectLaunches(counts, instances + 1);
    return ["from SIGKILL of the active process to the next change", cost(seconds, "s")];
  }

  async function operate(): Promise<readonly (readonly Cell[])[]> {
    const rows = [await measureIdle(active)];
    for (const path of ["/v2/apps", "/v2/apps?embed=apps.tasks", "/v2/tasks"])
      rows.push(await measureList(active, path));
    return [...rows, await failOver()];
  }

  return { deploy, operate, remove };
}

function appsOf(instances: number): readonly object[] {
  const app = {
    cmd: "serve",
    cpus: INSTANCE_CPUS,
    mem: INSTANCE_MEMORY_MB,
    instances: INSTANCES_PER_SERVICE,
  };
  return namesOf("app", instances / INSTANCES_PER_SERVICE).map((id) => ({ id, ...app }));
}

function expectLaunches({ launched }: FleetCounts, expected: number): void {
  if (launched !== expected)
    throw new Error(`the agents received ${launched} launches instead of ${expected}`);
}

async function measureIdle(active: ServicesProcess): Promise<readonly Cell[]> {
  await sleep(SETTLE_MS);
  return ["idle CPU usage, of one core", cost(100 * (await cpuShareOf(active, IDLE_MS)), "%")];
}

/** Excludes the master's startup and the agents' registration. A busy master is measured anyway. */
async function untilIdle(master: Pick<LocalProcess, "pid">): Promise<void> {
  for (let sample = 0; sample < BUSY_SAMPLES_MAX; sample++)
    if ((await cpuShareOf(master, BUSY_SAMPLE_MS)) < BUSY_SHARE) return;
}

async function cpuShareOf(process: Pick<LocalProcess, "pid">, ms: number): Promise<number> {
  const before = await cpuMicros(process);
  await sleep(ms);
  return ((await cpuMicros(process)) - before) / 1_000 / ms;
}

async function measureList(active: ServicesProcess, path: string): Promise<readonly Cell[]> {
  const times: number[] = [];
  for (let i = 0; i < LISTS; i++) times.push(await secondsOf(() => active.call("GET", path)));
  return [`\`GET ${path}\``, cost(1_000 * (times.toSorted((a, b) => a - b)[LISTS >> 1] ?? 0), "ms")];
}
