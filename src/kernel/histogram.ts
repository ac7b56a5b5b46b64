// A latency histogram: cumulative bucket counts, plus the most recent samples for quantiles. Its snapshot is plain data
// that can be posted between threads.

/** Upper bounds of the buckets, in seconds. One extra bucket counts longer durations. */
export const BUCKET_SECONDS: readonly number[] = [
  0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10,
];
/** The number of recent samples that are retained. */
const RECENT_MAX = 1_000;

export interface HistogramSnapshot {
  /** Samples per bucket, not cumulative. */
  readonly buckets: readonly number[];
  readonly sumMs: number;
  /** Milliseconds, in no particular order. */
  readonly recent: readonly number[];
  /** Null until the first sample. */
  readonly lastMs: number | null;
}

export const EMPTY_HISTOGRAM: HistogramSnapshot = {
  buckets: BUCKET_SECONDS.map(() => 0).concat(0),
  sumMs: 0,
  recent: [],
  lastMs: null,
};

export class DurationHistogram {
  readonly #buckets: number[] = [...EMPTY_HISTOGRAM.buckets];
  readonly #recent: number[] = [];
  #sumMs = 0;
  #count = 0;
  #lastMs: number | null = null;

  add(ms: number): void {
    const found = BUCKET_SECONDS.findIndex((bound) => ms <= bound * 1_000);
    const bucket = found < 0 ? BUCKET_SECONDS.length : found;
    this.#buckets[bucket] = (this.#buckets[bucket] ?? 0) + 1;
    this.#recent[this.#count % RECENT_MAX] = ms;
    this.#sumMs += ms;
    this.#count += 1;
    this.#lastMs = ms;
  }

  snapshot(): HistogramSnapshot {
    return {
      buckets: [...this.#buckets],
      sumMs: this.#sumMs,
      recent: [...this.#recent],
      lastMs: this.#lastMs,
    };
  }
}
