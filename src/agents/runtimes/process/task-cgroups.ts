// Finds the cgroup hierarchies that the process runtime may use, and removes a task's cgroups once they are empty.
import type { Clock, Logger } from "../../../kernel/ports.ts";
import { detectHierarchies, prepareParent, removeCgroups } from "../cgroups/cgroups.ts";
import type { Hierarchy } from "../cgroups/mounts.ts";
import { SETTLE_POLL_MS, SETTLE_ROUNDS } from "../limits.ts";
import { pause } from "../pause.ts";

/** Returns the hierarchies in which the parent cgroup can be created, and logs a warning for each of the others. */
export async function usableHierarchies(parent: string, logger: Logger): Promise<readonly Hierarchy[]> {
  const usable: Hierarchy[] = [];
  for (const hierarchy of await detectHierarchies()) {
    try {
      await prepareParent(hierarchy, parent);
      usable.push(hierarchy);
    } catch (error) {
      const { mount, controllers } = hierarchy;
      logger.warn("runtime.cgroups-not-permitted", { mount, controllers, reason: (error as Error).message });
    }
  }
  if (usable.length === 0) logger.warn("runtime.limits-not-enforced");
  return usable;
}

/** Retries, because a cgroup stays busy briefly after its last process exits. */
export async function removeTaskCgroups(
  cgroups: readonly string[],
  clock: Clock,
  logger: Logger,
): Promise<void> {
  for (let round = 0; round < SETTLE_ROUNDS; round++) {
    const failure = await removeCgroups(cgroups).then(
      () => undefined,
      (error: NodeJS.ErrnoException) => error,
    );
    if (failure === undefined) return;
    if (failure.code !== "EBUSY") throw failure;
    await pause(clock, SETTLE_POLL_MS);
  }
  logger.error("runtime.cgroup-not-removed", { cgroups });
}
