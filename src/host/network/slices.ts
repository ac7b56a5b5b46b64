// Runs long work without delaying the master's other work.
import { acceptBursts } from "../../http/connections/process-pool.ts";
import { NETWORK_SLICE_MS, NETWORK_SLICE_MS_MAX } from "./limits.ts";

/** A slice may take as long as the other work before it, or a busy leader would make changes faster than it sends them. */
export async function runInSlices(steps: Iterable<unknown>, isStopped: () => boolean): Promise<void> {
  let end = performance.now() + NETWORK_SLICE_MS;
  for (const _ of steps) {
    const pausedAt = performance.now();
    if (pausedAt >= end) {
      await new Promise<void>((resolve) => acceptBursts.defer(resolve));
      const now = performance.now();
      end = now + Math.min(Math.max(NETWORK_SLICE_MS, now - pausedAt), NETWORK_SLICE_MS_MAX);
    }
    if (isStopped()) return;
  }
}
