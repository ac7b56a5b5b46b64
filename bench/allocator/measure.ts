// Timing helpers: medians of process CPU time in milliseconds, which other load on the machine does not inflate.
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { median } from "../suite/statistics.ts";

/** Short cases run more often, so that they are measured with warm code, as in a long-running master. */
const SHORT_WORK_MS = 300;
const SHORT_WORK_RUNS_MAX = 101;

/** Returns the median time of `run`. `prepare` runs before each repetition and is not timed. */
export function measureMedian<S>(runs: number, prepare: () => S, run: (state: S) => void): number {
  const times: number[] = [];
  let sum = 0;
  while (times.length < runs || (sum < SHORT_WORK_MS && times.length < SHORT_WORK_RUNS_MAX)) {
    const state = prepare();
    const ms = timeOf(() => run(state));
    times.push(ms);
    sum += ms;
  }
  return median(times);
}

export function timeOf(work: () => void): number {
  const before = process.cpuUsage();
  work();
  const { user, system } = process.cpuUsage(before);
  return (user + system) / 1_000;
}

/** Returns the heap usage after a full garbage collection. */
export function heapBytes(): number {
  setFlagsFromString("--expose-gc");
  const collect = runInNewContext("gc") as () => void;
  collect();
  return process.memoryUsage().heapUsed;
}
