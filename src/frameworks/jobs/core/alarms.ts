// Dispatches the timers (alarms) that are due.

import { heapPop } from "../../../kernel/heap.ts";
import type { Now } from "../../runtime/steady-time.ts";
import { expiredRuns } from "./history.ts";
import { ALARMS_PER_STEP_MAX, ORPHAN_DELETES_PER_STEP_MAX } from "./limits.ts";
import type { Alarm, JobsState, RunState } from "./model.ts";
import { deleteRun, handleLaunchTimeout, refreshWaiting, refreshWantedRoles } from "./runs.ts";
import { runDueSchedule } from "./schedules.ts";
import { handleUnreachableTimeout } from "./status-updates.ts";
import { isEarlier, retryAtOf, type Step, setAlarm } from "./step.ts";
import { reviewPredecessors } from "./submissions/predecessors.ts";

/** Handles one batch. If more alarms are due, the next step runs immediately. */
export function handleAlarms(step: Step): void {
  refreshWantedRoles(step.state);
  for (const id of expiredRuns(step)) deleteRun(step, id);
  for (let handled = 0; handled < ALARMS_PER_STEP_MAX; handled++) {
    const { alarms, inMs } = nextAlarms(step.state, step);
    if (inMs > 0) return;
    const alarm = heapPop(alarms, isEarlier);
    if (alarm !== undefined)
      step.guard(
        () => nameOf(alarm),
        () => handleAlarm(step, alarm),
      );
  }
}

/** Returns the heap whose first alarm is due next, and the time until then. */
export function nextAlarms(
  { alarms, scheduleAlarms }: JobsState,
  now: Now,
): { alarms: Alarm[]; inMs: number } {
  const timeoutMs = (alarms[0]?.at ?? Number.POSITIVE_INFINITY) - now.nowMs;
  const scheduleMs = (scheduleAlarms[0]?.at ?? Number.POSITIVE_INFINITY) - now.wallMs;
  return scheduleMs < timeoutMs ? { alarms: scheduleAlarms, inMs: scheduleMs } : { alarms, inMs: timeoutMs };
}

function nameOf(alarm: Alarm): string {
  if (alarm.kind === "schedule") return `schedule ${alarm.scheduleId} of job ${alarm.jobId}`;
  return "runId" in alarm ? `the timeouts of run ${alarm.runId}` : `the ${alarm.kind} timer`;
}

function handleAlarm(step: Step, alarm: Alarm): void {
  if (alarm.kind === "schedule") runDueSchedule(step, alarm.jobId, alarm.scheduleId);
  else if (alarm.kind === "delete-orphans") deleteOrphanedTasks(step);
  else {
    const runState = step.state.runs.get(alarm.runId);
    if (runState === undefined) return;
    if (alarm.kind === "launch-deadline") handleLaunchTimeout(step, runState);
    else if (alarm.kind === "predecessors") reviewPredecessors(step, runState);
    else handleTaskAlarm(step, runState, alarm);
  }
}

function handleTaskAlarm(
  step: Step,
  runState: RunState,
  { kind, index }: Extract<Alarm, { readonly index: number }>,
): void {
  const task = runState.tasks.get(index);
  if (task === undefined) return;
  if (kind === "unreachable") handleUnreachableTimeout(step, runState, task);
  else if (task.phase === "waiting" && retryAtOf(task) <= step.nowMs) {
    runState.ready.add(index);
    refreshWaiting(step, runState);
  }
}

function deleteOrphanedTasks({ state, writes, nowMs }: Step): void {
  for (const { runId, index } of state.orphanedTasks.splice(0, ORPHAN_DELETES_PER_STEP_MAX)) {
    writes.push({ kind: "task", runId, index, value: undefined });
  }
  if (state.orphanedTasks.length > 0) setAlarm(state, { at: nowMs + 1, kind: "delete-orphans" });
}
