// Runs a mixed workload: batch jobs arrive steadily, and a service scales up and down.
import { Framework, hasEnded, runTasks, type TaskRequest } from "../../src/frameworks/sdk/index.ts";
import { between, seededRandom } from "../../src/kernel/random.ts";
import { type Cluster, type SimulationOptions, simulate } from "../../src/testkit/index.ts";
import { Team } from "../actors/team.ts";

const AGENTS = 10;
const AGENT_CPUS = 4;
const CPUS = AGENTS * AGENT_CPUS;
export const LENGTH_MS = 3_600_000;
const STEP_MS = 100;
const SAMPLE_MS = 5_000;
const SERVICE = { name: "front", cpus: 1, priority: 0, minHealthy: 0, termMs: 0 };
/** The service's size in consecutive periods. The pattern repeats. */
const SERVICE_SIZES = [4, 12, 20, 8];
export const SERVICE_CPUS_MAX = Math.max(...SERVICE_SIZES);
const SERVICE_PERIOD_MS = 300_000;
const JOB_INTERVAL_MS = 240_000;
const JOB_TASKS = 40;
const TASK_SECONDS = { low: 60, high: 300 };

export interface Sample {
  readonly atMs: number;
  /** The fraction of the cluster's CPUs that running containers have. */
  readonly utilization: number;
  /** The total time that service instances have waited so far. */
  readonly waitedMs: number;
}

export interface Measurements {
  readonly samples: Sample[];
  /** From scaling up to TASK_RUNNING, by instance. */
  readonly serviceWaitsMs: number[];
  /** From submission to the last start, or to the end of the run if the task is waiting then, by task. */
  readonly batchWaitsMs: number[];
  preempted: number;
  /** The fraction of the cluster's CPU time that went to tasks that were later preempted. */
  lostWork: number;
}

export async function runWorkload(
  options: Pick<SimulationOptions, "preemption" | "roles">,
): Promise<Measurements> {
  const result: Measurements = {
    samples: [],
    serviceWaitsMs: [],
    batchWaitsMs: [],
    preempted: 0,
    lostWork: 0,
  };
  const agents = [{ count: AGENTS, cpus: AGENT_CPUS }];
  await simulate({ ...options, agents, seed: 1, shrinkFor: 0 }, async (cluster) => {
    const service = new Service(cluster, result);
    let waitedMs = 0;
    for (let atMs = 0; atMs < LENGTH_MS; atMs += STEP_MS) {
      if (atMs % SERVICE_PERIOD_MS === 0)
        service.scale(SERVICE_SIZES[(atMs / SERVICE_PERIOD_MS) % SERVICE_SIZES.length] ?? 0);
      if (atMs % JOB_INTERVAL_MS === 0) void runJob(cluster, `job-${atMs / JOB_INTERVAL_MS}`, result);
      await cluster.run(Math.max(0, atMs + STEP_MS - cluster.now()));
      waitedMs += service.observe() * STEP_MS;
      // Every task has one CPU.
      if (atMs % SAMPLE_MS === 0)
        result.samples.push({ atMs, waitedMs, utilization: cluster.containers().length / CPUS });
    }
  });
  return result;
}

class Service {
  readonly #team = new Team("web", [SERVICE]);
  readonly #cluster: Cluster;
  readonly #result: Measurements;
  /** The time at which each waiting instance was requested, oldest first. */
  readonly #requestedAt: number[] = [];
  #size = 0;

  constructor(cluster: Cluster, result: Measurements) {
    this.#cluster = cluster;
    this.#result = result;
    this.#team.start(cluster.connection());
  }

  scale(size: number): void {
    this.#size = size;
    this.#team.scale(SERVICE, size);
    this.observe();
  }

  /** Returns the number of waiting instances. */
  observe(): number {
    const now = this.#cluster.now();
    const waiting = Math.max(0, this.#size - this.#team.running(SERVICE));
    while (this.#requestedAt.length < waiting) this.#requestedAt.push(now);
    for (const at of this.#requestedAt.splice(0, this.#requestedAt.length - waiting))
      this.#result.serviceWaitsMs.push(now - at);
    return waiting;
  }
}

async function runJob(cluster: Cluster, name: string, result: Measurements): Promise<void> {
  const submittedAt = cluster.now();
  const requests = tasksOf(name);
  const first = result.batchWaitsMs.length;
  for (const _ of requests) result.batchWaitsMs.push(LENGTH_MS - submittedAt);
  const startedAt = new Map<string, number>();
  const framework = new Framework({ ...cluster.connection(), name, roles: ["batch"] });
  await framework.start();
  await runTasks(framework, requests, {
    onWaiting: () => undefined,
    onUpdate: (taskId, status) => {
      const now = cluster.now();
      const index = first + Number.parseInt(taskId.slice(`${name}-`.length), 10);
      if (status.state === "TASK_RUNNING") {
        startedAt.set(taskId, now);
        result.batchWaitsMs[index] = now - submittedAt;
      } else if (hasEnded(status) && status.reason === "REASON_CONTAINER_PREEMPTED") {
        result.preempted += 1;
        result.lostWork += (now - (startedAt.get(taskId) ?? now)) / (LENGTH_MS * CPUS);
        result.batchWaitsMs[index] = LENGTH_MS - submittedAt;
      }
    },
  });
  await framework.stop({ teardown: true });
}

function tasksOf(job: string): readonly TaskRequest[] {
  const random = seededRandom(job);
  return Array.from({ length: JOB_TASKS }, (_, n) => {
    const command = `sleep ${between(random, TASK_SECONDS.low, TASK_SECONDS.high)}`;
    return { id: `${job}-${n}`, cpus: 1, mem: 32, command };
  });
}
