// Limits how often one live query is refetched, so that open browser tabs cannot overload the master.
import { currentLeader } from "./live-updates.ts";

/** At most this many requests start within `WINDOW_MS`. */
const BURST_MAX = 3;
const WINDOW_MS = 3_000;
/** The largest fraction of the time that the master may spend on one query. */
const DUTY_CYCLE_MAX = 0.2;
const LEADER_CHECK_MS = 250;

export class RefetchLimiter {
  #startTimes: readonly number[] = [];
  #idleUntil = 0;
  /** At the start of the last request. */
  #leader: string | null = null;
  #isScheduled = false;

  /**
   * Runs a request and records when it started and how long it took.
   * @param intervalMsOf the least time until the next request starts
   */
  async track<Result>(
    request: () => Promise<Result>,
    intervalMsOf: (result: Result) => number = () => 0,
  ): Promise<Result> {
    const start = performance.now();
    this.#leader = currentLeader();
    this.#startTimes = [...this.#startTimes, start].slice(-BURST_MAX);
    let intervalMs = 0;
    try {
      const result = await request();
      intervalMs = intervalMsOf(result);
      return result;
    } finally {
      this.#idleUntil = start + Math.max(intervalMs, (performance.now() - start) / DUTY_CYCLE_MAX);
    }
  }

  /** Calls `refetch` once `inFlight` has settled and the limits allow it. Calls made in the meantime are coalesced. */
  async schedule(inFlight: Promise<unknown> | undefined, refetch: () => void): Promise<void> {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    await inFlight?.catch(() => undefined);
    const windowEnd = (this.#startTimes.at(-BURST_MAX) ?? -WINDOW_MS) + WINDOW_MS;
    await sleep(windowEnd - performance.now());
    // On a secured cluster a request waits for an election, which costs the master nothing.
    while (performance.now() < this.#idleUntil && this.#leader === currentLeader())
      await sleep(Math.min(LEADER_CHECK_MS, this.#idleUntil - performance.now()));
    this.#isScheduled = false;
    refetch();
  }
}

export function sleep(ms: number): Promise<void> {
  return new Promise((resolve) => window.setTimeout(resolve, ms));
}
