// Polling for both backends. Vitest's `expect.poll` and `vi.waitFor` cannot wait in virtual time.
import { setTimeout as sleep } from "node:timers/promises";

const TIMEOUT_MS = 45_000;
const POLL_MS_MIN = 250;
const POLL_MS_MAX = 2_000;

/** Repeats the check until it does not throw. @throws its last error */
export async function until<Value>(
  check: () => Value | Promise<Value>,
  timeoutMs = TIMEOUT_MS,
): Promise<Value> {
  const deadline = performance.now() + timeoutMs;
  for (let pauseMs = POLL_MS_MIN; ; pauseMs = Math.min(2 * pauseMs, POLL_MS_MAX)) {
    try {
      return await check();
    } catch (error) {
      if (performance.now() > deadline) throw error;
    }
    await sleep(pauseMs);
  }
}
