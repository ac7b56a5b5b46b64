// Reads a trace in the Standard Workload Format of the Parallel Workloads Archive, and schedules it by the textbook's
// EASY backfill for reference.
import { maxOf } from "../../src/kernel/lists.ts";

/** Times are in seconds from the first job's submission. */
export interface TraceJob {
  readonly submitAt: number;
  readonly runSeconds: number;
  /** The requested time, or the run time if that is longer or the trace has none. */
  readonly limitSeconds: number;
  readonly processors: number;
  /** 0 if the trace has no users. */
  readonly user: number;
}

export interface Outcome {
  /** The useful work as a share of the processors' time, until the last job has ended. */
  readonly utilization: number;
  /** A wait is the time in the system less the run time, so it includes lost work. */
  readonly meanWaitHours: number;
  /** Of the half of the users who consumed least. */
  readonly lightWaitHours: number;
  readonly longestWaitHours: number;
}

/** Returns the first jobs that have a run time and fit, after `skip` of them. */
export function parseTrace(
  text: string,
  processorsMax: number,
  count: number,
  skip = 0,
): readonly TraceJob[] {
  const rows = text.split("\n").filter((line) => /^\s*\d/.test(line));
  const jobs = rows
    .map((line) => {
      const [, submitAt = 0, , runSeconds = 0, allocated = 0, , , requested = 0, limit = 0, , , user = 0] =
        line.trim().split(/\s+/).map(Number);
      return {
        submitAt,
        runSeconds,
        limitSeconds: Math.max(limit, runSeconds),
        processors: Math.max(allocated, requested),
        user: Math.max(0, user),
      };
    })
    .filter(({ runSeconds, processors }) => runSeconds > 0 && processors > 0 && processors <= processorsMax)
    .slice(skip, skip + count);
  return jobs.map((job) => ({ ...job, submitAt: job.submitAt - (jobs[0]?.submitAt ?? 0) }));
}

/** @param ends when each job ended */
export function outcomeOf(ends: ReadonlyMap<TraceJob, number>, processors: number): Outcome {
  const jobs = [...ends.keys()];
  const waitOf = (job: TraceJob) => ((ends.get(job) ?? 0) - job.submitAt - job.runSeconds) / 3_600;
  const meanWaitOf = (all: readonly TraceJob[]) =>
    all.reduce((sum, job) => sum + waitOf(job), 0) / all.length;
  const byUser = [...Map.groupBy(jobs, ({ user }) => user).values()].sort((a, b) => workOf(a) - workOf(b));
  return {
    utilization: workOf(jobs) / processors / maxOf(ends.values()),
    meanWaitHours: meanWaitOf(jobs),
    lightWaitHours: meanWaitOf(byUser.slice(0, Math.max(1, Math.floor(byUser.length / 2))).flat()),
    longestWaitHours: maxOf(jobs.map(waitOf)),
  };
}

/** In processor seconds. */
export function workOf(jobs: readonly TraceJob[]): number {
  return jobs.reduce((sum, job) => sum + job.runSeconds * job.processors, 0);
}

/** Lifka, "The ANL/IBM SP scheduling system" (1995): a later job may start if it does not delay the first that waits. */
export function scheduleByEasy(
  jobs: readonly TraceJob[],
  processors: number,
  isShortestFirst = false,
): Outcome {
  const starts = new Map<TraceJob, number>();
  const endOf = (job: TraceJob, seconds: number) => (starts.get(job) ?? 0) + seconds;
  const sizeOf = (all: readonly TraceJob[]) => all.reduce((sum, job) => sum + job.processors, 0);
  let running: TraceJob[] = [];
  for (let now = 0; starts.size < jobs.length;) {
    running = running.filter((job) => endOf(job, job.runSeconds) > now);
    let first: { readonly job: TraceJob; readonly at: number } | undefined;
    const queue = jobs.filter((each) => each.submitAt <= now && !starts.has(each));
    while (queue.length > 0) {
      const job = queue.shift() as TraceJob;
      const freeAt = (at: number) =>
        processors - sizeOf(running.filter((each) => endOf(each, each.limitSeconds) > at));
      const delays =
        first !== undefined &&
        now + job.limitSeconds > first.at &&
        freeAt(first.at) - job.processors < first.job.processors;
      if (job.processors <= freeAt(now) && !delays) {
        starts.set(job, now);
        running.push(job);
      } else if (first === undefined) {
        const times = running.map((each) => endOf(each, each.limitSeconds)).sort((a, b) => a - b);
        first = { job, at: times.find((at) => freeAt(at) >= job.processors) ?? now };
        if (isShortestFirst) queue.sort((a, b) => a.limitSeconds - b.limitSeconds);
      }
    }
    const arrival = jobs.find(({ submitAt }) => submitAt > now)?.submitAt ?? Number.POSITIVE_INFINITY;
    now = running.reduce((next, job) => Math.min(next, endOf(job, job.runSeconds)), arrival);
  }
  return outcomeOf(new Map(jobs.map((job) => [job, endOf(job, job.runSeconds)])), processors);
}
