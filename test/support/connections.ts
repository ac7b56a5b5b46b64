// Shrinks this thread's pool of connections, so that a test can fill it.
import { onTestFinished } from "vitest";
import { connections } from "../../src/http/connections/process-pool.ts";
import { silentLogger } from "../../src/kernel/ports.ts";

/** Applies until the end of the test. Returns the size of the pool, in files. */
export function limitOpenFiles(): number {
  connections.configure({ logger: silentLogger, share: 0 });
  onTestFinished(() => connections.configure({ logger: silentLogger }));
  return connections.usage().filesMax;
}
