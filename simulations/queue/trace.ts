// Reads a trace in the Standard Workload Format of the Parallel Workloads Archive, and schedules it by the textbook's
// EASY backfill for reference.

/** Times are in seconds from the first job's submission. */
export interface TraceJob {
  readonly submitAt: number;
  readonly runSeconds: number;
  /** The requested time, or the run time if that is longer or the trace has none. */
  readonly limitSeconds: number;
  readonly processors: number;
}

export interface Outcome {
  /** The useful work as a share of the processors' time, until the last job has ended. */
  readonly utilization: number;
  /** A wait is the time in the system less the run time, so it includes lost work. */
  readonly meanWaitHours: number;
  readonly longestWaitHours: number;
}

/** Returns the first jobs that have a run time and fit. */
export function parseTrace(text: string, processorsMax: number, count: number): readonly TraceJob[] {
  const rows = text.split("\n").filter((line) => /^\s*\d/.test(line));
  const jobs = rows
    .map((line) => {
      const [, submitAt = 0, , runSeconds = 0, allocated = 0, , , requested = 0, limit = 0] = line
        .trim()
        .split(/\s+/)
        .map(Number);
      return {
        submitAt,
        runSeconds,
        limitSeconds: Math.max(limit, runSeconds),
        processors: Math.max(allocated, requested),
      };
    })
    .filter(({ runSeconds, processors }) => runSeconds > 0 && processors > 0 && processors <= processorsMax)
    .slice(0, count);
  return jobs.map((job) => ({ ...job, submitAt: job.submitAt - (jobs[0]?.submitAt ?? 0) }));
}

/** @param ends when each job ended */
export function outcomeOf(ends: ReadonlyMap<TraceJob, number>, processors: number): Outcome {
  let [work, waited, longest, last] = [0, 0, 0, 0];
  for (const [job, end] of ends) {
    const wait = end - job.submitAt - job.runSeconds;
    work += job.runSeconds * job.processors;
    waited += wait;
    longest = Math.max(longest, wait);
    last = Math.max(last, end);
  }
  return {
    utilization: work / processors / last,
    meanWaitHours: waited / ends.size / 3_600,
    longestWaitHours: longest / 3_600,
  };
}

/** Lifka, "The ANL/IBM SP scheduling system" (1995): a later job may start if it does not delay the first that waits. */
export function scheduleByEasy(jobs: readonly TraceJob[], processors: number): Outcome {
  const starts = new Map<TraceJob, number>();
  const endOf = (job: TraceJob, seconds: number) => (starts.get(job) ?? 0) + seconds;
  const sizeOf = (all: readonly TraceJob[]) => all.reduce((sum, job) => sum + job.processors, 0);
  let running: TraceJob[] = [];
  for (let now = 0; starts.size < jobs.length; ) {
    running = running.filter((job) => endOf(job, job.runSeconds) > now);
    let first: { readonly job: TraceJob; readonly at: number } | undefined;
    for (const job of jobs.filter((each) => each.submitAt <= now && !starts.has(each))) {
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
      }
    }
    const arrival = jobs.find(({ submitAt }) => submitAt > now)?.submitAt ?? Number.POSITIVE_INFINITY;
    now = running.reduce((next, job) => Math.min(next, endOf(job, job.runSeconds)), arrival);
  }
  return outcomeOf(new Map(jobs.map((job) => [job, endOf(job, job.runSeconds)])), processors);
}
