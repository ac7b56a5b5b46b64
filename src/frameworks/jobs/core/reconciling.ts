// Task reconciliation: for all tasks after each subscription, and periodically for launches without a status update.
import { ASK_AGAIN_MS } from "./limits.ts";
import type { JobsState, Task } from "./model.ts";
import { askForOffers, killTasks } from "./runs.ts";
import { nameOfTask, setAlarm, type Turn, taskIdOf } from "./turn.ts";

/** Reconciles the task periodically until a status update arrives. */
export function awaitWord({ state, nowMs }: Pick<Turn, "state" | "nowMs">, taskId: string): void {
  state.unclear.add(taskId);
  if (state.isAsking) return;
  state.isAsking = true;
  setAlarm(state, { at: nowMs + ASK_AGAIN_MS, kind: "ask-again" });
}

/** Resends the framework's state, because earlier calls may have been lost and earlier offers are invalid. */
export function onSubscribed(turn: Turn, frameworkId: string): void {
  const { state, kept, actions } = turn;
  if (state.frameworkId !== frameworkId) {
    state.frameworkId = frameworkId;
    kept.push({ kind: "framework", value: frameworkId });
  }
  const tasks = [];
  for (const hand of state.runs.values()) {
    if (hand.live === 0) continue;
    for (const task of hand.tasks.values()) {
      if (task.phase !== "live") continue;
      const taskId = taskIdOf(hand.run, task.index, task.attempt);
      awaitWord(turn, taskId);
      tasks.push({ taskId, agentId: task.agentId });
    }
    if (hand.run.stopping !== undefined) killTasks(turn, hand);
  }
  if (tasks.length > 0) actions.push({ kind: "reconcile", tasks });
  // Implicit reconciliation finds tasks that this framework does not know, which are then killed.
  actions.push({ kind: "reconcile", tasks: [] });
  // A role update may have been lost while the framework was disconnected.
  actions.push({ kind: "roles", roles: [...state.roles] });
  if (state.waiting.size > 0) askForOffers(turn);
  else actions.push({ kind: "suppress", roles: [] });
}

export function askAgain(turn: Turn): void {
  const { state, nowMs, actions } = turn;
  state.isAsking = false;
  const tasks = [...state.unclear].flatMap((taskId) => {
    const task = taskCalled(state, taskId);
    if (task === undefined) state.unclear.delete(taskId);
    const isOldEnough = task !== undefined && task.launchedAt + ASK_AGAIN_MS <= nowMs;
    return isOldEnough ? [{ taskId, agentId: task.agentId }] : [];
  });
  if (tasks.length > 0) actions.push({ kind: "reconcile", tasks });
  if (state.unclear.size === 0) return;
  state.isAsking = true;
  setAlarm(state, { at: nowMs + ASK_AGAIN_MS, kind: "ask-again" });
}

function taskCalled({ runs }: JobsState, taskId: string): Task | undefined {
  const name = nameOfTask(taskId);
  const task = name && runs.get(name.runId)?.tasks.get(name.index);
  return task?.phase === "live" && task.attempt === name?.attempt ? task : undefined;
}
