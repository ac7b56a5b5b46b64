// Time alone kills no built-in workload and disowns no data. These agents and frameworks outlast their timeouts, until they
// return or an operator removes them.

import { mountsSharedStorage } from "../../kernel/declarations/shared-storage.ts";
import type { AgentId, FrameworkId } from "../../kernel/ids.ts";
import { isBuiltInFramework } from "../built-in/principal.ts";
import { BUILT_IN_FAILOVER_MS_MIN } from "../limits.ts";
import { frameworkOf, taskOf } from "../lookups.ts";
import type { ClusterState } from "../model.ts";
import { pairsOf } from "../pairs.ts";

/**
 * An unreachable agent may have volumes, or a task that still writes to shared storage. If the masters forgot that task, its
 * framework would start a second writer.
 */
export function retainsAgent(state: ClusterState, id: AgentId): boolean {
  const agent = state.agents.get(id);
  if (agent?.connection.kind !== "unreachable") return false;
  if ((agent.volumes?.length ?? 0) > 0) return true;
  for (const [frameworkId, taskId] of pairsOf(agent.tasks))
    if (mountsSharedStorage(taskOf(state, frameworkId, taskId).wire)) return true;
  return false;
}

/** The removal of a framework kills its tasks. */
export function retainsFramework(state: ClusterState, id: FrameworkId): boolean {
  const { spec, tasks, unreachableTasks } = frameworkOf(state, id);
  // A Mesos framework with a built-in one's name may rely on a short timeout.
  const isLongLived = spec.failoverTimeoutMs >= BUILT_IN_FAILOVER_MS_MIN;
  return isLongLived && tasks.size + unreachableTasks.size > 0 && isBuiltInFramework(state, spec);
}
