// Benchmarks the services framework at scale on fake agents: deployment time, resource usage of the active process,
// list latency and failover time. See docs/reference/performance.md.
// Usage: npm run bench:services -- [--apps N] [--instances N per app] [--agents N] [--profile DIR]
import { cp } from "node:fs/promises";
import { loadavg } from "node:os";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { type BenchCluster, cpuMicros, freePort } from "../pipeline/cluster.ts";
import { runProgram } from "../pipeline/program.ts";
import { type FleetCounts, startFleet } from "./agents.ts";
import { ServicesProcess } from "./process.ts";

const POLL_MS = 5;
const TIMEOUT_MS = 300_000;
const LISTS = 5;
const CORES = 2;
/** Length of the idle period. */
const IDLE_MS = 5_000;

const { values } = parseArgs({
  options: {
    apps: { type: "string", default: "1000" },
    instances: { type: "string", default: "10" },
    agents: { type: "string", default: "100" },
    profile: { type: "string" },
  },
});

const processes: ServicesProcess[] = [];

/** Also runs after a failure. */
async function cleanUp(cluster: BenchCluster): Promise<void> {
  for (const each of processes) await each.kill("SIGKILL");
  if (values.profile === undefined) return;
  await cluster.stopProcesses();
  await cp(cluster.profiles, values.profile, { recursive: true });
}

async function measure({ leader, followers }: BenchCluster): Promise<void> {
  const counts: FleetCounts = { launched: 0, running: 0 };
  await startFleet(leader.api, Number(values.agents), counts);
  const masters = [leader, ...followers].map(({ api }) => api);
  const profile = values.profile === undefined ? {} : { profiles: values.profile };
  const port = (await freePort()) + 1;
  const active = start({ masters, port, ...profile });
  await active.ready();
  const total = Number(values.apps) * Number(values.instances);
  print(`${values.apps} apps, ${total} instances, ${values.agents} agents; load average ${loads()}`);

  /** Total CPU seconds of the masters, the services process and this process, which hosts the agents. */
  const cpuOfAll = async (): Promise<number> => {
    const masterTimes = await Promise.all([leader, ...followers].map(cpuMicros));
    const { user, system } = process.cpuUsage();
    const sum = masterTimes.reduce((all, each) => all + each, user + system);
    return sum / 1e6 + (await active.usage()).cpuMs / 1_000;
  };
  const before = await active.usage();
  const [leaderBefore, allBefore] = [await cpuMicros(leader), await cpuOfAll()];
  const startedAt = performance.now();
  await active.call("PUT", "/v2/groups/bench", { apps: apps() });
  print(`response after ${since(startedAt)}`);
  await until("all instances to run", () => counts.running === total);
  const seconds = (performance.now() - startedAt) / 1_000;
  print(`all running after ${since(startedAt)}: ${(total / seconds).toFixed(0)} per second`);
  const busyS = (await cpuOfAll()) - allBefore;
  print(
    `${((total * CORES) / busyS).toFixed(0)} per second by total CPU time on ${CORES} cores, including the agents`,
  );
  await until("the deployment to finish", async () => (await active.call("GET", "/v2/deployments")) === "[]");
  print(`deployment finished after ${since(startedAt)}`);
  const after = await active.usage();
  const leaderS = ((await cpuMicros(leader)) - leaderBefore) / 1e6;
  print(
    `CPU time ${((after.cpuMs - before.cpuMs) / 1_000).toFixed(1)} s, leading master's ${leaderS.toFixed(1)} s`,
  );
  print(`memory ${after.memoryMb.toFixed(0)} MB`);

  await sleep(IDLE_MS);
  const idleStart = await active.usage();
  await sleep(IDLE_MS);
  const { cpuMs } = await active.usage();
  print(`idle: ${(((cpuMs - idleStart.cpuMs) / IDLE_MS) * 100).toFixed(1)} % of a core`);
  for (const path of ["/v2/apps", "/v2/apps?embed=apps.tasks", "/v2/tasks"])
    print(await measureList(active, path));
  await measureFailover(active, { masters, port: port + 1, ...profile }, counts);
}

/** Starts a standby process and kills the active one. */
async function measureFailover(
  active: ServicesProcess,
  options: ConstructorParameters<typeof ServicesProcess>[0],
  counts: FleetCounts,
): Promise<void> {
  const next = start(options);
  await next.ready();
  const { launched } = counts;
  // A process writes its profile only on a graceful shutdown.
  await active.kill(values.profile === undefined ? "SIGKILL" : "SIGTERM");
  const startedAt = performance.now();
  await until("the standby to become active", () =>
    next.call("PUT", "/v2/apps/bench/app-0", { instances: Number(values.instances) + 1 }).then(
      () => true,
      () => false,
    ),
  );
  print(`failover: the standby accepted a change after ${since(startedAt)}`);
  await until("one more instance", () => counts.launched > launched);
  await sleep(IDLE_MS);
  print(`launches since the failover: ${counts.launched - launched} (expected 1)`);
  await next.kill("SIGTERM");
}

function start(options: ConstructorParameters<typeof ServicesProcess>[0]): ServicesProcess {
  const started = new ServicesProcess(options);
  processes.push(started);
  return started;
}

function apps(): readonly object[] {
  return Array.from({ length: Number(values.apps) }, (_, i) => ({
    id: `app-${i}`,
    cmd: "serve",
    cpus: 0.1,
    mem: 32,
    instances: Number(values.instances),
  }));
}

async function measureList(active: ServicesProcess, path: string): Promise<string> {
  const times: number[] = [];
  let size = 0;
  for (let i = 0; i < LISTS; i++) {
    const startedAt = performance.now();
    size = (await active.call("GET", path)).length;
    times.push(performance.now() - startedAt);
  }
  const median = times.toSorted((a, b) => a - b)[LISTS >> 1] ?? 0;
  return `GET ${path}: ${median.toFixed(0)} ms, ${(size / 1e6).toFixed(1)} MB`;
}

async function until(label: string, condition: () => boolean | Promise<boolean>): Promise<void> {
  const deadline = performance.now() + TIMEOUT_MS;
  while (!(await condition())) {
    if (performance.now() > deadline)
      throw new Error(`timed out after ${TIMEOUT_MS} ms waiting for ${label}`);
    await sleep(POLL_MS);
  }
}

function since(startedAt: number): string {
  return `${((performance.now() - startedAt) / 1_000).toFixed(2)} s`;
}

function loads(): string {
  return loadavg()
    .map((load) => load.toFixed(1))
    .join(" ");
}

function print(line: string): void {
  console.log(line);
}

await runProgram({ profiled: values.profile !== undefined, measure, cleanUp });
