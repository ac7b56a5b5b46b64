// Timing helpers: medians of wall time and of process CPU time, which other load on the machine does not inflate.
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";

/** In milliseconds. */
export interface Timing {
  readonly cpu: number;
  readonly wall: number;
}

/** Short cases run more often, so that they are measured with warm code, as in a long-running master. */
const SHORT_WORK_MS = 300;
const SHORT_WORK_RUNS_MAX = 101;

/** Returns the median time of `measured`. `prepare` runs before each repetition and is not timed. */
export function measureMedian<S>(runs: number, prepare: () => S, run: (state: S) => void): Timing {
  const timings: Timing[] = [];
  let sum = 0;
  while (timings.length < runs || (sum < SHORT_WORK_MS && timings.length < SHORT_WORK_RUNS_MAX)) {
    const state = prepare();
    const timing = timeOf(() => run(state));
    timings.push(timing);
    sum += timing.cpu;
  }
  return { cpu: medianOf(timings.map(({ cpu }) => cpu)), wall: medianOf(timings.map(({ wall }) => wall)) };
}

export function timeOf(work: () => void): Timing {
  const before = process.cpuUsage();
  const started = performance.now();
  work();
  const wall = performance.now() - started;
  const { user, system } = process.cpuUsage(before);
  return { cpu: (user + system) / 1_000, wall };
}

export function medianOf(numbers: readonly number[]): number {
  return [...numbers].sort((a, b) => a - b)[numbers.length >> 1] ?? Number.NaN;
}

/** Returns the heap usage after a full garbage collection. */
export function heapBytes(): number {
  setFlagsFromString("--expose-gc");
  const collect = runInNewContext("gc") as () => void;
  collect();
  return process.memoryUsage().heapUsed;
}
