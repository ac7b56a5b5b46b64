// Keeps tasks out of the memory that is reserved for the system, with a limit on `BASE/tepui`. The agents that share this
// cgroup compute the same limit, because each publishes the memory that it offers as the soft limit of its parent cgroup.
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
  await setValue(version, parent, "request", offeredBytes);
  const shared = dirname(parent);
  const limit = Math.max(
    offeredIn(version, shared),
    allocatableBytes - usedInOtherUnits(version, dirname(shared)),
  );
  if (limit > 0 && isSafeMemoryLimit(version, shared, limit)) await setValue(version, shared, "limit", limit);
}

/** An agent that was killed leaves its parent cgroup behind, so offers add up only among agents with tasks. */
function offeredIn(version: 1 | 2, shared: string): number {
  const parents = dirsIn(shared).map((name) => join(shared, name));
  const inUse = parents.length === 1 ? parents : parents.filter((dir) => dirsIn(dir).length > 0);
  return inUse.reduce((sum, dir) => sum + (memoryValue(version, dir, "request") ?? 0), 0);
}

/** Under systemd, each agent has its own unit as its base, and no cgroup that Tepui may change contains them all. */
function usedInOtherUnits(version: 1 | 2, base: string): number {
  if (!/\.(service|scope)$/.test(base)) return 0;
  return dirsIn(dirname(base))
    .map((name) => join(dirname(base), name))
    .filter((unit) => unit !== base && dirsIn(unit).includes(TEPUI_CGROUP))
    .reduce((sum, unit) => sum + unreclaimableBytes(version, join(unit, TEPUI_CGROUP)), 0);
}

async function setValue(
  version: 1 | 2,
  dir: string,
  name: "request" | "limit",
  bytes: number,
): Promise<void> {
  // The kernel rounds to pages.
  const rounded = Math.ceil(bytes / BYTES_PER_MB) * BYTES_PER_MB;
  if (memoryValue(version, dir, name) === rounded) return;
  await resizeCgroup(dir, [{ file: MEMORY_FILES[version][name], value: `${rounded}`, optional: false }]);
}
