// Task reconciliation, after each subscription and periodically. The master responds with status updates; implicit
// reconciliation also reveals running tasks that the scheduler does not know.
import { act, type Core } from "./core.ts";
import { isAtRest } from "./instances.ts";
import { RECONCILE_INTERVAL_MS, RECONCILE_TASKS_MAX } from "./limits.ts";
import { openTasks } from "./watch.ts";

export function reconcileAll(core: Core): void {
  const instances = [...core.book.instances.values()].filter((each) => !isAtRest(each));
  core.questions = instances.flatMap(openTasks);
  ask(core);
  act(core, { kind: "reconcile", tasks: [] });
  core.reconcileAt = core.nowMs + RECONCILE_INTERVAL_MS;
  core.wakes.add(core.reconcileAt);
}

/** Sends explicit reconciliation for the tasks collected during the core step. */
export function ask(core: Core): void {
  const tasks = core.questions;
  if (tasks.length === 0) return;
  core.questions = [];
  for (let from = 0; from < tasks.length; from += RECONCILE_TASKS_MAX) {
    act(core, { kind: "reconcile", tasks: tasks.slice(from, from + RECONCILE_TASKS_MAX) });
  }
}
