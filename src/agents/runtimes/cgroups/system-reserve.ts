// Keeps tasks out of the memory that is reserved for the system, with a limit on `BASE/tepui`.
import { dirname, join } from "node:path";
import { dirsIn } from "./cgroups.ts";
import { MEMORY_FILES, memoryValue, unreclaimableBytes } from "./memory.ts";
import { TEPUI_CGROUP } from "./placement.ts";
import { resizeCgroup } from "./resize.ts";
import { isSafeMemoryLimit } from "./shrinking.ts";

const BYTES_PER_MB = 1024 * 1024;

/**
 * A lower limit waits until the running tasks fit into it, so that it kills none of them.
 * @param allocatableBytes the machine's memory without the reserve
 */
export async function enforceReserve(
  { version, parent }: { readonly version: 1 | 2; readonly parent: string },
  offeredBytes: number,
  allocatableBytes: number,
): Promise<void> {
  // systemd and other agents remove empty cgroups.
  if (memoryValue(version, parent, "usage") === undefined) return;
  const shared = dirname(parent);
  const bytes = Math.max(offeredBytes, allocatableBytes - usedInOtherUnits(version, dirname(shared)));
  // The kernel would round to pages.
  const limit = Math.ceil(bytes / BYTES_PER_MB) * BYTES_PER_MB;
  const current = memoryValue(version, shared, "limit");
  // Another agent in the same cgroup may have raised the limit to the memory that it offers.
  if (current !== undefined && current > limit && dirsIn(shared).length > 1) return;
  if (limit === current || limit === 0 || !isSafeMemoryLimit(version, shared, limit)) return;
  await resizeCgroup(shared, [{ file: MEMORY_FILES[version].limit, value: `${limit}`, optional: false }]);
}

/** Under systemd, each agent has its own unit as its base, and no cgroup that Tepui may change contains them all. */
function usedInOtherUnits(version: 1 | 2, base: string): number {
  if (!/\.(service|scope)$/.test(base)) return 0;
  return dirsIn(dirname(base))
    .map((name) => join(dirname(base), name))
    .filter((unit) => unit !== base && dirsIn(unit).includes(TEPUI_CGROUP))
    .reduce((sum, unit) => sum + unreclaimableBytes(version, join(unit, TEPUI_CGROUP)), 0);
}
