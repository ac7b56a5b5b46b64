// Builds cluster-wide responses in time slices with pauses in between, so that commits and offers are not delayed for
// long. Each response reflects the state when its build started. Identical requests that arrive before then share one
// build.
import type { Clock } from "../../kernel/ports.ts";
import type { Master } from "../../master/types.ts";
import { ReadView } from "../../state/checkpoint/read-view.ts";
import { BUILD_PAUSE_MS, BUILD_SLICE_MS } from "../limits.ts";

/** A computation that yields wherever it may be paused. */
export type Steps<Value> = Generator<void, Value>;

/** The source of the state: a master or a read replica. */
export type WatchedState = Pick<Master, "state" | "watch" | "confirmRead">;

/** The length of a time slice and of the pause after it, in milliseconds. */
export interface TimeSlicing {
  readonly sliceMs: number;
  readonly pauseMs: number;
}

const LEADER_TIME_SLICING: TimeSlicing = { sliceMs: BUILD_SLICE_MS, pauseMs: BUILD_PAUSE_MS };

export interface BuildResult<Value> {
  readonly value: Value;
  /**
   * Resolves to whether the state in the response was committed and this master's leadership was confirmed after the
   * request.
   */
  readonly confirmed: Promise<boolean>;
}

/** A requested build. */
interface Job {
  /** Starts the build on the current state. */
  start(): Steps<void>;
  readonly built: Promise<BuildResult<unknown> | null>;
  readonly abort: () => void;
  readonly reject: (error: unknown) => void;
}

export class BuildQueue {
  readonly #master: WatchedState;
  readonly #clock: Clock;
  readonly #slicing: TimeSlicing;
  /** Running builds by key, in round-robin order. */
  readonly #running = new Map<string, { readonly job: Job; readonly steps: Steps<void> }>();
  /** Queued builds by key. Each starts when the running build with the same key finishes. */
  readonly #waiting = new Map<string, Job>();
  #isPaused = false;

  constructor({
    master,
    clock,
    slicing = LEADER_TIME_SLICING,
  }: {
    readonly master: WatchedState;
    readonly clock: Clock;
    readonly slicing?: TimeSlicing;
  }) {
    this.#master = master;
    this.#clock = clock;
    this.#slicing = slicing;
  }

  /**
   * @param key identical for identical responses
   * @param build starts immediately if no other build is running
   * @returns null if the build is aborted
   */
  request<Value>(
    key: string,
    build: (readView: ReadView) => Steps<Value>,
  ): Promise<BuildResult<Value> | null> {
    const job = this.#waiting.get(key) ?? this.#createJob(build);
    if (this.#running.has(key)) this.#waiting.set(key, job);
    else this.#start(key, job);
    return job.built as Promise<BuildResult<Value> | null>;
  }

  /** Aborts all builds after this master loses leadership. */
  abort(): void {
    for (const { job, steps } of this.#running.values()) {
      steps.return();
      job.abort();
    }
    for (const job of this.#waiting.values()) job.abort();
    this.#running.clear();
    this.#waiting.clear();
  }

  #createJob(build: (readView: ReadView) => Steps<unknown>): Job {
    let resolve: (built: BuildResult<unknown> | null) => void = () => undefined;
    let reject: (error: unknown) => void = () => undefined;
    const built = new Promise<BuildResult<unknown> | null>((...both) => {
      [resolve, reject] = both;
    });
    const master = this.#master;
    const start = function* (): Steps<void> {
      const confirmed = master.confirmRead();
      const readView = new ReadView(master.state());
      const unwatch = master.watch((event) => readView.before(event));
      try {
        const value = yield* build(readView);
        resolve({ value, confirmed });
      } finally {
        unwatch();
      }
    };
    return { start, built, abort: () => resolve(null), reject };
  }

  #start(key: string, job: Job): void {
    this.#running.set(key, { job, steps: job.start() });
    if (!this.#isPaused) this.#runSlice();
  }

  /** Runs one time slice, advancing as many builds as fit in it. */
  #runSlice(): void {
    const started = this.#clock.monotonicMs();
    do {
      this.#advanceNext(started);
    } while (this.#running.size > 0 && this.#clock.monotonicMs() - started < this.#slicing.sliceMs);
    if (this.#running.size === 0) return;
    this.#isPaused = true;
    this.#clock.after(this.#slicing.pauseMs, () => {
      this.#isPaused = false;
      this.#runSlice();
    });
  }

  #advanceNext(started: number): void {
    for (const [key, { job, steps }] of this.#running) {
      this.#running.delete(key);
      if (this.#advance(job, steps, started)) this.#startNext(key);
      else this.#running.set(key, { job, steps });
      return;
    }
  }

  #advance(job: Job, steps: Steps<void>, started: number): boolean {
    try {
      do {
        if (steps.next().done === true) return true;
      } while (this.#clock.monotonicMs() - started < this.#slicing.sliceMs);
      return false;
    } catch (error) {
      job.reject(error);
      return true;
    }
  }

  #startNext(key: string): void {
    const next = this.#waiting.get(key);
    if (next === undefined) return;
    this.#waiting.delete(key);
    this.#running.set(key, { job: next, steps: next.start() });
  }
}
