// Returns the memory that a thread needed only to start. Masters run without V8's memory reducer, so an idle one would
// keep that memory forever.
import { watchIdleness } from "./thread-load.ts";

/** Milliseconds. */
const IDLE_CHECK_MS = 10_000;
/** A larger heap is left alone, because collecting it would pause the thread for too long. */
const HEAP_BYTES_MAX = 32 * 1024 * 1024;

/**
 * Collects once, when the thread is first idle. Needs `--expose-gc`, which the launcher sets for masters.
 * @param mayPause while it returns false, the collection waits
 * @returns a function that cancels the collection
 */
export function collectStartupGarbage(mayPause: () => boolean = () => true): () => void {
  const wasIdle = watchIdleness();
  const timer = setInterval(() => {
    if (!wasIdle() || !mayPause()) return;
    clearInterval(timer);
    // Only this flavor also shrinks the young generation.
    if (process.memoryUsage().heapUsed <= HEAP_BYTES_MAX)
      globalThis.gc?.({ type: "major", execution: "sync", flavor: "last-resort" });
  }, IDLE_CHECK_MS).unref();
  return () => clearInterval(timer);
}
