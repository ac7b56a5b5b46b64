// Ends the wait for work that cannot be interrupted.
import type { Clock } from "../kernel/ports.ts";

/** Rejects with the signal's reason. The work continues, and its result is dropped. */
export function untilAborted<T>(work: Promise<T>, signal: AbortSignal): Promise<T> {
  return new Promise((resolve, reject) => {
    const onAbort = () => reject(signal.reason);
    if (signal.aborted) onAbort();
    signal.addEventListener("abort", onAbort);
    work.then(resolve, reject).finally(() => signal.removeEventListener("abort", onAbort));
  });
}

/** Resolves to null at the timeout. The work continues. */
export function untilTimeout<T>(work: Promise<T>, clock: Clock, timeoutMs: number): Promise<T | null> {
  return new Promise((resolve, reject) => {
    const timer = clock.after(timeoutMs, () => resolve(null));
    void work.then(resolve, reject).then(() => timer.cancel());
  });
}
