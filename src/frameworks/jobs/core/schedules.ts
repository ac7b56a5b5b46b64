// Creates runs for due schedules. A schedule's checkpoint is persisted atomically with the runs it creates, so each
// occurrence runs at most once, even across failovers and clock changes.
import type { Schedule } from "../definitions/types.ts";
import { CLOCK_AHEAD_MS_MAX, MADE_UP_PER_TURN_MAX } from "./limits.ts";
import type { Job, JobsState } from "./model.ts";
import type { JobsPorts } from "./ports.ts";
import { activeRuns, makeRun, stopRun } from "./runs.ts";
import { keepProgress, setAlarm, type Turn } from "./turn.ts";

const SECOND_MS = 1_000;

/** Sets the alarm for the schedule's next occurrence. */
export function awaitNext(
  { state, ports }: { readonly state: JobsState; readonly ports: Pick<JobsPorts, "calendar"> },
  { definition, progress }: Job,
  schedule: Schedule,
): void {
  const through = progress.schedules[schedule.id];
  if (!schedule.enabled || through === undefined) return;
  const at = ports.calendar.next(schedule, through);
  if (at !== undefined)
    setAlarm(state, { at, kind: "schedule", jobId: definition.id, scheduleId: schedule.id });
}

/** Does nothing for an obsolete alarm of a schedule that has changed. */
export function runDue(turn: Turn, jobId: string, scheduleId: string): void {
  const job = turn.state.jobs.get(jobId);
  const schedule = job?.definition.schedules.find(({ id }) => id === scheduleId);
  const through = job?.progress.schedules[scheduleId];
  if (job === undefined || schedule === undefined || through === undefined || !schedule.enabled) return;
  const due = dueTimes(turn, schedule, through);
  const dealtWith = due.at(-1) ?? notStartable(turn, schedule, through);
  if (dealtWith === through) return;
  const schedules = { ...job.progress.schedules, [scheduleId]: dealtWith };
  const next = keepProgress(turn, job, { schedules });
  for (const at of due) runOnce(turn, next, schedule, at);
  awaitNext(turn, next, schedule);
}

/** Returns the due occurrences that are within their starting deadline, oldest first. */
function dueTimes({ ports, nowMs }: Turn, schedule: Schedule, through: number): readonly number[] {
  const after = Math.max(through, nowMs - deadlineMs(schedule) - 1);
  if (schedule.missedRuns === "LATEST") {
    const last = ports.calendar.last(schedule, after, nowMs);
    return last === undefined ? [] : [last];
  }
  const due: number[] = [];
  let at = ports.calendar.next(schedule, after);
  while (at !== undefined && at <= nowMs && due.length < MADE_UP_PER_TURN_MAX) {
    due.push(at);
    at = ports.calendar.next(schedule, at);
  }
  return due;
}

/** Advances the checkpoint past the occurrences that have missed their starting deadline. */
function notStartable({ nowMs }: Turn, schedule: Schedule, through: number): number {
  return Math.max(through, nowMs - deadlineMs(schedule) - 1);
}

function deadlineMs({ startingDeadlineSeconds }: Schedule): number {
  return startingDeadlineSeconds * SECOND_MS;
}

function runOnce(turn: Turn, { definition }: Job, schedule: Schedule, at: number): void {
  const job = turn.state.jobs.get(definition.id);
  if (job === undefined) return;
  const cause = { kind: "schedule", scheduleId: schedule.id, at } as const;
  const request = { cause, launchBy: at + deadlineMs(schedule) };
  const others = activeRuns(turn.state, definition.id);
  if (others.length === 0 || schedule.concurrencyPolicy === "ALLOW") makeRun(turn, job, request);
  else if (schedule.concurrencyPolicy === "REPLACE") {
    const message = "replaced by a newer run";
    for (const hand of others) stopRun(turn, hand, { outcome: "stopped", message });
    const replaces = others.filter(({ run }) => run.end === undefined).map(({ run }) => run.id);
    makeRun(turn, job, { ...request, ...(replaces.length === 0 ? {} : { replaces }) });
  }
}

/**
 * Resets checkpoints that a clock running far ahead left in the future, so that those occurrences still run. Smaller
 * backward clock steps are ignored, so that recent runs are not repeated.
 */
export function forgetWrongFuture(turn: Turn): void {
  for (const job of turn.state.jobs.values()) {
    const entries = Object.entries(job.progress.schedules);
    if (!entries.some(([, through]) => through > turn.nowMs + CLOCK_AHEAD_MS_MAX)) continue;
    const schedules = Object.fromEntries(entries.map(([id, at]) => [id, Math.min(at, turn.nowMs)]));
    const next = keepProgress(turn, job, { schedules });
    for (const schedule of next.definition.schedules) awaitNext(turn, next, schedule);
  }
}
