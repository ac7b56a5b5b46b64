// Decides when a master warms up its launch path. That costs CPU time and memory, and pays off only in a cluster that can
// run a thousand tasks at once. The master of a smaller cluster returns its startup memory instead.
import { warmUp } from "../../api/index.ts";
import { nodeClock } from "../node/clock.ts";
import { collectStartupGarbage } from "../node/startup-garbage.ts";

const WARM_UP_AGENTS_MIN = 10;
/** Milliseconds. */
const SIZE_CHECK_MS = 1_000;

/** @returns a function that stops waiting for the cluster to grow */
export function warmUpLargeCluster(agents: () => number): () => void {
  const cancelCollection = collectStartupGarbage();
  const stop = (): void => {
    clearInterval(timer);
    cancelCollection();
  };
  const timer = setInterval(() => {
    if (agents() < WARM_UP_AGENTS_MIN) return;
    // The collection would discard the optimized code.
    stop();
    warmUp(nodeClock);
  }, SIZE_CHECK_MS).unref();
  return stop;
}
