// Renders jobs, schedules and runs in Metronome's JSON format. Tepui's extensions are included only if they differ from
// their defaults.
import type { Job, JobProgress, JobsState, Run, RunInHand, Task } from "../core/model.ts";
import { activeRuns } from "../core/runs.ts";
import { taskIdOf } from "../core/turn.ts";
import { showCron } from "../cron.ts";
import { RESTART } from "../definitions/shape.ts";
import type { JobDefinition, JobUcr, Restart, Schedule, Work } from "../definitions/types.ts";

/** @param nextOf returns a schedule's next run time, if it has one */
export function showJob(
  state: JobsState,
  { definition, progress }: Job,
  embed: ReadonlySet<string>,
  nextOf: (schedule: Schedule) => number | undefined,
): object {
  const { id } = definition;
  return {
    ...showDefinition(definition, nextOf),
    ...(embed.has("activeRuns") ? { activeRuns: activeRuns(state, id).map(showRun) } : {}),
    ...(embed.has("historySummary") ? { historySummary: summaryOf(progress) } : {}),
    ...(embed.has("history") ? { history: { ...summaryOf(progress), ...endedRuns(state, id) } } : {}),
  };
}

export function showDefinition(
  { id, description, labels, dependencies, schedules, run }: JobDefinition,
  nextOf: (schedule: Schedule) => number | undefined = () => undefined,
): object {
  return {
    id,
    ...(description === undefined ? {} : { description }),
    ...(dependencies.length === 0 ? {} : { dependencies }),
    labels,
    run: showWork(run),
    schedules: schedules.map((schedule) => showSchedule(schedule, nextOf(schedule))),
  };
}

function showWork({ instances, priority, restart, secrets, ucr, ...work }: Work): object {
  return {
    ...work,
    ...(ucr === undefined ? {} : { ucr: showUcr(ucr) }),
    ...(Object.keys(secrets).length === 0 ? {} : { secrets }),
    ...(instances === 1 ? {} : { instances }),
    ...(priority === 0 ? {} : { priority }),
    restart: showRestart(restart),
  };
}

/** Earlier releases stored `appc` and `privileged` without applying them. */
function showUcr({ image, privileged }: JobUcr): JobUcr {
  return {
    image: image.kind === "appc" ? { ...image, kind: "docker" } : image,
    ...(privileged === undefined ? {} : { privileged: false }),
  };
}

function showRestart(restart: Restart): object {
  const own = Object.entries(restart).filter(
    ([name, value]) => name === "policy" || value !== (RESTART as Readonly<Record<string, unknown>>)[name],
  );
  return Object.fromEntries(own);
}

export function showSchedule(stored: Schedule, next?: number): object {
  const { id, cron: _, cronText: __, missedRuns, ...schedule } = stored;
  return {
    id,
    ...showCron(stored),
    ...schedule,
    ...(missedRuns === "LATEST" ? {} : { missedRuns }),
    ...(next === undefined ? {} : { nextRunAt: timeText(next) }),
  };
}

function summaryOf({ successCount, failureCount, lastSuccessAt, lastFailureAt }: JobProgress): object {
  return {
    successCount,
    failureCount,
    lastSuccessAt: timeOrNull(lastSuccessAt),
    lastFailureAt: timeOrNull(lastFailureAt),
  };
}

/** Newest first. */
function endedRuns({ runs, runsOf }: JobsState, jobId: string): object {
  const all = [...(runsOf.get(jobId) ?? [])].flatMap((id) => runs.get(id) ?? []).reverse();
  const ended = all.filter(({ run }) => run.end !== undefined);
  const isSuccess = ({ run }: RunInHand): boolean => run.end?.outcome === "succeeded";
  return {
    successfulFinishedRuns: ended.filter(isSuccess).map(showEnded),
    failedFinishedRuns: ended.filter((hand) => !isSuccess(hand)).map(showEnded),
  };
}

function showEnded(hand: RunInHand): object {
  const { id, createdAt, end } = hand.run;
  return {
    id,
    createdAt: timeText(createdAt),
    finishedAt: timeOrNull(end?.at),
    tasks: tasksOf(hand).map((task) => taskIdOf(hand.run, task.index, task.attempt)),
    ...(end?.message === undefined ? {} : { message: end.message }),
  };
}

export function showRun(hand: RunInHand): object {
  const { id, jobId, createdAt, end, stopping } = hand.run;
  const told = end ?? stopping;
  return {
    id,
    jobId,
    status: statusOf(hand),
    createdAt: timeText(createdAt),
    completedAt: timeOrNull(end?.at),
    tasks: tasksOf(hand).map((task) => showTask(hand.run, task)),
    ...(told?.message === undefined ? {} : { message: told.message }),
  };
}

function tasksOf({ tasks }: RunInHand): readonly Task[] {
  return [...tasks.values()].sort((a, b) => a.index - b.index);
}

function showTask(run: Run, { index, attempt, state, startedAt, endedAt, message, host }: Task): object {
  return {
    id: taskIdOf(run, index, attempt),
    status: state,
    startedAt: timeOrNull(startedAt),
    completedAt: timeOrNull(endedAt),
    host,
    ...(message === undefined ? {} : { message }),
  };
}

function statusOf({ run, tasks }: RunInHand): string {
  if (run.end !== undefined) return run.end.outcome === "succeeded" ? "SUCCESS" : "FAILED";
  if (tasks.size === 0) return "INITIAL";
  return [...tasks.values()].some(({ startedAt }) => startedAt !== undefined) ? "ACTIVE" : "STARTING";
}

function timeOrNull(ms: number | undefined): string | null {
  return ms === undefined ? null : timeText(ms);
}

/** Formats a time as `2016-07-15T13:02:59.735+0000`. */
function timeText(ms: number): string {
  return new Date(ms).toISOString().replace("Z", "+0000");
}
