// One measurement: fills a cluster, kills its leader, and verifies that nothing was lost.
import { type ChildProcess, fork } from "node:child_process";
import { once } from "node:events";
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { pingPauseMs } from "../../src/api/agents/pinger.ts";
import { AGENT_PING_INTERVAL_MS } from "../../src/api/limits.ts";
import type { Framework } from "../../src/frameworks/sdk/index.ts";
import type { LocalProcess } from "../../src/host/daemons/local-cluster.ts";
import { assertDefined } from "../../src/kernel/assert.ts";
import { TASKS_PER_FRAMEWORK_MAX } from "../../src/state/limits.ts";
import { type BenchCluster, cpuMicros, megabytesOf } from "../pipeline/cluster.ts";
import type { FleetPlan, FleetStatus } from "./agents-process.ts";
import { launchAfterFailover, startFilling, takeOver } from "./frameworks.ts";
import { now, progress } from "./progress.ts";

const POLL_MS = 100;
const TIMEOUT_MS = 600_000;
/** Idle CPU usage is measured once the leader has finished its snapshot, which takes at least a third of a core. */
const SETTLED = { windowMs: 2_000, cpuShareMax: 0.25, timeoutMs: 60_000 };

export interface Workload extends Omit<FleetPlan, "masters"> {
  readonly tasksPerAgent: number;
}

export interface Measurement {
  readonly registerMs: number;
  readonly fillMs: number;
  /** The share of one core. */
  readonly idleCpu: number;
  readonly leaderMegabytes: number;
  readonly firstLaunchMs: number;
  readonly allBackMs: number;
  readonly slowestCallMs: number;
  /** The new leader's CPU time from the kill until all agents are back, per agent. */
  readonly microsPerAgent: number;
}

interface Expected {
  readonly agents: number;
  readonly tasks: number;
  /** Leadership may change only once after this wall clock time. */
  readonly startedAt: number;
}

/** @param nodeFlags for the agents' process, which exits with this one at the latest */
export async function measureFailover(
  cluster: BenchCluster,
  workload: Workload,
  nodeFlags: readonly string[],
): Promise<Measurement> {
  const { agents, tasksPerAgent, transport } = workload;
  const tasks = agents * tasksPerAgent;
  const masters = [cluster.leader, ...cluster.followers].map(({ api }) => api);
  const startedAt = Date.now();
  const fleet = startAgents({ masters, agents, transport }, nodeFlags);
  const registerMs = await timed(`registering ${agents} agents (${transport})`, () =>
    until(fleet, ({ registrations }) => registrations >= agents),
  );
  const frameworks: Framework[] = [];
  const fillMs = await timed(`launching ${tasks} tasks`, async () => {
    frameworks.push(...(await fill(masters, fleet, workload)));
  });
  const idle = await measureIdle(cluster.leader, agents);
  const framework = launchAfterFailover(assertDefined(frameworks.pop(), "a framework"));
  const failover = await killLeader(cluster, fleet, { agents, tasks, startedAt });
  const slowestCallMs = await framework.stop();
  await Promise.all(frameworks.map((other) => other.stop()));
  fleet.removeAllListeners("exit").disconnect();
  await once(fleet, "exit");
  return { registerMs, fillMs, ...idle, ...failover, slowestCallMs };
}

/**
 * Fills equal shares of the agents with as many frameworks as their task limit requires.
 * @param masters the leader is the first
 */
async function fill(
  masters: readonly string[],
  fleet: ChildProcess,
  { agents, tasksPerAgent }: Workload,
): Promise<readonly Framework[]> {
  const count = Math.ceil((agents * tasksPerAgent + 1) / TASKS_PER_FRAMEWORK_MAX);
  const filled = new Set<string>();
  const frameworks: Framework[] = [];
  while (frameworks.length < count) {
    const filledMax = Math.ceil((agents * (frameworks.length + 1)) / count);
    const filler = await startFilling(masters[0] ?? "", tasksPerAgent, filled, filledMax);
    await until(fleet, ({ running }) => running >= filledMax * tasksPerAgent);
    progress(`${filledMax} agents have their tasks`);
    frameworks.push(await takeOver(masters, filler.id));
    filler.close();
  }
  return frameworks;
}

function startAgents(plan: FleetPlan, nodeFlags: readonly string[]): ChildProcess {
  const execArgv = [...process.execArgv, "--max-semi-space-size=32", ...nodeFlags];
  const fleet = fork(join(import.meta.dirname, "agents-process.ts"), [JSON.stringify(plan)], { execArgv });
  return fleet.on("exit", (code, signal) => {
    throw new Error(`the agents' process exited with ${signal ?? code}`);
  });
}

async function until(fleet: ChildProcess, isDone: (status: FleetStatus) => boolean): Promise<FleetStatus> {
  const deadline = now() + TIMEOUT_MS;
  for (;;) {
    fleet.send("status");
    const [status] = (await once(fleet, "message")) as [FleetStatus];
    if (isDone(status)) return status;
    if (now() > deadline) throw new Error(`timed out at ${JSON.stringify(status)}`);
    await sleep(POLL_MS);
  }
}

async function timed(phase: string, run: () => Promise<unknown>): Promise<number> {
  const startedAt = now();
  progress(phase);
  await run();
  return now() - startedAt;
}

async function measureIdle(
  leader: LocalProcess,
  agents: number,
): Promise<Pick<Measurement, "idleCpu" | "leaderMegabytes">> {
  const deadline = now() + SETTLED.timeoutMs;
  while ((await cpuShare(leader, SETTLED.windowMs)) > SETTLED.cpuShareMax && now() < deadline);
  progress("idling");
  const idleCpu = await cpuShare(leader, AGENT_PING_INTERVAL_MS + pingPauseMs(agents));
  return { idleCpu, leaderMegabytes: await megabytesOf(leader) };
}

async function cpuShare(master: LocalProcess, ms: number): Promise<number> {
  const [before, startedAt] = [await cpuMicros(master), now()];
  await sleep(ms);
  return ((await cpuMicros(master)) - before) / 1_000 / (now() - startedAt);
}

async function killLeader(cluster: BenchCluster, fleet: ChildProcess, expected: Expected) {
  const { agents, tasks } = expected;
  const { leader, followers } = cluster;
  const cpuBefore = await Promise.all(followers.map(cpuMicros));
  const killedAt = now();
  await timed("killing the leader", () => leader.stop("SIGKILL"));
  const status = await until(fleet, (each) => each.registrations >= 2 * agents && each.running > tasks);
  const cpuAfter = await Promise.all(followers.map(cpuMicros));
  progress("verifying");
  const winner = await verify(cluster, status, { ...expected, tasks: tasks + 1 });
  return {
    firstLaunchMs: status.lastLaunchAt - killedAt,
    allBackMs: status.lastRegistrationAt - killedAt,
    microsPerAgent: ((cpuAfter[winner] ?? 0) - (cpuBefore[winner] ?? 0)) / agents,
  };
}

/** @returns the index of the follower that became the leader */
async function verify(
  cluster: BenchCluster,
  status: FleetStatus,
  { agents, tasks, startedAt }: Expected,
): Promise<number> {
  const terms = await Promise.all(
    cluster.followers.map((follower) => termsLed(cluster, follower, startedAt)),
  );
  const winner = terms.findIndex((count) => count > 0);
  const response = await fetch(
    `http://${(cluster.followers[winner] ?? cluster.leader).api}/metrics/snapshot`,
  );
  const metrics = (await response.json()) as Readonly<Record<string, number>>;
  const checks: Readonly<Record<string, readonly [unknown, number]>> = {
    "leadership changes": [terms.reduce((sum, count) => sum + count, 0), 1],
    "registrations of agents": [status.registrations, 2 * agents],
    "tasks launched on agents": [status.launched, tasks],
    "tasks running on agents": [status.running, tasks],
    "active agents": [metrics["master/slaves_active"], agents],
    "agents marked unreachable": [metrics["master/slave_unreachable_completed"], 0],
    "running tasks": [metrics["master/tasks_running"], tasks],
  };
  for (const [name, [actual, expected]] of Object.entries(checks))
    if (actual !== expected) throw new Error(`${name}: ${actual}, expected ${expected}`);
  return winner;
}

async function termsLed(
  { dataDirectory }: BenchCluster,
  { name }: LocalProcess,
  since: number,
): Promise<number> {
  const log = await readFile(join(dataDirectory, "logs", `${name}.log`), "latin1");
  const lines = log.split("\n").filter((line) => line.includes('"msg":"leading"'));
  return lines.filter((line) => (JSON.parse(line) as { readonly time: number }).time >= since).length;
}
