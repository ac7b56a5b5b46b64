// Looks up the readiness that a framework has declared for one task. DNS follows the changes instead.
import type { ClusterState, Framework, Task } from "../model.ts";
import { findStore, type Store } from "../stores.ts";
import { unfilteredState } from "../visibility/unfiltered.ts";

type Readiness = "pending" | "unready";

/** A list asks about many tasks of one state. The live state changes in place, so the revision is part of the key. */
const indexes = new WeakMap<Store, { readonly revision: number; readonly byTask: Map<string, Readiness> }>();

/** Returns undefined for a task that is ready or not running. */
export function declaredReadiness(
  state: ClusterState,
  { spec }: Framework,
  task: Task,
): Readiness | undefined {
  if (task.state !== "TASK_RUNNING") return undefined;
  const { stores, eventCount: revision } = unfilteredState(state);
  const store = findStore(stores, { owner: spec.principal ?? "", name: spec.name });
  if (store === undefined) return undefined;
  if (indexes.get(store)?.revision !== revision)
    indexes.set(store, { revision, byTask: readinessByTask(store) });
  return indexes.get(store)?.byTask.get(task.id);
}

function readinessByTask({ entries }: Store): Map<string, Readiness> {
  const byTask = new Map<string, Readiness>();
  for (const { declares } of entries.values()) {
    for (const id of declares?.unreadyTasks ?? []) byTask.set(id, "unready");
    for (const id of declares?.pendingTasks ?? []) if (!byTask.has(id)) byTask.set(id, "pending");
  }
  return byTask;
}
