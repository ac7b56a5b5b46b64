// Time alone kills no built-in workload and disowns no data. These agents and frameworks outlast their timeouts, until they
// return or an operator removes them.

import { hasPersistentLayer } from "../../kernel/declarations/persistent-layer.ts";
import { mountsSharedStorage } from "../../kernel/declarations/shared-storage.ts";
import type { AgentId, FrameworkId } from "../../kernel/ids.ts";
import { findBuiltInStore, isBuiltInFramework } from "../built-in/principal.ts";
import { BUILT_IN_FAILOVER_MS_MIN } from "../limits.ts";
import { frameworkOf, tasksOn } from "../lookups.ts";
import type { Agent, ClusterState, Task } from "../model.ts";

/**
 * An unreachable agent may have volumes, a container with a persistent layer, or a task that still writes to shared storage.
 * If the masters forgot that task, its framework would start a second writer.
 */
export function retainsAgent(state: ClusterState, id: AgentId): boolean {
  const agent = state.agents.get(id);
  if (agent?.connection.kind !== "unreachable") return false;
  const hasLayer = ({ wire, kill }: Task) => kill === null && hasPersistentLayer(wire);
  return mayWriteData(state, agent) || tasksOn(state, agent).some(hasLayer);
}

/** Whether the agent has volumes, or a task with shared storage. */
export function mayWriteData(state: ClusterState, agent: Agent): boolean {
  return (
    (agent.volumes?.length ?? 0) > 0 || tasksOn(state, agent).some(({ wire }) => mountsSharedStorage(wire))
  );
}

/** The removal of a framework kills its tasks, and the reservations and layers in its store belong to its id. */
export function retainsFramework(state: ClusterState, id: FrameworkId): boolean {
  const { spec, tasks, unreachableTasks } = frameworkOf(state, id);
  // A Mesos framework with a built-in one's name may rely on a short timeout.
  const isLongLived = spec.failoverTimeoutMs >= BUILT_IN_FAILOVER_MS_MIN;
  if (!isLongLived || !isBuiltInFramework(state, spec)) return false;
  return tasks.size + unreachableTasks.size > 0 || findBuiltInStore(state, spec.name) !== undefined;
}
