// Removes a task's cgroups once they are empty, and finds the tasks that only their cgroups identify.

import { join } from "node:path";
import { delay } from "../../../kernel/concurrency/timers.ts";
import { asId, type ContainerId } from "../../../kernel/ids.ts";
import type { Clock, Logger } from "../../../kernel/ports.ts";
import type { AgentCgroups } from "../cgroups/agent-cgroups.ts";
import { cgroupPids, dirsIn, removeCgroups } from "../cgroups/cgroups.ts";
import { isNamespaceDir } from "../cgroups/namespace-cgroups.ts";
import { SETTLE_POLL_MS, SETTLE_ROUNDS } from "../limits.ts";
import { sendSignal } from "../proc.ts";

/** Skips a cgroup without visible processes: it may belong to an agent in another PID namespace. */
export async function killStrayTasks(
  cgroups: AgentCgroups,
  isKnown: (id: ContainerId) => boolean,
  clock: Clock,
  logger: Logger,
): Promise<readonly ContainerId[]> {
  const parent = cgroups.primary?.parent;
  const ids = (parent === undefined ? [] : containersBelow(parent)).map((name) => asId<ContainerId>(name));
  const killed = ids
    .filter((id) => !isKnown(id))
    .map(async (id) => {
      const dirs = cgroups.podDirs(id);
      let members = await cgroupPids(dirs);
      if (members.length === 0) return [];
      // A process may fork between the scan and the signal.
      for (let round = 0; round < SETTLE_ROUNDS && members.length > 0; round++) {
        sendSignal(members, "SIGKILL");
        await delay(clock, SETTLE_POLL_MS);
        members = await cgroupPids(dirs);
      }
      await removeTaskCgroups(dirs, clock, logger);
      return [id];
    });
  return (await Promise.all(killed)).flat();
}

function containersBelow(parent: string): readonly string[] {
  return dirsIn(parent).flatMap((name) => (isNamespaceDir(name) ? dirsIn(join(parent, name)) : [name]));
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
    await delay(clock, SETTLE_POLL_MS);
  }
  logger.error("runtime.cgroup-not-removed", { cgroups });
}
