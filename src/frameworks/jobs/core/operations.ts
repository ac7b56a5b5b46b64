// User operations on jobs: create, update, delete, start and stop.

import { killReason } from "../../../kernel/declarations/kill-cause.ts";
import { err, ok, type Result } from "../../../kernel/result.ts";
import { validateLabels } from "../../shared/definitions/labels.ts";
import { PLACEMENT_CONSTRAINTS_MAX } from "../../shared/definitions/limits.ts";
import { atMost } from "../../shared/definitions/violations.ts";
import { definitionOfRun, type Submission } from "../definitions/run-requests.ts";
import type { JobDefinition, RunParameters, Schedule } from "../definitions/types.ts";
import { JOB_CHARACTERS_MAX, JOB_SCHEDULES_MAX, RUN_PARAMETERS_CHARACTERS_MAX } from "./limits.ts";
import type { Job, JobsState, JobsView, Run } from "./model.ts";
import { withSecretVersions } from "./pins/secret-versions.ts";
import type { JobRejection } from "./ports.ts";
import { activeRuns, createRun, deleteRun, recordResult, startDependents, stopRun } from "./runs.ts";
import { setScheduleAlarm } from "./schedules.ts";
import { NO_PROGRESS, type Step, saveProgress } from "./step.ts";
import { purgeSubmissions, submissionsNamed, submit } from "./submissions/submit.ts";

export function defineJob(
  step: Step,
  requested: JobDefinition,
  mode: "create" | "replace" | "upsert",
): Result<Job, JobRejection> {
  const { state, writes, ports, wallMs } = step;
  const schedules = requested.schedules.map((schedule) => ports.calendar.resolveStart(schedule, wallMs));
  const definition = { ...requested, schedules, run: withSecretVersions(step, requested.run) };
  const { id } = definition;
  const existing = state.jobs.get(id);
  if (existing !== undefined && mode === "create") return err({ kind: "already-exists" });
  if (existing === undefined && mode === "replace") return err({ kind: "job-not-found" });
  const rejection = validateDefinition(state, definition);
  if (rejection !== null) return err(rejection);
  writes.push({ kind: "job", id, value: definition });
  const job = { definition, progress: existing?.progress ?? NO_PROGRESS };
  linkJob(state, job);
  const createdBy = job.progress.createdBy ?? step.user;
  const next = saveProgress(step, job, {
    ...(createdBy === undefined ? {} : { createdBy }),
    ...(step.user !== undefined && { definedBy: step.user }),
    schedules: initialCheckpoints(step, definition, existing),
    met: job.progress.met.filter((met) =>
      definition.dependencies.some((dependency) => dependency.id === met),
    ),
  });
  for (const schedule of definition.schedules) setScheduleAlarm(step, next, schedule);
  return ok(next);
}

/** Returns each schedule's checkpoint. An unchanged schedule keeps its checkpoint; a new or changed one starts now. */
function initialCheckpoints({ wallMs }: Step, { schedules }: JobDefinition, existing: Job | undefined) {
  return Object.fromEntries(
    schedules.map((schedule) => {
      const old = existing?.definition.schedules.find(({ id }) => id === schedule.id);
      const checkpoint = old === undefined ? undefined : existing?.progress.schedules[schedule.id];
      const isSame = old !== undefined && hasSameTimes(old, schedule);
      return [
        schedule.id,
        isSame && checkpoint !== undefined ? checkpoint : initialCheckpoint(schedule, wallMs),
      ];
    }),
  );
}

function hasSameTimes(a: Schedule, b: Schedule): boolean {
  const isSame =
    (a.cron ?? a.cronText) === (b.cron ?? b.cronText) &&
    a.interval === b.interval &&
    a.timezone === b.timezone;
  return isSame && a.enabled === b.enabled;
}

/** An interval's first occurrence can be exactly now. */
function initialCheckpoint({ interval }: Schedule, wallMs: number): number {
  return interval === undefined ? wallMs : wallMs - 1;
}

/** Adds or replaces the job in the state and updates the dependency index. */
export function linkJob(state: JobsState, job: Job): void {
  const { id, dependencies } = job.definition;
  unlinkJob(state, id);
  state.jobs.set(id, job);
  for (const { id: parent } of dependencies) {
    state.dependents.set(parent, (state.dependents.get(parent) ?? new Set()).add(id));
  }
}

function unlinkJob({ jobs, dependents }: JobsState, id: string): void {
  for (const { id: parent } of jobs.get(id)?.definition.dependencies ?? []) {
    const others = dependents.get(parent);
    others?.delete(id);
    if (others?.size === 0) dependents.delete(parent);
  }
  jobs.delete(id);
}

const COUNTS = [
  ["/", "characters", { JOB_CHARACTERS_MAX }, (job: JobDefinition) => JSON.stringify(job).length],
  ["/schedules", "schedules", { JOB_SCHEDULES_MAX }, (job: JobDefinition) => job.schedules.length],
  [
    "/run/placement/constraints",
    "constraints",
    { PLACEMENT_CONSTRAINTS_MAX },
    (job: JobDefinition) => job.run.placement.constraints.length,
  ],
] as const;

/** A stored job that is above a limit can still be changed, as long as it does not grow. */
export function validateDefinition(
  state: Pick<JobsView, "jobs">,
  definition: JobDefinition,
  stored = state.jobs.get(definition.id)?.definition ?? null,
): JobRejection | null {
  for (const [path, what, limit, countOf] of COUNTS) {
    const count = countOf(definition);
    const [violation] = atMost(count, path, what, limit);
    if (violation !== undefined && (stored === null || count > countOf(stored)))
      return { kind: "invalid", ...violation };
  }
  const [violation] = validateLabels(definition.labels, "job", stored?.labels);
  return violation === undefined
    ? validateDependencies(state, definition)
    : { kind: "invalid", ...violation };
}

function validateDependencies(
  { jobs }: Pick<JobsView, "jobs">,
  { id, dependencies }: JobDefinition,
): JobRejection | null {
  const parents = dependencies.map((dependency) => dependency.id);
  const unknown = parents.filter((parent) => parent !== id && !jobs.has(parent));
  if (unknown.length > 0) return { kind: "unknown-dependencies", ids: unknown };
  const seen = new Set<string>();
  const stack = [...parents];
  for (let next = stack.pop(); next !== undefined; next = stack.pop()) {
    if (next === id) return { kind: "cycle", ids: parents };
    if (seen.has(next)) continue;
    seen.add(next);
    for (const dependency of jobs.get(next)?.definition.dependencies ?? []) stack.push(dependency.id);
  }
  return null;
}

export function removeJob(step: Step, id: string, stopRuns: boolean): Result<Job, JobRejection> {
  const { state, writes } = step;
  const job = state.jobs.get(id);
  if (job === undefined) return removeSubmissions(step, id, stopRuns);
  const dependents = [...(state.dependents.get(id) ?? [])];
  if (dependents.length > 0) return err({ kind: "has-dependents", dependents });
  const active = activeRuns(state, id);
  if (active.length > 0 && !stopRuns) return err({ kind: "has-active-runs" });
  unlinkJob(state, id);
  writes.push({ kind: "job", id, value: undefined }, { kind: "progress", id, value: undefined });
  for (const runState of active)
    stopRun(step, runState, { outcome: "stopped", message: "the job was deleted" }, { cause: "deleted" });
  for (const runId of [...(state.runsByJob.get(id) ?? [])]) {
    if (state.runs.get(runId)?.run.end !== undefined) deleteRun(step, runId);
  }
  return ok(job);
}

/** The web UI and a namespace's contents list the submissions of one name as a job. */
function removeSubmissions(step: Step, name: string, stopRuns: boolean): Result<Job, JobRejection> {
  const submissions = submissionsNamed(step.state, name);
  const latest = submissions.at(-1);
  if (latest === undefined) return err({ kind: "job-not-found" });
  if (!stopRuns && submissions.some(({ run }) => run.end === undefined))
    return err({ kind: "has-active-runs" });
  purgeSubmissions(step, submissions);
  return ok({ definition: definitionOfRun(name, latest.run.work), progress: NO_PROGRESS });
}

export function submitRun(step: Step, submission: Submission): Result<Run, JobRejection> {
  const definition = { ...submission.definition, run: withSecretVersions(step, submission.definition.run) };
  const rejection = validateDefinition(step.state, definition);
  return rejection === null ? submit(step, { ...submission, definition }) : err(rejection);
}

export function startJob(step: Step, id: string, parameters: RunParameters = {}): Result<Run, JobRejection> {
  const job = step.state.jobs.get(id);
  if (job === undefined) return err({ kind: "job-not-found" });
  const [violation] = atMost(JSON.stringify(parameters).length, "/", "characters", {
    RUN_PARAMETERS_CHARACTERS_MAX,
  });
  if (violation !== undefined) return err({ kind: "invalid", ...violation });
  return ok(createRun(step, job, { cause: { kind: "request" }, parameters }));
}

export function markSucceeded(step: Step, id: string): Result<Job, JobRejection> {
  const job = step.state.jobs.get(id);
  if (job === undefined) return err({ kind: "job-not-found" });
  recordResult(step, job, { outcome: "succeeded" });
  startDependents(step, id);
  return ok(job);
}

export function stopJobRun(step: Step, jobId: string, runId: string): Result<Run, JobRejection> {
  const { state, user } = step;
  const runState = state.runs.get(runId);
  if (runState?.run.jobId !== jobId)
    return err({ kind: state.jobs.has(jobId) ? "run-not-found" : "job-not-found" });
  const message = `stopped by ${user ?? "a user"}`;
  stopRun(step, runState, { outcome: "stopped", message }, killReason("user", user));
  return ok(runState.run);
}
