// Removes a task's cgroups once they are empty.
import type { Clock, Logger } from "../../../kernel/ports.ts";
import { removeCgroups } from "../cgroups/cgroups.ts";
import { SETTLE_POLL_MS, SETTLE_ROUNDS } from "../limits.ts";
import { pause } from "../pause.ts";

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
