// Builds cluster-wide responses in time slices with pauses in between, so that commits and offers are not delayed for
// long. Each response reflects the state when its build started. Identical requests that arrive before then share one
// build.
import type { Clock } from "../../kernel/ports.ts";
import type { Master } from "../../master/types.ts";
import { Moment } from "../../state/checkpoint/moment.ts";
import { ANSWER_REST_MS, ANSWER_SLICE_MS } from "../limits.ts";

/** A computation that yields wherever it may be paused. */
export type Steps<Made> = Generator<void, Made>;

/** The source of the state: a master or a read replica. */
export type WatchedState = Pick<Master, "state" | "watch" | "confirmRead">;

/** The length of a time slice and of the pause after it, in milliseconds. */
export interface Pace {
  readonly sliceMs: number;
  readonly restMs: number;
}

const BESIDE_THE_LEADERS_WORK: Pace = { sliceMs: ANSWER_SLICE_MS, restMs: ANSWER_REST_MS };

export interface Built<Made> {
  readonly made: Made;
  /**
   * Resolves to whether the state in the response was committed and this master's leadership was confirmed after the
   * request.
   */
  readonly confirmed: Promise<boolean>;
}

/** A requested build. */
interface Job {
  /** Starts the build on the current state. */
  begin(): Steps<void>;
  readonly built: Promise<Built<unknown> | null>;
  readonly abandon: () => void;
  readonly failed: (error: unknown) => void;
}

export class Answers {
  readonly #master: WatchedState;
  readonly #clock: Clock;
  readonly #pace: Pace;
  /** Running builds by key, in round-robin order. */
  readonly #underWay = new Map<string, { readonly job: Job; readonly steps: Steps<void> }>();
  /** Queued builds by key. Each starts when the running build with the same key finishes. */
  readonly #waiting = new Map<string, Job>();
  #isResting = false;

  constructor({
    master,
    clock,
    pace = BESIDE_THE_LEADERS_WORK,
  }: {
    readonly master: WatchedState;
    readonly clock: Clock;
    readonly pace?: Pace;
  }) {
    this.#master = master;
    this.#clock = clock;
    this.#pace = pace;
  }

  /**
   * @param key identical for identical responses
   * @param build starts immediately if no other build is running
   * @returns null if the build is aborted
   */
  ask<Made>(name: string, build: (moment: Moment) => Steps<Made>): Promise<Built<Made> | null> {
    const job = this.#waiting.get(name) ?? this.#jobOf(build);
    if (this.#underWay.has(name)) this.#waiting.set(name, job);
    else this.#begin(name, job);
    return job.built as Promise<Built<Made> | null>;
  }

  /** Aborts all builds after this master loses leadership. */
  abandon(): void {
    for (const { job, steps } of this.#underWay.values()) {
      steps.return();
      job.abandon();
    }
    for (const job of this.#waiting.values()) job.abandon();
    this.#underWay.clear();
    this.#waiting.clear();
  }

  #jobOf(build: (moment: Moment) => Steps<unknown>): Job {
    let resolve: (built: Built<unknown> | null) => void = () => undefined;
    let failed: (error: unknown) => void = () => undefined;
    const built = new Promise<Built<unknown> | null>((...both) => {
      [resolve, failed] = both;
    });
    const master = this.#master;
    const begin = function* (): Steps<void> {
      const confirmed = master.confirmRead();
      const moment = new Moment(master.state());
      const end = master.watch((event) => moment.before(event));
      try {
        const made = yield* build(moment);
        resolve({ made, confirmed });
      } finally {
        end();
      }
    };
    return { begin, built, abandon: () => resolve(null), failed };
  }

  #begin(name: string, job: Job): void {
    this.#underWay.set(name, { job, steps: job.begin() });
    if (!this.#isResting) this.#work();
  }

  /** Runs one time slice, advancing as many builds as fit in it. */
  #work(): void {
    const started = this.#clock.monotonicMs();
    do {
      this.#workOnNext(started);
    } while (this.#underWay.size > 0 && this.#clock.monotonicMs() - started < this.#pace.sliceMs);
    if (this.#underWay.size === 0) return;
    this.#isResting = true;
    this.#clock.after(this.#pace.restMs, () => {
      this.#isResting = false;
      this.#work();
    });
  }

  #workOnNext(started: number): void {
    for (const [name, { job, steps }] of this.#underWay) {
      this.#underWay.delete(name);
      if (this.#isDone(job, steps, started)) this.#beginNext(name);
      else this.#underWay.set(name, { job, steps });
      return;
    }
  }

  #isDone(job: Job, steps: Steps<void>, started: number): boolean {
    try {
      do {
        if (steps.next().done === true) return true;
      } while (this.#clock.monotonicMs() - started < this.#pace.sliceMs);
      return false;
    } catch (error) {
      job.failed(error);
      return true;
    }
  }

  #beginNext(name: string): void {
    const next = this.#waiting.get(name);
    if (next === undefined) return;
    this.#waiting.delete(name);
    this.#underWay.set(name, { job: next, steps: next.begin() });
  }
}
