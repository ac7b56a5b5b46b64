// Retries a measurement with a new cluster and reports the retry. On a loaded machine, a leader change can invalidate a
// measurement.
import { setTimeout as sleep } from "node:timers/promises";
import type { Cleanup } from "./cleanup.ts";

const ATTEMPTS_MAX = 4;
/** Time for the close events of a removed cluster's connections to arrive. */
const SETTLE_MS = 500;

export interface Attempts {
  /** Runs the action. If it fails, cleans up and retries. */
  run<Result>(action: () => Promise<Result>): Promise<Result>;
  /** Handles an uncaught error. @returns true if it belongs to the current attempt or an earlier one */
  handleError(error: unknown): boolean;
}

export function createAttempts(cleanup: Cleanup, progress: (text: string) => void): Attempts {
  let onError: ((error: unknown) => void) | null = null;
  const once = <Result>(action: () => Promise<Result>): Promise<Result> =>
    new Promise((resolve, reject) => {
      onError = reject;
      action().then(resolve, reject);
    });
  return {
    async run(action) {
      for (let attempt = 1; ; attempt++) {
        try {
          return await once(action);
        } catch (error) {
          onError = () => undefined;
          await cleanup.run();
          await sleep(SETTLE_MS);
          if (attempt === ATTEMPTS_MAX) throw error;
          progress(`retrying after: ${error instanceof Error ? error.message : String(error)}`);
        } finally {
          onError = null;
        }
      }
    },
    handleError(error) {
      onError?.(error);
      return onError !== null;
    },
  };
}
