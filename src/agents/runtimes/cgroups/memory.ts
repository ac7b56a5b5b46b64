// Reads the memory usage and the memory limits of a cgroup, in either version. All values are bytes.
import { totalmem } from "node:os";
import { dirname, join } from "node:path";
import { readText } from "./cgroups.ts";

export const MEMORY_FILES = {
  1: { usage: "memory.usage_in_bytes", limit: "memory.limit_in_bytes" },
  2: { usage: "memory.current", limit: "memory.max" },
} as const;

/** Values at or above this mean no limit: cgroup v1 reports the maximum page count in bytes. */
const UNLIMITED_BYTES = 2 ** 60;

/** Undefined if the file is missing or sets no limit. */
export function memoryValue(version: 1 | 2, dir: string, name: "usage" | "limit"): number | undefined {
  const bytes = Number.parseInt(readText(join(dir, MEMORY_FILES[version][name])), 10);
  return bytes < UNLIMITED_BYTES ? bytes : undefined;
}

/** The sum of some counters of memory.stat, by their names in cgroup v2. They include the cgroup's descendants. */
export function memoryStat(version: 1 | 2, dir: string, keys: readonly string[]): number {
  const text = readText(join(dir, "memory.stat"));
  const names = version === 2 ? keys : keys.map((key) => `total_${key === "anon" ? "rss" : key}`);
  return names.reduce(
    (sum, name) => sum + Number(new RegExp(`^${name} (\\d+)$`, "m").exec(text)?.[1] ?? 0),
    0,
  );
}

/** All memory except the inactive page cache, as in Kubernetes and `docker stats`. Undefined without the controller. */
export function workingSetBytes(version: 1 | 2, dir: string): number | undefined {
  const usage = memoryValue(version, dir, "usage");
  return usage === undefined ? undefined : Math.max(0, usage - memoryStat(version, dir, ["inactive_file"]));
}

/** Anonymous and shared memory. Only this counts against a request, because the kernel drops the page cache before it kills. */
export function unreclaimableBytes(version: 1 | 2, dir: string): number {
  return memoryStat(version, dir, ["anon", "shmem"]);
}

/** The lowest limit of the cgroup, its ancestors and the machine. */
export function effectiveLimitBytes(version: 1 | 2, mount: string, dir: string): number {
  const above = dir.length > mount.length ? effectiveLimitBytes(version, mount, dirname(dir)) : totalmem();
  return Math.min(above, memoryValue(version, dir, "limit") ?? above);
}
