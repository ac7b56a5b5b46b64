// Runs a what-if request in a thread of its own. A simulation takes over its thread's uncaught errors and computes for
// seconds, so it must not share a thread with other requests.
import { Worker } from "node:worker_threads";
import { WHATIF_HEAP_MB_MAX, WHATIF_MS_MAX } from "../../history/limits.ts";
import type { RunWhatif } from "../../history/whatif-request.ts";
import { errorMessage } from "../../kernel/errors.ts";
import { err } from "../../kernel/result.ts";

const ADVICE = "choose a later start, or use tepui whatif";

/** Requests take turns. The time limit of each includes its wait. */
export function whatifInThread(): RunWhatif {
  let previous: Promise<unknown> = Promise.resolve();
  return (...input) => {
    const deadline = performance.now() + WHATIF_MS_MAX;
    const result = previous.then(() => run(input, deadline - performance.now()));
    previous = result.catch(() => undefined);
    return result;
  };
}

async function run(workerData: Parameters<RunWhatif>, timeoutMs: number): ReturnType<RunWhatif> {
  const resourceLimits = { maxOldGenerationSizeMb: WHATIF_HEAP_MB_MAX };
  const worker = new Worker(new URL("../../whatif/request-worker.ts", import.meta.url), {
    workerData,
    resourceLimits,
  });
  const timer = setTimeout(() => void worker.terminate(), Math.max(0, timeoutMs));
  try {
    return await new Promise((resolve) => {
      worker.once("message", resolve);
      worker.once("error", (error) =>
        resolve(err(`The simulation failed: ${errorMessage(error)}; ${ADVICE}`)),
      );
      worker.once("exit", () =>
        resolve(err(`The simulation took more than ${WHATIF_MS_MAX / 1_000} s; ${ADVICE}`)),
      );
    });
  } finally {
    clearTimeout(timer);
    await worker.terminate();
  }
}
