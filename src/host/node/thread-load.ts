// Tells whether this thread has been idle.
import { performance } from "node:perf_hooks";

/** The share of time outside the event loop's poll below which a thread counts as idle. */
const IDLE_UTILIZATION_MAX = 0.05;

/** @returns a function that reports on the time since its previous call */
export function watchIdleness(): () => boolean {
  let previous = performance.eventLoopUtilization();
  return () => {
    const current = performance.eventLoopUtilization();
    const { utilization } = performance.eventLoopUtilization(current, previous);
    previous = current;
    return utilization < IDLE_UTILIZATION_MAX;
  };
}
