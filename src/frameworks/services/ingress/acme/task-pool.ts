// Runs slow requests beside the reconciliation, a few at a time, and keeps their outcomes until they are stored: an outage
// of the masters must not cost an order.
import type { PlatformClock } from "../../../sdk/index.ts";
import type { RecordCache, Write } from "../http/record-cache.ts";
import { ACME_TASKS_AT_ONCE_MAX } from "./limits.ts";

export interface Outcome {
  /** The records may have changed while the task ran, so the writes are computed when they are stored. */
  readonly writes?: (records: Pick<RecordCache, "all">) => readonly Write[];
  /** When `repeat` may start the task again. */
  readonly delayMs?: number;
}

/** It never rejects. */
export type Task = () => Promise<Outcome>;

export class TaskPool {
  readonly #clock: PlatformClock;
  /** By key. Undefined while the task runs. */
  readonly #active = new Map<string, Outcome | undefined>();
  /** Monotonic, by key. A new leader runs each task once more. */
  readonly #nextAt = new Map<string, number>();

  constructor(clock: PlatformClock) {
    this.#clock = clock;
  }

  readonly isActive = (key: string): boolean => this.#active.has(key);

  get room(): number {
    return ACME_TASKS_AT_ONCE_MAX - this.#active.size;
  }

  start(key: string, task: Task): void {
    this.#active.set(key, undefined);
    void task().then((outcome) => this.#active.set(key, outcome));
  }

  /** Starts those of the tasks that have waited longest, and forgets all other keys. */
  repeat(tasks: ReadonlyMap<string, Task>): void {
    for (const key of this.#nextAt.keys()) if (!tasks.has(key)) this.#nextAt.delete(key);
    const nowMs = this.#clock.monotonicMs();
    const timeOf = (key: string) => this.#nextAt.getOrInsert(key, nowMs);
    const due = [...tasks].filter(([key]) => !this.isActive(key) && timeOf(key) <= nowMs);
    due.sort(([a], [b]) => timeOf(a) - timeOf(b));
    for (const [key, task] of due.slice(0, this.room)) this.start(key, task);
  }

  async storeOutcomes(records: RecordCache): Promise<void> {
    for (const [key, outcome] of this.#active) {
      if (outcome === undefined) continue;
      await records.write(outcome.writes?.(records) ?? []);
      this.#active.delete(key);
      if (outcome.delayMs !== undefined) this.#nextAt.set(key, this.#clock.monotonicMs() + outcome.delayMs);
    }
  }
}
