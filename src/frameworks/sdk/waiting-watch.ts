// Reports why a task of `runTasks` has not been launched for a long time, so that a stuck run does not look busy.
import type { Offer } from "../../contract/types.ts";
import { SILENT_WAIT_MS_MAX } from "./limits.ts";
import type { OutsideClock, OutsideTimer } from "./outside.ts";
import { whyNoneFits } from "./placement.ts";
import type { TaskRequest } from "./task-request.ts";
import { warn } from "./warnings.ts";

export class WaitingWatch {
  readonly #clock: OutsideClock;
  readonly #say: (request: TaskRequest, reason: string) => void;
  #request: TaskRequest | undefined;
  #offers: readonly Offer[] = [];
  #timer: OutsideTimer | undefined;
  readonly #isIdle: () => boolean;

  /** @param isIdle whether no task is running; while one is, pending tasks are just waiting for its resources */
  constructor(
    clock: OutsideClock,
    isIdle: () => boolean,
    say: (request: TaskRequest, reason: string) => void = (request, reason) =>
      warn("TEPUI_TASK_WAITS", `task "${request.id}" is pending: ${reason}`),
  ) {
    this.#clock = clock;
    this.#isIdle = isIdle;
    this.#say = say;
  }

  /**
   * @param request the first pending task
   * @param offers the offers that fit no task
   */
  look(request: TaskRequest | undefined, offers: readonly Offer[]): void {
    this.#request = request;
    if (request === undefined) {
      this.placed();
      return;
    }
    this.#offers = [...this.#offers, ...offers].slice(-OFFERS_KEPT_MAX);
    this.#timer ??= this.#clock.after(SILENT_WAIT_MS_MAX, () => this.#judge());
  }

  /** Resets the timer, because the run has made progress. */
  placed(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#offers = [];
  }

  #judge(): void {
    if (this.#request === undefined) return;
    if (this.#isIdle()) this.#say(this.#request, whyNoneFits(this.#request, this.#offers));
    else this.#timer = this.#clock.after(SILENT_WAIT_MS_MAX, () => this.#judge());
  }

  end(): void {
    this.#request = undefined;
    this.placed();
  }
}

const OFFERS_KEPT_MAX = 1_000;
