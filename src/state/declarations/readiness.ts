// Looks up the readiness that a framework has declared for one task. DNS follows the changes instead.
import type { ClusterState, Framework, Task } from "../model.ts";
import { findStore } from "../stores.ts";
import { unfilteredState } from "../visibility/unfiltered.ts";

/** Returns undefined for a task that is ready or not running. Takes time proportional to the framework's store. */
export function declaredReadiness(
  state: ClusterState,
  { spec }: Framework,
  { id, state: taskState }: Task,
): "pending" | "unready" | undefined {
  if (taskState !== "TASK_RUNNING") return undefined;
  const store = findStore(unfilteredState(state).stores, { owner: spec.principal ?? "", name: spec.name });
  let isPending = false;
  for (const { declares } of store?.entries.values() ?? []) {
    if (declares?.unreadyTasks?.includes(id)) return "unready";
    isPending ||= declares?.pendingTasks?.includes(id) === true;
  }
  return isPending ? "pending" : undefined;
}
