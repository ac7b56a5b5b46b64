// Task reconciliation: for all tasks after each subscription, and periodically for launches without a status update.
import { toSteady } from "../../runtime/steady-time.ts";
import { RECONCILE_INTERVAL_MS } from "./limits.ts";
import type { JobsState, Task } from "./model.ts";
import { killTasks, reviveOffers } from "./runs.ts";
import { parseTaskId, type Step, setAlarm, taskIdOf } from "./step.ts";

/** Reconciles the task periodically until a status update arrives. */
export function expectStatusUpdate({ state, nowMs }: Pick<Step, "state" | "nowMs">, taskId: string): void {
  state.unconfirmedTasks.add(taskId);
  if (state.isReconciling) return;
  state.isReconciling = true;
  setAlarm(state, { at: nowMs + RECONCILE_INTERVAL_MS, kind: "reconcile" });
}

/** Resends the framework's state, because earlier calls may have been lost and earlier offers are invalid. */
export function onSubscribed(step: Step, frameworkId: string): void {
  const { state, writes, actions } = step;
  if (state.frameworkId !== frameworkId) {
    state.frameworkId = frameworkId;
    writes.push({ kind: "framework", value: frameworkId });
  }
  const tasks = [];
  for (const runState of state.runs.values()) {
    if (runState.live === 0) continue;
    for (const task of runState.tasks.values()) {
      if (task.phase !== "live") continue;
      const taskId = taskIdOf(runState.run, task);
      expectStatusUpdate(step, taskId);
      tasks.push({ taskId, agentId: task.agentId });
    }
    if (runState.run.stopping !== undefined) killTasks(step, runState);
  }
  if (tasks.length > 0) actions.push({ kind: "reconcile", tasks });
  // Implicit reconciliation finds tasks that this framework does not know, which are then killed.
  actions.push({ kind: "reconcile", tasks: [] });
  // A role update may have been lost while the framework was disconnected.
  actions.push({ kind: "roles", roles: [...state.roles] });
  if (state.waiting.size > 0) reviveOffers(step);
  else actions.push({ kind: "suppress", roles: [] });
}

export function reconcileUnconfirmed(step: Step): void {
  const { state, nowMs, actions } = step;
  state.isReconciling = false;
  const tasks = [...state.unconfirmedTasks].flatMap((taskId) => {
    const task = findLiveTask(state, taskId);
    if (task === undefined) state.unconfirmedTasks.delete(taskId);
    const isOldEnough =
      task !== undefined && toSteady(task, task.launchedAt) + RECONCILE_INTERVAL_MS <= nowMs;
    return isOldEnough ? [{ taskId, agentId: task.agentId }] : [];
  });
  if (tasks.length > 0) actions.push({ kind: "reconcile", tasks });
  if (state.unconfirmedTasks.size === 0) return;
  state.isReconciling = true;
  setAlarm(state, { at: nowMs + RECONCILE_INTERVAL_MS, kind: "reconcile" });
}

function findLiveTask({ runs }: JobsState, taskId: string): Task | undefined {
  const parsed = parseTaskId(taskId);
  const task = parsed && runs.get(parsed.runId)?.tasks.get(parsed.index);
  return task?.phase === "live" && task.attempt === parsed?.attempt && task.idBase === parsed.idBase
    ? task
    : undefined;
}
