// Decides whether a cgroup's hard memory limit can be lowered without an OOM kill.
import { join } from "node:path";
import { SHRINK_HEADROOM_BYTES } from "../limits.ts";
import { readText } from "./cgroups.ts";

const FILES = {
  1: { limit: "memory.limit_in_bytes", usage: "memory.usage_in_bytes", prefix: "total_" },
  2: { limit: "memory.max", usage: "memory.current", prefix: "" },
} as const;

/** False only if the limit is lower than the current one and too close to the memory that the kernel cannot reclaim. */
export function isSafeMemoryLimit(version: 1 | 2, dir: string, limitBytes: number): boolean {
  const { limit, usage, prefix } = FILES[version];
  const read = (file: string): string => readText(join(dir, file));
  // "max" is not a number, so the comparison is false.
  if (limitBytes === 0 || limitBytes >= Number(read(limit))) return true;
  const stat = read("memory.stat");
  const statValue = (key: string): number =>
    Number(new RegExp(`^${prefix}${key} (\\d+)$`, "m").exec(stat)?.[1] ?? 0);
  const unreclaimable = Number(read(usage)) - statValue("active_file") - statValue("inactive_file");
  return unreclaimable + SHRINK_HEADROOM_BYTES <= limitBytes;
}
