// Runs a repair on request, and merges the requests that arrive during a run or the pause after it.
import { setTimeout as sleep } from "node:timers/promises";

/** The pause after a repair is this multiple of its duration, so that constant changes do not occupy a core. */
const PAUSE_FACTOR = 4;
const PAUSE_MS_MAX = 1_000;

/** Does not keep the process alive. */
export class RepairLoop {
  readonly #repair: () => Promise<void>;
  #isDue = false;
  #isRepairing = false;
  #isClosed = false;

  /** @param repair reports its own failures. Calls do not overlap, and a request during a call causes another. */
  constructor(repair: () => Promise<void>) {
    this.#repair = repair;
  }

  request(): void {
    this.#isDue = true;
    if (!this.#isRepairing) void this.#run();
  }

  close(): void {
    this.#isClosed = true;
  }

  async #run(): Promise<void> {
    this.#isRepairing = true;
    while (this.#isDue && !this.#isClosed) {
      // The other requests of this tick belong to the same repair.
      await sleep(0, undefined, { ref: false });
      this.#isDue = false;
      const start = performance.now();
      await this.#repair().catch(() => undefined);
      const pauseMs = Math.min(PAUSE_FACTOR * (performance.now() - start), PAUSE_MS_MAX);
      await sleep(pauseMs, undefined, { ref: false });
    }
    this.#isRepairing = false;
  }
}
