// Runs the jobs of a trace with the real allocator, queue and jobs core and the settings of `tepui setup`, in virtual time.
// A job has one task for each processor, and is a gang if it has several.

import { listQueue } from "../../src/explain/queue/listing.ts";
import { MASTER_DEFAULTS } from "../../src/host/config/defaults.ts";
import { assert } from "../../src/kernel/assert.ts";
import { QueueWorld, workloadOfTask } from "../worlds/queue/world.ts";
import { type Outcome, outcomeOf, type TraceJob, workOf } from "./trace.ts";

const HOUR_MS = 3_600_000;
/** A job that still waits this long after its submission may ask for its estimated start. */
const ASK_AFTER_MS = 10_000;

export interface ReplayOptions {
  readonly processors: number;
  readonly cpusPerAgent: number;
  /** A user's team is the user id modulo this number. No team has a limit, as with `share=100`. */
  readonly teams: number;
  /** All jobs opt into preemptible backfill. A preempted job starts from the beginning. */
  readonly backfill: boolean;
  /** Every nth job asks for its estimated start; 0 for none. */
  readonly askEvery: number;
  /** Adds further agents, or a pool. */
  readonly prepare?: (world: QueueWorld) => void;
}

export interface Replay extends Outcome {
  /** The work of preempted tasks, as a share of the useful work. */
  readonly lostShare: number;
  /** For each job that asked: how much later it started than expected. Null if the answer was "unknown". */
  readonly forecasts: readonly { readonly waitHours: number; readonly errorHours: number | null }[];
}

export async function replay(trace: readonly TraceJob[], options: ReplayOptions): Promise<Replay> {
  const { processors, cpusPerAgent, teams, backfill, askEvery } = options;
  const jobs = new Map(trace.map((job, at) => [`j${at}`, job]));
  const behaviorOf = (taskId: string) => ({
    runMs: 1_000 * (jobs.get(workloadOfTask(taskId))?.runSeconds ?? 0),
  });
  const sizes = Array.from({ length: Math.ceil(processors / cpusPerAgent) }, (_, at) =>
    Math.min(cpusPerAgent, processors - at * cpusPerAgent),
  );
  const world = new QueueWorld({
    policy: { preemption: MASTER_DEFAULTS.preemption },
    idlePassMs: 24 * HOUR_MS,
    roles: Array.from({ length: teams }, (_, at) => `team${at}`),
    latencyMs: 1,
    behaviorOf,
  });
  const { cluster } = world;
  for (const [at, cpus] of sizes.entries()) world.addAgent(`a${at}`, cpus);
  options.prepare?.(world);
  const [starts, ends, expected] = [
    new Map<string, number>(),
    new Map<TraceJob, number>(),
    new Map<string, number | null>(),
  ];
  let lostMs = 0;
  cluster.listeners.push({
    onEvent(event) {
      const id =
        event.kind === "TaskLaunched" || event.kind === "TaskStatusUpdated"
          ? workloadOfTask(event.taskId)
          : "";
      const job = jobs.get(id);
      if (job === undefined) return;
      if (event.kind !== "TaskStatusUpdated") starts.set(id, cluster.now);
      else if (event.latestState === "TASK_FINISHED") ends.set(job, cluster.now / 1_000);
      else if (event.latestState === "TASK_KILLED") lostMs += cluster.now - (starts.get(id) ?? 0);
    },
  });
  const ask = (id: string): void => {
    const entry = starts.has(id)
      ? undefined
      : listQueue(cluster.state, cluster.now).find(({ name }) => name === id);
    if (entry !== undefined)
      expected.set(id, entry.expectedStart && entry.expectedStart - cluster.clock.wallMs() + cluster.now);
  };
  for (const [at, [id, { submitAt, processors: instances, limitSeconds, user }]] of [...jobs].entries()) {
    const run = {
      role: `team${user % teams}`,
      gang: instances > 1,
      instances,
      backfill,
      mem: 1_024,
      timeLimitSeconds: Math.ceil(limitSeconds),
    };
    cluster.clock.after(1_000 * submitAt, () => world.runJob(id, run, `user${user}`));
    if (at % askEvery === 0) cluster.clock.after(1_000 * submitAt + ASK_AFTER_MS, () => ask(id));
  }
  const serialMs =
    1_000 * trace.reduce((sum, job) => sum + 2 * job.runSeconds + 60, trace.at(-1)?.submitAt ?? 0);
  while (ends.size < trace.length && cluster.now < serialMs) await cluster.run(24 * HOUR_MS);
  // A pool returns its last machines.
  await cluster.run(HOUR_MS);
  assert(ends.size === trace.length, "a job has not finished", { finished: ends.size });
  const forecasts = [...expected].map(([id, at]) => {
    const start = starts.get(id) ?? 0;
    const waitHours = (start - 1_000 * (jobs.get(id)?.submitAt ?? 0)) / HOUR_MS;
    return { waitHours, errorHours: at === null ? null : (start - at) / HOUR_MS };
  });
  const workMs = 1_000 * workOf(trace);
  return { ...outcomeOf(ends, processors), lostShare: lostMs / workMs, forecasts };
}
