// Task reconciliation, after each subscription and periodically. The master responds with status updates; implicit
// reconciliation also reveals running tasks that the scheduler does not know.
import { type Core, sendCall } from "../core.ts";
import { isIdle } from "../instances/instances.ts";
import { activeTasks } from "../instances/timeouts.ts";
import { RECONCILE_INTERVAL_MS, RECONCILE_TASKS_MAX } from "../limits.ts";

export function reconcileAll(core: Core): void {
  const instances = [...core.state.instances.values()].filter((each) => !isIdle(each));
  core.tasksToReconcile = instances.flatMap(activeTasks);
  flushReconciliation(core);
  sendCall(core, { kind: "reconcile", tasks: [] });
  core.reconcileAt = core.nowMs + RECONCILE_INTERVAL_MS;
  core.timers.add(core.reconcileAt);
}

/** Sends explicit reconciliation for the tasks collected during the core step. */
export function flushReconciliation(core: Core): void {
  const tasks = core.tasksToReconcile;
  if (tasks.length === 0) return;
  core.tasksToReconcile = [];
  for (let from = 0; from < tasks.length; from += RECONCILE_TASKS_MAX) {
    sendCall(core, { kind: "reconcile", tasks: tasks.slice(from, from + RECONCILE_TASKS_MAX) });
  }
}
