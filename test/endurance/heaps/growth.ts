// Decides from a series of samples whether a thread leaks.

/** In bytes. */
export interface Memory {
  /** The live objects after a full collection, without compiled code. */
  readonly heap: number;
  /** Live memory outside the heap, such as buffers. */
  readonly external: number;
  /** The size of the heap before the collection, with its garbage and free pages. */
  readonly allocated: number;
  /** Of the whole process. */
  readonly rss: number;
}

/** By thread. */
export type Sample = ReadonlyMap<string, Memory>;

export interface Growth {
  readonly thread: string;
  readonly last: Memory;
  /** The least live memory in each third of the samples. The minimum leaves out requests in flight and periodic buffers. */
  readonly floors: readonly number[];
  /** The smaller of the two increases. A leak causes both, and a module that loads late causes only one. */
  readonly bytesPerTask: number;
  readonly isLeaking: boolean;
}

const PARTS = 3;
export const SAMPLES_MIN = 2 * PARTS;
/** V8's type feedback and the connections' buffers add up to 250 KiB in a part. A longer run finds smaller leaks. */
const NOISE_BYTES = 384 * 1024;

/** Leaves out the threads that are not in every sample. */
export function growthOf(samples: readonly Sample[], tasksPerSample: number): readonly Growth[] {
  const size = Math.floor(samples.length / PARTS);
  return [...(samples.at(-1) ?? [])].flatMap(([thread, last]) => {
    const series = samples.flatMap((sample) => sample.get(thread) ?? []);
    if (series.length < samples.length) return [];
    const live = series.slice(-PARTS * size).map(({ heap, external }) => heap + external);
    const floor = (part: number) => Math.min(...live.slice(part * size, (part + 1) * size));
    const increase = Math.min(floor(1) - floor(0), floor(2) - floor(1));
    const bytesPerTask = Math.round(increase / (size * tasksPerSample));
    return [{ thread, last, floors: [0, 1, 2].map(floor), bytesPerTask, isLeaking: increase > NOISE_BYTES }];
  });
}
