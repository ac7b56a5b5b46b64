// Delays and periodic work on an injected clock.

import type { Clock, Timer } from "../ports.ts";

type Timers = Pick<Clock, "after">;

/** Resolves early if the signal is aborted. */
export function delay(clock: Timers, delayMs: number, signal?: Aborting): Promise<void> {
  return new Promise((resolve) => {
    const finish = (): void => {
      timer.cancel();
      signal?.removeEventListener("abort", finish);
      resolve();
    };
    const timer = clock.after(signal?.aborted ? 0 : delayMs, finish);
    signal?.addEventListener("abort", finish);
  });
}

/** The part of `AbortSignal` that a delay uses. The pure modules do not have that type. */
interface Aborting {
  readonly aborted: boolean;
  addEventListener(type: "abort", listener: () => void): void;
  removeEventListener(type: "abort", listener: () => void): void;
}

/**
 * Runs `work` until the result is canceled. The interval starts at the end of a run, so runs never overlap.
 * @param work must not reject
 * @param options.now the first run starts during this call, and not after the first interval
 */
export function repeat(
  clock: Timers,
  intervalMs: number,
  work: () => Promise<unknown>,
  { now = false } = {},
): Timer {
  let timer: Timer | undefined;
  let isCanceled = false;
  const run = (): void => void work().then(schedule);
  const schedule = (): void => {
    if (!isCanceled) timer = clock.after(intervalMs, run);
  };
  if (now) run();
  else schedule();
  return {
    cancel() {
      isCanceled = true;
      timer?.cancel();
    },
  };
}
