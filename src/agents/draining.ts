// Draining: the agent kills its tasks and drops new ones, and their status updates give draining as the reason
// (statuses.ts). A task with a handover label is announced first and killed later. The drain is checkpointed, and the
// master repeats it at every registration.
import type { DrainOrder } from "../contract/agent-protocol.ts";
import { durationMs } from "../contract/durations.ts";
import { HANDOVER_LABEL } from "../contract/handover-label.ts";
import type { KillPolicy } from "../contract/types.ts";
import { type Core, containerOf, saveDrain, saveTask, setSteadyDeadline } from "./core.ts";
import { killTask } from "./ending.ts";
import { isTerminal, type TaskRecord, taskKey } from "./records.ts";
import { enqueue } from "./status-streams.ts";
import { agentStatus } from "./statuses.ts";

const MS_PER_SECOND = 1_000;

/** @param config null to cancel the drain */
export function drain(core: Core, order: DrainOrder | null): void {
  if (order === null && core.drain === null) return;
  saveDrain(core, order);
  for (const task of [...core.tasks.values()]) {
    if (isTerminal(task.state)) continue;
    if (order === null) stay(core, task);
    else empty(core, task, order);
  }
}

/** Called when the deadline `drain:<task key>` expires. */
export function drainOver(core: Core, key: string): void {
  const task = core.tasks.get(key);
  if (task !== undefined && core.drain !== null) endTask(core, task, core.drain);
}

function empty(core: Core, task: TaskRecord, order: DrainOrder): void {
  const sinceMs = task.drainsSinceMs ?? core.now.steadyMs;
  const endsAtMs = sinceMs + handoverMs(core, task, order);
  if (endsAtMs <= core.now.steadyMs) {
    endTask(core, task, order);
    return;
  }
  setSteadyDeadline(core, `drain:${taskKey(task.frameworkId, task.taskId)}`, endsAtMs);
  if (task.drainsSinceMs === undefined) announce(core, task, sinceMs);
}

/** Returns how long the task may keep running. Handover time plus grace period must not exceed the drain's maximum. */
function handoverMs(core: Core, task: TaskRecord, { maxGracePeriod }: DrainOrder): number {
  const label = task.info.labels?.labels?.find(({ key }) => key === HANDOVER_LABEL);
  const askedMs = Number(label?.value) * MS_PER_SECOND;
  if (task.state !== "TASK_RUNNING" || !Number.isFinite(askedMs)) return 0;
  if (maxGracePeriod === undefined) return askedMs;
  return Math.min(askedMs, durationMs(maxGracePeriod, 0) - graceMsOf(core, task));
}

/**
 * Repeats the task's latest status with the draining reason, so that a framework that keeps only the latest status
 * loses nothing.
 */
function announce(core: Core, task: TaskRecord, sinceMs: number): void {
  task.drainsSinceMs = sinceMs;
  saveTask(core, task);
  const facts = {
    state: "TASK_RUNNING",
    reason: "REASON_AGENT_DRAINING",
    message: "The agent is draining",
  } as const;
  const newest = task.updates.at(-1) ?? task.settled?.at(-1);
  enqueue(core, task, { ...newest, ...agentStatus(core, task, facts) });
}

function stay(core: Core, task: TaskRecord): void {
  if (task.drainsSinceMs === undefined) return;
  delete task.drainsSinceMs;
  saveTask(core, task);
}

function endTask(core: Core, task: TaskRecord, order: DrainOrder): void {
  killTask(core, task.frameworkId, task.taskId, boundedPolicy(core, task, order));
}

/** Caps the grace period at the drain's maximum. Returns null if the task's own is short enough. */
function boundedPolicy(core: Core, task: TaskRecord, { maxGracePeriod }: DrainOrder): KillPolicy | null {
  if (maxGracePeriod === undefined) return null;
  return graceMsOf(core, task) <= durationMs(maxGracePeriod, 0) ? null : { grace_period: maxGracePeriod };
}

/** The grace period of a custom executor's task is unknown unless the task has a kill policy. */
function graceMsOf(core: Core, task: TaskRecord): number {
  const container = containerOf(core, task);
  const otherwiseMs = container?.executor === null ? container.graceMs : Number.POSITIVE_INFINITY;
  return durationMs(task.info.kill_policy?.grace_period, otherwiseMs);
}
