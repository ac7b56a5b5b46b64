// Renders jobs, schedules and runs in Metronome's JSON format. Tepui's extensions are included only if they differ from
// their defaults.

import { hostRefOf } from "../../../kernel/agents/name.ts";
import { exitFields } from "../../../kernel/declarations/launch-failure.ts";
import { effectiveUcr } from "../../../migrations/frameworks/jobs/definitions/ucr.ts";
import type { Job, JobProgress, JobsView, Run, RunState, Task } from "../core/model.ts";
import { activeRuns } from "../core/runs.ts";
import { taskIdOf } from "../core/step.ts";
import { exitOfRun, summarizeTasks } from "../core/summary.ts";
import { NO_DEADLINE_SECONDS } from "../definitions/deadlines.ts";
import { DEFAULT_RESTART } from "../definitions/schema.ts";
import type { JobDefinition, RestartSpec, RunSpec, Schedule } from "../definitions/types.ts";
import { renderCron } from "../schedule/cron.ts";

/** @param nextOf returns a schedule's next run time, if it has one */
export function renderJob(
  state: JobsView,
  { definition, progress }: Job,
  embed: ReadonlySet<string>,
  nextOf: (schedule: Schedule) => number | undefined,
) {
  const { id } = definition;
  const hasTasks = !embed.has("taskCounts");
  return {
    ...renderDefinition(definition, nextOf),
    ...(embed.has("activeRuns")
      ? { activeRuns: activeRuns(state, id).map((each) => renderRun(each, hasTasks)) }
      : {}),
    ...(embed.has("historySummary") ? { historySummary: summaryOf(progress) } : {}),
    ...(embed.has("history")
      ? { history: { ...summaryOf(progress), ...finishedRuns(state, id, hasTasks) } }
      : {}),
  };
}

export function renderDefinition(
  { id, description, labels, dependencies, schedules, run }: JobDefinition,
  nextOf: (schedule: Schedule) => number | undefined = () => undefined,
) {
  return {
    id,
    ...(description === undefined ? {} : { description }),
    ...(dependencies.length === 0 ? {} : { dependencies }),
    labels,
    run: renderRunSpec(run),
    schedules: schedules.map((schedule) => renderSchedule(schedule, nextOf(schedule))),
  };
}

function renderRunSpec({
  instances,
  priority,
  restart,
  secrets,
  secretVersions: _,
  ucr,
  ...runSpec
}: RunSpec) {
  return {
    ...runSpec,
    maxLaunchDelay: runSpec.maxLaunchDelay ?? NO_DEADLINE_SECONDS,
    ...(ucr === undefined ? {} : { ucr: effectiveUcr(ucr) }),
    ...(Object.keys(secrets).length === 0 ? {} : { secrets }),
    ...(instances === 1 ? {} : { instances }),
    ...(priority === 0 ? {} : { priority }),
    restart: renderRestart(restart),
  };
}

function renderRestart(restart: RestartSpec): object {
  const nonDefault = Object.entries(restart).filter(
    ([name, value]) =>
      name === "policy" || value !== (DEFAULT_RESTART as Readonly<Record<string, unknown>>)[name],
  );
  return Object.fromEntries(nonDefault);
}

export function renderSchedule(stored: Schedule, next?: number) {
  const { id, cron: _, cronText: __, missedRuns, ...schedule } = stored;
  return {
    id,
    ...renderCron(stored),
    ...schedule,
    startingDeadlineSeconds: schedule.startingDeadlineSeconds ?? NO_DEADLINE_SECONDS,
    ...(missedRuns === "LATEST" ? {} : { missedRuns }),
    ...(next === undefined ? {} : { nextRunAt: formatTime(next) }),
  };
}

function summaryOf({
  successCount,
  failureCount,
  stoppedCount,
  lastSuccessAt,
  lastFailureAt,
  createdBy,
  definedBy = createdBy,
}: JobProgress) {
  return {
    ...(definedBy !== undefined && { definedBy }),
    successCount,
    failureCount,
    ...(stoppedCount !== undefined && { stoppedCount }),
    lastSuccessAt: timeOrNull(lastSuccessAt),
    lastFailureAt: timeOrNull(lastFailureAt),
  };
}

/** Newest first. */
function finishedRuns({ runs, runsByJob }: JobsView, jobId: string, hasTasks: boolean) {
  const all = [...(runsByJob.get(jobId) ?? [])].flatMap((id) => runs.get(id) ?? []).reverse();
  const finished = all.filter(({ run }) => run.end !== undefined);
  const isSuccess = ({ run }: RunState): boolean => run.end?.outcome === "succeeded";
  const render = (runState: RunState) => renderFinishedRun(runState, hasTasks);
  return {
    successfulFinishedRuns: finished.filter(isSuccess).map(render),
    failedFinishedRuns: finished.filter((runState) => !isSuccess(runState)).map(render),
  };
}

function renderFinishedRun(runState: RunState, hasTasks: boolean) {
  const { id, createdAt, end } = runState.run;
  return {
    id,
    createdAt: formatTime(createdAt),
    finishedAt: timeOrNull(end?.at),
    ...(end?.outcome === "stopped" && { stopped: true }),
    tasks: hasTasks ? tasksOf(runState).map((task) => taskIdOf(runState.run, task)) : [],
    ...renderSummary(runState),
    ...interruptionsOf(runState),
    ...(end?.message === undefined ? {} : { message: end.message }),
  };
}

/** @param hasTasks false leaves the list of tasks empty */
export function renderRun(runState: RunState, hasTasks: boolean) {
  const { id, jobId, createdAt, end, stopping } = runState.run;
  const result = end ?? stopping;
  return {
    id,
    jobId,
    status: statusOf(runState),
    createdAt: formatTime(createdAt),
    completedAt: timeOrNull(end?.at),
    tasks: hasTasks ? tasksOf(runState).map((task) => renderTask(runState.run, task)) : [],
    ...renderSummary(runState),
    ...interruptionsOf(runState),
    ...(result?.message === undefined ? {} : { message: result.message }),
  };
}

function renderSummary({ run, tasks }: RunState) {
  const { counts, failedIndices, failures } = summarizeTasks(run, tasks.values());
  return {
    counts,
    ...exitOfRun(run, [...tasks.values()]),
    ...(run.createdBy !== undefined && { owner: run.createdBy }),
    ...(run.end === undefined && run.hold && { hold: run.hold }),
    ...(run.end === undefined && run.after && { after: run.after }),
    ...(run.work.revocable === true && { revocable: true }),
    ...(run.work.gang === true && { gang: true }),
    ...(counts.failed === 0
      ? {}
      : { failedIndices, failures: failures.map((task) => renderTask(run, task)) }),
  };
}

function interruptionsOf({ tasks }: RunState) {
  let [preemptions, drains] = [0, 0];
  for (const task of tasks.values()) {
    preemptions += task.preemptions ?? 0;
    drains += task.drains ?? 0;
  }
  return { ...(preemptions > 0 && { preemptions }), ...(drains > 0 && { drains }) };
}

function tasksOf({ tasks }: RunState): readonly Task[] {
  return [...tasks.values()].sort((a, b) => a.index - b.index);
}

function renderTask(run: Run, task: Task) {
  const { index, state, startedAt, endedAt, message } = task;
  return {
    id: taskIdOf(run, task),
    index,
    status: state,
    startedAt: timeOrNull(startedAt),
    completedAt: timeOrNull(endedAt),
    ...hostRefOf(task),
    ...exitFields(task),
    ...(message === undefined ? {} : { message }),
  };
}

function statusOf({ run, tasks }: RunState): "INITIAL" | "STARTING" | "ACTIVE" | "SUCCESS" | "FAILED" {
  if (run.end !== undefined) return run.end.outcome === "succeeded" ? "SUCCESS" : "FAILED";
  if (tasks.size === 0) return "INITIAL";
  return tasks.values().some(({ startedAt }) => startedAt !== undefined) ? "ACTIVE" : "STARTING";
}

function timeOrNull(ms: number | undefined): string | null {
  return ms === undefined ? null : formatTime(ms);
}

/** Formats a time as `2016-07-15T13:02:59.735+0000`. */
function formatTime(ms: number): string {
  return new Date(ms).toISOString().replace("Z", "+0000");
}
