// Decides whether a cgroup's hard memory limit can be lowered without an OOM kill.
import { SHRINK_HEADROOM_BYTES } from "../limits.ts";
import { memoryStat, memoryValue } from "./memory.ts";

/** False only if the limit is lower than the current one and too close to the memory that the kernel cannot reclaim. */
export function isSafeMemoryLimit(version: 1 | 2, dir: string, limitBytes: number): boolean {
  if (limitBytes === 0 || limitBytes >= (memoryValue(version, dir, "limit") ?? Number.POSITIVE_INFINITY))
    return true;
  const usage = memoryValue(version, dir, "usage");
  if (usage === undefined) return true;
  return (
    usage - memoryStat(version, dir, ["active_file", "inactive_file"]) + SHRINK_HEADROOM_BYTES <= limitBytes
  );
}
