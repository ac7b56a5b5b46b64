// Handlers for Metronome's REST API.

import { isObject } from "../../../kernel/is-object.ts";
import { ok, type Result } from "../../../kernel/result.ts";
import { errorJson, errorReply, json, message, type Reply } from "../../shared/api/reply.ts";
import { type ApiRequest, bodyOf, queryFlag } from "../../shared/api/request.ts";
import type { Rejection } from "../../shared/definitions/rejection.ts";
import { unknownRunMessage } from "../core/adoption.ts";
import type { Job } from "../core/model.ts";
import type { JobRejection, RunningJobs } from "../core/ports.ts";
import { activeRuns } from "../core/runs.ts";
import {
  parseJob,
  parseRetry,
  parseRunParameters,
  parseSchedule,
  validationRejection,
} from "../definitions/parse.ts";
import type { JobDefinition, RunParameters, Schedule } from "../definitions/types.ts";
import { renderJob, renderRun, renderSchedule } from "./render.ts";

const EMBEDS = ["activeRuns", "schedules", "history", "historySummary", "taskCounts"];

export function listJobs(jobs: RunningJobs, request: ApiRequest): Reply {
  const embed = parseEmbed(request);
  if (embed === null) return unknownEmbed();
  return json([...jobs.state().jobs.values()].map((job) => jobView(jobs, job, embed)));
}

export function getJob(jobs: RunningJobs, request: ApiRequest): Reply {
  const embed = parseEmbed(request);
  if (embed === null) return unknownEmbed();
  const job = jobs.state().jobs.get(idOf(request));
  return job === undefined ? jobNotFound(request) : json(jobView(jobs, job, embed));
}

export async function postJob(jobs: RunningJobs, request: ApiRequest): Promise<Reply> {
  const body = bodyOf(request);
  const definition = body.ok ? parseJob(body.value) : body;
  if (!definition.ok) return errorReply(definition.error);
  return await define(jobs, request, definition.value, "create");
}

/** Keeps the existing schedules if the body has none, because Metronome's clients send an empty list. */
export async function putJob(jobs: RunningJobs, request: ApiRequest): Promise<Reply> {
  return await replace(jobs, request, (definition, existing) => ({
    ...definition,
    schedules: definition.schedules.length > 0 ? definition.schedules : existing.schedules,
  }));
}

export async function putScheduledJob(jobs: RunningJobs, request: ApiRequest): Promise<Reply> {
  return await replace(jobs, request, (definition) => definition);
}

async function replace(
  jobs: RunningJobs,
  request: ApiRequest,
  merge: (definition: JobDefinition, existing: JobDefinition) => JobDefinition,
): Promise<Reply> {
  const id = idOf(request);
  const existing = jobs.state().jobs.get(id);
  if (existing === undefined) return jobNotFound(request);
  const body = bodyOf(request);
  if (!body.ok) return errorReply(body.error);
  const definition = parseJob(isObject(body.value) ? { id, ...body.value } : body.value);
  if (!definition.ok) return errorReply(definition.error);
  if (definition.value.id !== id) return validationError("/id", `must match the id in the URL (${id})`);
  const next = merge(definition.value, existing.definition);
  if (next.schedules.length > 0 && next.dependencies.length > 0)
    return validationError("/dependencies", "a job cannot have both schedules and dependencies");
  return await define(jobs, request, next, "replace");
}

async function define(
  jobs: RunningJobs,
  request: ApiRequest,
  definition: JobDefinition,
  mode: "create" | "replace",
): Promise<Reply> {
  const defined = await jobs.define(definition, mode);
  if (!defined.ok) return rejectionReply(defined.error, request);
  return json(jobView(jobs, defined.value, new Set()), mode === "create" ? 201 : 200);
}

export async function deleteJob(jobs: RunningJobs, request: ApiRequest): Promise<Reply> {
  const removed = await jobs.remove(idOf(request), { stopRuns: queryFlag(request, "stopCurrentJobRuns") });
  return removed.ok ? json(jobView(jobs, removed.value, new Set())) : rejectionReply(removed.error, request);
}

export function listSchedules(jobs: RunningJobs, request: ApiRequest): Reply {
  const job = jobs.state().jobs.get(idOf(request));
  if (job === undefined) return jobNotFound(request);
  return json(job.definition.schedules.map((schedule) => renderSchedule(schedule, jobs.next(job, schedule))));
}

export function getSchedule(jobs: RunningJobs, request: ApiRequest): Reply {
  const job = jobs.state().jobs.get(idOf(request));
  if (job === undefined) return jobNotFound(request);
  const schedule = job.definition.schedules.find(({ id }) => id === request.params.schedule);
  return schedule === undefined
    ? scheduleNotFound(request)
    : json(renderSchedule(schedule, jobs.next(job, schedule)));
}

export async function postSchedule(jobs: RunningJobs, request: ApiRequest): Promise<Reply> {
  const body = bodyOf(request);
  const schedule = body.ok ? parseSchedule(body.value) : body;
  if (!schedule.ok) return errorReply(schedule.error);
  const { id } = schedule.value;
  return await updateSchedules(jobs, request, schedule.value, 201, (schedules) =>
    schedules.some((other) => other.id === id)
      ? message(409, `A schedule with id ${id} already exists`)
      : [...schedules, schedule.value],
  );
}

export async function putSchedule(jobs: RunningJobs, request: ApiRequest): Promise<Reply> {
  const { schedule: id = "" } = request.params;
  const body = bodyOf(request);
  if (!body.ok) return errorReply(body.error);
  const schedule = parseSchedule(isObject(body.value) ? { id, ...body.value } : body.value);
  if (!schedule.ok) return errorReply(schedule.error);
  if (schedule.value.id !== id) return validationError("/id", `must match the id in the URL (${id})`);
  return await updateSchedules(jobs, request, schedule.value, 200, (schedules) =>
    schedules.some((other) => other.id === id)
      ? schedules.map((other) => (other.id === id ? schedule.value : other))
      : scheduleNotFound(request),
  );
}

export async function deleteSchedule(jobs: RunningJobs, request: ApiRequest): Promise<Reply> {
  const { schedule: id } = request.params;
  return await updateSchedules(jobs, request, undefined, 200, (schedules) =>
    schedules.some((other) => other.id === id)
      ? schedules.filter((other) => other.id !== id)
      : scheduleNotFound(request),
  );
}

async function updateSchedules(
  jobs: RunningJobs,
  request: ApiRequest,
  schedule: Schedule | undefined,
  status: number,
  change: (schedules: readonly Schedule[]) => readonly Schedule[] | Reply,
): Promise<Reply> {
  const existing = jobs.state().jobs.get(idOf(request))?.definition;
  if (existing === undefined) return jobNotFound(request);
  const schedules = change(existing.schedules);
  if ("status" in schedules) return schedules;
  if (schedules.length > 0 && existing.dependencies.length > 0)
    return validationError("/dependencies", "a job cannot have both schedules and dependencies");
  const defined = await jobs.define({ ...existing, schedules }, "replace");
  if (!defined.ok) return rejectionReply(defined.error, request);
  if (schedule === undefined) return { status };
  return json(renderSchedule(schedule, jobs.next(defined.value, schedule)), status);
}

export function listRuns(jobs: RunningJobs, request: ApiRequest): Reply {
  const id = idOf(request);
  if (!jobs.state().jobs.has(id)) return jobNotFound(request);
  return json(activeRuns(jobs.state(), id).map((each) => renderRun(each, hasTasks(request))));
}

export async function postRun(jobs: RunningJobs, request: ApiRequest): Promise<Reply> {
  const parameters = parametersOf(request);
  if (!parameters.ok) return errorReply(parameters.error);
  const started = await jobs.start(idOf(request), parameters.value);
  return started.ok ? runReply(jobs, request, started.value.id, 201) : rejectionReply(started.error, request);
}

/** Metronome ignores the body, so its clients send anything there, such as the job or its id. */
function parametersOf(request: ApiRequest): Result<RunParameters, Rejection> {
  const body = bodyOf(request);
  if (!body.ok) return request.body.includes("{".charCodeAt(0)) ? body : ok({});
  const { value } = body;
  const isIgnored = !isObject(value) || ("id" in value && !("args" in value || "env" in value));
  return isIgnored ? ok({}) : parseRunParameters(value);
}

export async function retryRun(jobs: RunningJobs, request: ApiRequest): Promise<Reply> {
  const run = jobs.state().runs.get(request.params.run ?? "")?.run;
  if (run === undefined)
    return runNotFound(request, unknownRunMessage(jobs.restore, request.params.run ?? ""));
  if (run.jobId !== idOf(request)) return runNotFound(request);
  const body = request.body.length === 0 ? ok({}) : bodyOf(request);
  const retry = body.ok ? parseRetry(body.value) : body;
  if (!retry.ok) return errorReply(retry.error);
  const { all = false, ...changes } = retry.value;
  const retried = await jobs.retry(run, { all, work: { ...run.work, ...changes } });
  return retried.ok ? runReply(jobs, request, run.id, 200) : rejectionReply(retried.error, request);
}

/** Also returns finished runs that are still in the history. */
export function getRun(jobs: RunningJobs, request: ApiRequest): Reply {
  return runReply(jobs, request, request.params.run ?? "", 200);
}

export async function stopRun(jobs: RunningJobs, request: ApiRequest): Promise<Reply> {
  const { run = "" } = request.params;
  const stopped = await jobs.stopRun(idOf(request), run);
  return stopped.ok ? runReply(jobs, request, run, 200) : rejectionReply(stopped.error, request);
}

function runReply(jobs: RunningJobs, request: ApiRequest, runId: string, status: number): Reply {
  const { runs, frameworkId } = jobs.state();
  const runState = runs.get(runId);
  if (runState?.run.jobId !== idOf(request))
    return runNotFound(request, runState ? undefined : unknownRunMessage(jobs.restore, runId));
  return json({ ...renderRun(runState, hasTasks(request)), frameworkId }, status);
}

function hasTasks(request: ApiRequest): boolean {
  return parseEmbed(request)?.has("taskCounts") !== true;
}

/** Lists the runs that have not launched a task yet. */
export function getQueue(jobs: RunningJobs): Reply {
  const { runs, waiting } = jobs.state();
  const unstarted = [...waiting].flatMap((id) => runs.get(id) ?? []).filter(({ tasks }) => tasks.size === 0);
  const byJob = Map.groupBy(unstarted, ({ run }) => run.jobId);
  return json([...byJob].map(([jobId, own]) => ({ jobId, runs: own.map(({ run }) => ({ runId: run.id })) })));
}

function idOf({ params }: ApiRequest): string {
  return params.id ?? "";
}

function jobView(jobs: RunningJobs, job: Job, embed: ReadonlySet<string>): object {
  return renderJob(jobs.state(), job, embed, (schedule) => jobs.next(job, schedule));
}

/** Returns null if any `embed` value is unknown. */
function parseEmbed({ query }: ApiRequest): ReadonlySet<string> | null {
  const names = query.getAll("embed").flatMap((value) => value.split(","));
  return names.every((name) => EMBEDS.includes(name)) ? new Set(names) : null;
}

function unknownEmbed(): Reply {
  return message(400, `Unknown embed options. Valid options are: ${EMBEDS.join(", ")}`);
}

function jobNotFound(request: ApiRequest): Reply<never> {
  return errorJson({ id: idOf(request), message: "Job not found" }, 404);
}

function scheduleNotFound({ params }: ApiRequest): Reply {
  return json({ id: params.schedule, message: "Schedule not found" }, 404);
}

function runNotFound(request: ApiRequest, text = "Job Run not found"): Reply<never> {
  return errorJson({ jobSpec: idOf(request), id: request.params.run, message: text }, 404);
}

function validationError(path: string, error: string): Reply<never> {
  return errorReply(validationRejection([{ path, errors: [error] }]));
}

export function rejectionReply(rejection: JobRejection, request: ApiRequest): Reply<never> {
  switch (rejection.kind) {
    case "job-not-found":
      return jobNotFound(request);
    case "run-not-found":
      return runNotFound(request);
    case "cannot-retry":
    case "conflict":
      return message(409, rejection.reason);
    case "already-exists":
      return message(409, "Job with this id already exists");
    case "has-active-runs":
      return message(409, "There are active job runs. Override with stopCurrentJobRuns=true");
    case "has-dependents":
      return message(409, `Other jobs depend on this job: ${rejection.dependents.join(", ")}`);
    case "unknown-dependencies":
      return validationError("/dependencies", `job not found: ${rejection.ids.join(", ")}`);
    case "invalid":
      return validationError(rejection.path, rejection.error);
    case "cycle":
      return validationError("/dependencies", "would create a dependency cycle");
  }
}
