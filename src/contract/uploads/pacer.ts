// For small files, synchronous calls are several times faster than the thread pool. A loop over them pauses for other work.
import { setImmediate } from "node:timers/promises";
import { UPLOAD_SLICE_MS } from "./limits.ts";

/** Await the returned function once for each file. */
export function pacer(): () => Promise<void> | undefined {
  let dueMs = performance.now() + UPLOAD_SLICE_MS;
  const resume = () => {
    dueMs = performance.now() + UPLOAD_SLICE_MS;
  };
  return () => (performance.now() < dueMs ? undefined : setImmediate().then(resume));
}
