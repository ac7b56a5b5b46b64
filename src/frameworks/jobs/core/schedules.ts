// Creates runs for due schedules. A schedule's checkpoint is persisted atomically with the runs it creates, so each
// occurrence runs at most once, even across failovers and clock changes.

import { type Skip, skipAt } from "../../../kernel/declarations/skips.ts";
import type { Schedule } from "../definitions/types.ts";
import {
  CATCH_UP_RUNS_PER_STEP_MAX,
  CLOCK_AHEAD_MS_MAX,
  MISSED_RUN_SECONDS_DEFAULT,
  WAITING_RUNS_MAX,
} from "./limits.ts";
import type { Job, JobsState, RunState } from "./model.ts";
import type { JobsPorts } from "./ports.ts";
import { activeRuns, createRun, stopRun } from "./runs.ts";
import { recordMissedRuns, recordSkip } from "./skips.ts";
import { type Step, saveProgress, setAlarm } from "./step.ts";

const SECOND_MS = 1_000;

/** Sets the alarm for the schedule's next occurrence. */
export function setScheduleAlarm(
  { state, ports }: { readonly state: JobsState; readonly ports: Pick<JobsPorts, "calendar"> },
  { definition, progress }: Job,
  schedule: Schedule,
): void {
  const checkpoint = progress.schedules[schedule.id];
  if (!schedule.enabled || checkpoint === undefined) return;
  const at = ports.calendar.next(schedule, checkpoint);
  if (at !== undefined)
    setAlarm(state, { at, kind: "schedule", jobId: definition.id, scheduleId: schedule.id });
}

/** Does nothing for an obsolete alarm of a schedule that has changed. */
export function runDueSchedule(step: Step, jobId: string, scheduleId: string): void {
  const job = step.state.jobs.get(jobId);
  const schedule = job?.definition.schedules.find(({ id }) => id === scheduleId);
  const checkpoint = job?.progress.schedules[scheduleId];
  if (job === undefined || schedule === undefined || checkpoint === undefined || !schedule.enabled) return;
  const due = dueTimes(step, schedule, checkpoint);
  const expiredUntil = skipExpired(step, schedule, checkpoint);
  const nextCheckpoint = due.at(-1) ?? expiredUntil;
  if (nextCheckpoint === checkpoint) return;
  const schedules = { ...job.progress.schedules, [scheduleId]: nextCheckpoint };
  const next = saveProgress(step, job, { schedules });
  recordMissedRuns(step, jobId, schedule, "deadline-missed", [checkpoint, expiredUntil]);
  recordMissedRuns(step, jobId, schedule, "later-run-due", [expiredUntil, (due[0] ?? 0) - 1]);
  for (const at of due) triggerRun(step, next, schedule, at);
  setScheduleAlarm(step, next, schedule);
}

/** Returns the due occurrences that are within their starting deadline, oldest first. */
function dueTimes({ ports, wallMs }: Step, schedule: Schedule, checkpoint: number): readonly number[] {
  const after = Math.max(checkpoint, wallMs - deadlineMs(schedule) - 1);
  if (schedule.missedRuns === "LATEST") {
    const last = ports.calendar.last(schedule, after, wallMs);
    return last === undefined ? [] : [last];
  }
  const due: number[] = [];
  let at = ports.calendar.next(schedule, after);
  while (at !== undefined && at <= wallMs && due.length < CATCH_UP_RUNS_PER_STEP_MAX) {
    due.push(at);
    at = ports.calendar.next(schedule, at);
  }
  return due;
}

/** Advances the checkpoint past the occurrences that have missed their starting deadline. */
function skipExpired({ wallMs }: Step, schedule: Schedule, checkpoint: number): number {
  return Math.max(checkpoint, wallMs - deadlineMs(schedule) - 1);
}

function deadlineMs({ startingDeadlineSeconds = MISSED_RUN_SECONDS_DEFAULT }: Schedule): number {
  return startingDeadlineSeconds * SECOND_MS;
}

function triggerRun(step: Step, { definition }: Job, schedule: Schedule, at: number): void {
  const job = step.state.jobs.get(definition.id);
  if (job === undefined) return;
  const cause = { kind: "schedule", scheduleId: schedule.id, at } as const;
  const request = { cause };
  const active = activeRuns(step.state, definition.id);
  const mayOverlap =
    schedule.concurrencyPolicy === "ALLOW" &&
    step.room.allowsOverlap(definition.id) &&
    !isBackedUp(schedule, active);
  if (active.length === 0 || mayOverlap) createRun(step, job, request);
  else if (schedule.concurrencyPolicy === "REPLACE") {
    const message = "replaced by a newer run";
    for (const runState of active)
      stopRun(step, runState, { outcome: "stopped", message }, { cause: "newer-run" });
    const replaces = active.filter(({ run }) => run.end === undefined).map(({ run }) => run.id);
    createRun(step, job, { ...request, ...(replaces.length === 0 ? {} : { replaces }) });
  } else recordSkip(step, definition.id, overlapSkip(schedule, active, at));
}

function overlapSkip(schedule: Schedule, active: readonly RunState[], at: number): Skip {
  if (schedule.concurrencyPolicy === "FORBID") return skipAt(at, "run-active", active[0]?.run.id);
  return skipAt(at, isBackedUp(schedule, active) ? "runs-waiting" : "store-full");
}

/** Without a deadline, the runs of a job that fits nowhere would fill the store. */
function isBackedUp({ startingDeadlineSeconds, missedRuns }: Schedule, active: readonly RunState[]): boolean {
  if (startingDeadlineSeconds !== undefined || missedRuns === "ALL") return false;
  return active.filter(({ tasks }) => tasks.size === 0).length >= WAITING_RUNS_MAX;
}

/**
 * Resets checkpoints that a clock running far ahead left in the future, so that those occurrences still run. Smaller
 * backward clock steps are ignored, so that recent runs are not repeated.
 */
export function resetFutureCheckpoints(step: Step): void {
  for (const job of step.state.jobs.values()) {
    const entries = Object.entries(job.progress.schedules);
    if (!entries.some(([, checkpoint]) => checkpoint > step.wallMs + CLOCK_AHEAD_MS_MAX)) continue;
    const schedules = Object.fromEntries(entries.map(([id, at]) => [id, Math.min(at, step.wallMs)]));
    const next = saveProgress(step, job, { schedules });
    for (const schedule of next.definition.schedules) setScheduleAlarm(step, next, schedule);
  }
}
