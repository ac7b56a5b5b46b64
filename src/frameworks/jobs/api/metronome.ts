// Handlers for Metronome's REST API.
import { json, message, type Reply, refused } from "../../services/api/reply.ts";
import { type ApiRequest, bodyOf, flag } from "../../services/api/request.ts";
import { isObject } from "../../services/definitions/reader.ts";
import type { Job } from "../core/model.ts";
import type { JobRefusal, RunningJobs } from "../core/ports.ts";
import { activeRuns } from "../core/runs.ts";
import { notValid, readJob, readSchedule } from "../definitions/read.ts";
import type { JobDefinition, Schedule } from "../definitions/types.ts";
import { showJob, showRun, showSchedule } from "./show.ts";

const EMBEDS = ["activeRuns", "schedules", "history", "historySummary"];

export function listJobs(jobs: RunningJobs, request: ApiRequest): Reply {
  const embed = embedOf(request);
  if (embed === null) return unknownEmbed();
  return json([...jobs.state().jobs.values()].map((job) => shown(jobs, job, embed)));
}

export function showOneJob(jobs: RunningJobs, request: ApiRequest): Reply {
  const embed = embedOf(request);
  if (embed === null) return unknownEmbed();
  const job = jobs.state().jobs.get(idOf(request));
  return job === undefined ? noJob(request) : json(shown(jobs, job, embed));
}

export async function postJob(jobs: RunningJobs, request: ApiRequest): Promise<Reply> {
  const body = bodyOf(request);
  const definition = body.ok ? readJob(body.value) : body;
  if (!definition.ok) return refused(definition.error);
  return await define(jobs, request, definition.value, "create");
}

/** Keeps the existing schedules if the body has none, because Metronome's clients send an empty list. */
export async function putJob(jobs: RunningJobs, request: ApiRequest): Promise<Reply> {
  return await replace(jobs, request, (definition, before) => ({
    ...definition,
    schedules: definition.schedules.length > 0 ? definition.schedules : before.schedules,
  }));
}

export async function putScheduledJob(jobs: RunningJobs, request: ApiRequest): Promise<Reply> {
  return await replace(jobs, request, (definition) => definition);
}

async function replace(
  jobs: RunningJobs,
  request: ApiRequest,
  merged: (definition: JobDefinition, before: JobDefinition) => JobDefinition,
): Promise<Reply> {
  const id = idOf(request);
  const before = jobs.state().jobs.get(id);
  if (before === undefined) return noJob(request);
  const body = bodyOf(request);
  if (!body.ok) return refused(body.error);
  const definition = readJob(isObject(body.value) ? { id, ...body.value } : body.value);
  if (!definition.ok) return refused(definition.error);
  if (definition.value.id !== id) return invalid("/id", `must match the id in the URL (${id})`);
  const next = merged(definition.value, before.definition);
  if (next.schedules.length > 0 && next.dependencies.length > 0)
    return invalid("/dependencies", "a job cannot have both schedules and dependencies");
  return await define(jobs, request, next, "replace");
}

async function define(
  jobs: RunningJobs,
  request: ApiRequest,
  definition: JobDefinition,
  mode: "create" | "replace",
): Promise<Reply> {
  const defined = await jobs.define(definition, mode);
  if (!defined.ok) return refusedBy(defined.error, request);
  return json(shown(jobs, defined.value, new Set()), mode === "create" ? 201 : 200);
}

export async function deleteJob(jobs: RunningJobs, request: ApiRequest): Promise<Reply> {
  const removed = await jobs.remove(idOf(request), { stopRuns: flag(request, "stopCurrentJobRuns") });
  return removed.ok ? json(shown(jobs, removed.value, new Set())) : refusedBy(removed.error, request);
}

export function listSchedules(jobs: RunningJobs, request: ApiRequest): Reply {
  const job = jobs.state().jobs.get(idOf(request));
  if (job === undefined) return noJob(request);
  return json(job.definition.schedules.map((schedule) => showSchedule(schedule, jobs.next(job, schedule))));
}

export function showOneSchedule(jobs: RunningJobs, request: ApiRequest): Reply {
  const job = jobs.state().jobs.get(idOf(request));
  if (job === undefined) return noJob(request);
  const schedule = job.definition.schedules.find(({ id }) => id === request.named.schedule);
  return schedule === undefined
    ? noSchedule(request)
    : json(showSchedule(schedule, jobs.next(job, schedule)));
}

export async function postSchedule(jobs: RunningJobs, request: ApiRequest): Promise<Reply> {
  const body = bodyOf(request);
  const schedule = body.ok ? readSchedule(body.value) : body;
  if (!schedule.ok) return refused(schedule.error);
  const { id } = schedule.value;
  return await reschedule(jobs, request, schedule.value, 201, (schedules) =>
    schedules.some((other) => other.id === id)
      ? message(409, `A schedule with id ${id} already exists`)
      : [...schedules, schedule.value],
  );
}

export async function putSchedule(jobs: RunningJobs, request: ApiRequest): Promise<Reply> {
  const { schedule: id = "" } = request.named;
  const body = bodyOf(request);
  if (!body.ok) return refused(body.error);
  const schedule = readSchedule(isObject(body.value) ? { id, ...body.value } : body.value);
  if (!schedule.ok) return refused(schedule.error);
  if (schedule.value.id !== id) return invalid("/id", `must match the id in the URL (${id})`);
  return await reschedule(jobs, request, schedule.value, 200, (schedules) =>
    schedules.some((other) => other.id === id)
      ? schedules.map((other) => (other.id === id ? schedule.value : other))
      : noSchedule(request),
  );
}

export async function deleteSchedule(jobs: RunningJobs, request: ApiRequest): Promise<Reply> {
  const { schedule: id } = request.named;
  return await reschedule(jobs, request, undefined, 200, (schedules) =>
    schedules.some((other) => other.id === id)
      ? schedules.filter((other) => other.id !== id)
      : noSchedule(request),
  );
}

async function reschedule(
  jobs: RunningJobs,
  request: ApiRequest,
  schedule: Schedule | undefined,
  status: number,
  change: (schedules: readonly Schedule[]) => readonly Schedule[] | Reply,
): Promise<Reply> {
  const before = jobs.state().jobs.get(idOf(request))?.definition;
  if (before === undefined) return noJob(request);
  const schedules = change(before.schedules);
  if ("status" in schedules) return schedules;
  if (schedules.length > 0 && before.dependencies.length > 0)
    return invalid("/dependencies", "a job cannot have both schedules and dependencies");
  const defined = await jobs.define({ ...before, schedules }, "replace");
  if (!defined.ok) return refusedBy(defined.error, request);
  if (schedule === undefined) return { status };
  return json(showSchedule(schedule, jobs.next(defined.value, schedule)), status);
}

export function listRuns(jobs: RunningJobs, request: ApiRequest): Reply {
  const id = idOf(request);
  if (!jobs.state().jobs.has(id)) return noJob(request);
  return json(activeRuns(jobs.state(), id).map(showRun));
}

export async function postRun(jobs: RunningJobs, request: ApiRequest): Promise<Reply> {
  const started = await jobs.start(idOf(request));
  return started.ok ? runReply(jobs, request, started.value.id, 201) : refusedBy(started.error, request);
}

/** Also returns finished runs that are still in the history. */
export function showOneRun(jobs: RunningJobs, request: ApiRequest): Reply {
  return runReply(jobs, request, request.named.run ?? "", 200);
}

export async function stopRun(jobs: RunningJobs, request: ApiRequest): Promise<Reply> {
  const { run = "" } = request.named;
  const stopped = await jobs.stopRun(idOf(request), run);
  return stopped.ok ? runReply(jobs, request, run, 200) : refusedBy(stopped.error, request);
}

function runReply(jobs: RunningJobs, request: ApiRequest, runId: string, status: number): Reply {
  const hand = jobs.state().runs.get(runId);
  return hand?.run.jobId === idOf(request) ? json(showRun(hand), status) : noRun(request);
}

/** Lists the runs that have not launched a task yet. */
export function showQueue(jobs: RunningJobs): Reply {
  const { runs, waiting } = jobs.state();
  const queued = new Map<string, { readonly runId: string }[]>();
  for (const id of waiting) {
    const hand = runs.get(id);
    if (hand === undefined || hand.tasks.size > 0) continue;
    queued.set(hand.run.jobId, [...(queued.get(hand.run.jobId) ?? []), { runId: id }]);
  }
  return json([...queued].map(([jobId, ids]) => ({ jobId, runs: ids })));
}

function idOf({ named }: ApiRequest): string {
  return named.id ?? "";
}

function shown(jobs: RunningJobs, job: Job, embed: ReadonlySet<string>): object {
  return showJob(jobs.state(), job, embed, (schedule) => jobs.next(job, schedule));
}

/** Returns null if any `embed` value is unknown. */
function embedOf({ query }: ApiRequest): ReadonlySet<string> | null {
  const names = query.getAll("embed").flatMap((value) => value.split(","));
  return names.every((name) => EMBEDS.includes(name)) ? new Set(names) : null;
}

function unknownEmbed(): Reply {
  return message(400, `Unknown embed options. Valid options are: ${EMBEDS.join(", ")}`);
}

function noJob(request: ApiRequest): Reply {
  return json({ id: idOf(request), message: "Job not found" }, 404);
}

function noSchedule({ named }: ApiRequest): Reply {
  return json({ id: named.schedule, message: "Schedule not found" }, 404);
}

function noRun(request: ApiRequest): Reply {
  return json({ jobSpec: idOf(request), id: request.named.run, message: "Job Run not found" }, 404);
}

function invalid(path: string, error: string): Reply {
  return refused(notValid([{ path, errors: [error] }]));
}

function refusedBy(refusal: JobRefusal, request: ApiRequest): Reply {
  switch (refusal.kind) {
    case "no-job":
      return noJob(request);
    case "no-run":
      return noRun(request);
    case "exists":
      return message(409, "Job with this id already exists");
    case "runs":
      return message(409, "There are active job runs. Override with stopCurrentJobRuns=true");
    case "has-dependents":
      return message(409, `Other jobs depend on this job: ${refusal.dependents.join(", ")}`);
    case "unknown-dependencies":
      return invalid("/dependencies", `job not found: ${refusal.ids.join(", ")}`);
    case "cycle":
      return invalid("/dependencies", "would create a dependency cycle");
  }
}
