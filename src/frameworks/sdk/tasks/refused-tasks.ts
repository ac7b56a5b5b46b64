// Holds the tasks whose launch the masters have refused at a limit of their namespace. They return one at a time, because
// a long list would otherwise be refused again and again.
import { LIMIT_RETRY_MS } from "../limits.ts";
import type { PlatformClock, PlatformTimer } from "../platform.ts";

export class RefusedTasks<Task> {
  readonly tasks: Task[] = [];
  readonly #clock: PlatformClock;
  readonly #retry: (task: Task) => void;
  #timer: PlatformTimer | undefined;

  constructor(clock: PlatformClock, retry: (task: Task) => void) {
    this.#clock = clock;
    this.#retry = retry;
  }

  add(task: Task): void {
    this.tasks.push(task);
    this.#schedule();
  }

  /** Call when another task has started or ended, which suggests that there is room. */
  retryOne(): void {
    const task = this.tasks.shift();
    if (task !== undefined) this.#retry(task);
  }

  stop(): void {
    this.tasks.length = 0;
    this.#timer?.cancel();
  }

  #schedule(): void {
    if (this.tasks.length === 0) return;
    this.#timer ??= this.#clock.after(LIMIT_RETRY_MS, () => {
      this.#timer = undefined;
      this.retryOne();
      this.#schedule();
    });
  }
}
