// Reliable, ordered delivery of each task's status updates. Only the oldest unacknowledged update is in flight. It is
// retried after 10 s, then with exponential backoff, and immediately after every registration.
import type { TaskStatus } from "../../contract/types.ts";
import { isTerminal, type TaskRecord, taskKey } from "../checkpoints/records.ts";
import {
  STATUS_RETRY_MS_MAX,
  STATUS_RETRY_MS_MIN,
  TERMINAL_STATE_REPORT_MS,
  UPDATES_PENDING_MAX,
} from "../limits.ts";
import { withRevocation } from "../oversubscription/containers.ts";
import { withStatus } from "../views/tasks.ts";
import { releaseVolumes } from "../volumes/volumes.ts";
import { type Core, containerOf, emitEffect, forgetTask, saveTask } from "./core.ts";
import { resizeExecutor } from "./resizing.ts";
import { toHex, withDrainingReason, withKillCause, withMoveReason } from "./statuses.ts";

/** Appends an update. Returns false if it was dropped because the task is terminal or its queue is full. */
export function enqueueStatus(core: Core, task: TaskRecord, update: TaskStatus): boolean {
  const explained = withKillCause(core, task, withRevocation(core, task, update));
  const status = withDrainingReason(core, task, withMoveReason(task, explained));
  const isFull = task.updates.length >= UPDATES_PENDING_MAX && !isTerminal(status.state);
  const isAccepted = !isTerminal(task.state) && !isFull;
  core.counters.statusUpdates[isAccepted ? "valid" : "invalid"] += 1;
  if (!isAccepted) return false;
  task.updates.push(status);
  task.state = status.state;
  saveTask(core, task);
  if (task.updates.length === 1) sendFirst(core, task, STATUS_RETRY_MS_MIN);
  else if (isTerminal(status.state)) scheduleTerminalReport(core, task);
  if (isTerminal(status.state)) {
    releaseVolumes(core, task.volumes);
    const container = containerOf(core, task);
    if (container !== undefined) resizeExecutor(core, container);
  }
  return true;
}

export function acknowledge(core: Core, task: TaskRecord, uuid: Uint8Array): void {
  const first = task.updates[0];
  if (first === undefined || toHex(first.uuid) !== toHex(uuid)) return;
  task.updates.shift();
  task.settled = withStatus(task.settled ?? [], first);
  if (isTerminal(first.state)) {
    forgetTask(core, task);
    return;
  }
  saveTask(core, task);
  if (task.updates.length > 0) {
    sendFirst(core, task, STATUS_RETRY_MS_MIN);
    return;
  }
  core.retryMs.delete(keyOf(task));
  core.deadlines.clear(`retry:${keyOf(task)}`);
}

/** Called when the deadline `retry:<task key>` expires. */
export function retryStatus(core: Core, key: string): void {
  const task = core.tasks.get(key);
  if (task === undefined || task.updates.length === 0) return;
  const last = core.retryMs.get(key) ?? STATUS_RETRY_MS_MIN;
  sendFirst(core, task, Math.min(2 * last, STATUS_RETRY_MS_MAX));
}

/** Resends the unacknowledged updates after a registration. */
export function resendAll(core: Core): void {
  for (const task of core.tasks.values()) {
    if (task.updates.length > 0) sendFirst(core, task, STATUS_RETRY_MS_MIN);
  }
}

/**
 * Retries the in-flight update early, with the latest state, so that the master frees the task's resources before the
 * framework acknowledges.
 */
function scheduleTerminalReport(core: Core, task: TaskRecord): void {
  core.deadlines.set(`retry:${keyOf(task)}`, core.now.monotonicMs + TERMINAL_STATE_REPORT_MS);
}

function sendFirst(core: Core, task: TaskRecord, retryMs: number): void {
  const status = task.updates[0];
  if (status === undefined) return;
  const key = keyOf(task);
  emitEffect(core, {
    do: "send",
    frame: { kind: "status", frameworkId: task.frameworkId, status, latestState: task.state },
  });
  core.retryMs.set(key, retryMs);
  core.deadlines.set(`retry:${key}`, core.now.monotonicMs + retryMs);
}

function keyOf(task: TaskRecord): string {
  return taskKey(task.frameworkId, task.taskId);
}
