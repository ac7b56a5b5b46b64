// Runs long work without delaying the master's other work.
import { setImmediate } from "node:timers/promises";
import { NETWORK_SLICE_MS } from "./limits.ts";

export async function runInSlices(steps: Iterable<unknown>, isStopped: () => boolean): Promise<void> {
  let start = performance.now();
  for (const _ of steps) {
    if (performance.now() - start >= NETWORK_SLICE_MS) {
      await setImmediate();
      start = performance.now();
    }
    if (isStopped()) return;
  }
}
