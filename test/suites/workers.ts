// Settings of the processes that run the test files.
import { join } from "node:path";

export const COMPILE_CACHE = join(import.meta.dirname, "../../node_modules/.cache/test-compile-cache");

/** How many test files with real processes may run at a time. Each has its own range of ports. */
export const CONCURRENT_FILES = Number(process.env.TEPUI_TEST_WORKERS ?? 3);

/** Kubernetes' programs are busy even while a test waits. */
export function runsKubernetes(absolutePath: string): boolean {
  return /\/test\/(kubernetes\/|system\/(continuity\/|backups\/lost-machine|namespaces\/limits))/.test(
    absolutePath,
  );
}
