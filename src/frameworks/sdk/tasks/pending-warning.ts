// Reports why a task of `runTasks` has not been launched for a long time, so that a stuck run does not look busy.
import type { VolumePlacement } from "../../../contract/named-volumes.ts";
import type { Offer } from "../../../contract/types.ts";
import { WARNING_DELAY_MS } from "../limits.ts";
import type { PlatformClock, PlatformTimer } from "../platform.ts";
import { warn } from "../warnings.ts";
import { explainNoFit } from "./assign.ts";
import type { TaskRequest } from "./task-request.ts";

export class PendingWarning {
  readonly #clock: PlatformClock;
  readonly #report: (request: TaskRequest, reason: string) => void;
  #request: TaskRequest | undefined;
  #offers: readonly Offer[] = [];
  #volumes: VolumePlacement | undefined;
  #timer: PlatformTimer | undefined;
  #lastRefusal: string | undefined;
  readonly #isIdle: () => boolean;

  /** @param isIdle whether no task is running; while one is, pending tasks are just waiting for its resources */
  constructor(
    clock: PlatformClock,
    isIdle: () => boolean,
    report: (request: TaskRequest, reason: string) => void = (request, reason) =>
      warn("TEPUI_TASK_WAITS", `task "${request.id}" is pending: ${reason}`),
  ) {
    this.#clock = clock;
    this.#isIdle = isIdle;
    this.#report = report;
  }

  /**
   * @param request the first pending task
   * @param offers the offers that fit no task
   */
  update(request: TaskRequest | undefined, offers: readonly Offer[], volumes?: VolumePlacement): void {
    this.#volumes = volumes;
    this.#request = request;
    if (request === undefined) {
      this.reset();
      return;
    }
    this.#offers = [...this.#offers, ...offers].slice(-RECENT_OFFERS_MAX);
    this.#timer ??= this.#clock.after(WARNING_DELAY_MS, () => this.#check());
  }

  /** Resets the timer, because the run has made progress. */
  reset(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#offers = [];
  }

  /** Reports a refused launch, unless the message is the same as the last time. */
  refused(request: TaskRequest, message: string): void {
    if (message !== this.#lastRefusal) this.#report(request, message);
    this.#lastRefusal = message;
  }

  #check(): void {
    if (this.#request === undefined) return;
    if (this.#isIdle())
      this.#report(
        this.#request,
        explainNoFit(this.#request, this.#offers, this.#clock.wallMs(), this.#volumes),
      );
    else this.#timer = this.#clock.after(WARNING_DELAY_MS, () => this.#check());
  }

  stop(): void {
    this.#request = undefined;
    this.reset();
  }
}

const RECENT_OFFERS_MAX = 1_000;
