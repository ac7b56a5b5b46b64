// How much of the machine each test file needs.
import { existsSync, readFileSync } from "node:fs";
import { join, matchesGlob, relative } from "node:path";

export const ROOT = join(import.meta.dirname, "../..");
export const DURATIONS_FILE = join(import.meta.dirname, "durations.json");
export const LONG_FILE_SECONDS = 400;
/** Their clusters run Kubernetes, whose programs are busy even while a test waits. */
const KUBERNETES_FILES =
  "test/{kubernetes/**,system/continuity/**,system/{backups/lost-machine,namespaces/limits}.test.ts}";

/** Seconds by path. Deleted files are omitted. */
export function recordedDurations(): Readonly<Record<string, number>> {
  const all: Record<string, number> = JSON.parse(readFileSync(DURATIONS_FILE, "utf8"));
  return Object.fromEntries(Object.entries(all).filter(([path]) => existsSync(join(ROOT, path))));
}

/** A file without a recorded duration may be large. */
export function isLargeFile(absolutePath: string, durations = recordedDurations()): boolean {
  const path = relative(ROOT, absolutePath);
  return (durations[path] ?? LONG_FILE_SECONDS) >= LONG_FILE_SECONDS || matchesGlob(path, KUBERNETES_FILES);
}
