// Compares definitions of jobs with the deployed ones, and sends them.

import { admitJob } from "../../frameworks/jobs/api/namespaces.ts";
import { renderDefinition, renderSchedule } from "../../frameworks/jobs/api/render.ts";
import { checkDayMatch, checkVolumesKept } from "../../frameworks/jobs/api/strict.ts";
import { parseChronosJob } from "../../frameworks/jobs/definitions/chronos.ts";
import { sortByDependencies } from "../../frameworks/jobs/definitions/dependencies.ts";
import { confinedRunSpec } from "../../frameworks/jobs/definitions/namespaces.ts";
import { parseJob } from "../../frameworks/jobs/definitions/parse.ts";
import type { JobDefinition, Schedule } from "../../frameworks/jobs/definitions/types.ts";
import { checkJobPolicy } from "../../frameworks/jobs/place-task.ts";
import { withDayMatch } from "../../frameworks/jobs/schedule/cron.ts";
import { withStartOf } from "../../frameworks/jobs/schedule/interval.ts";
import { summarizeConfig } from "../../frameworks/shared/config-summary.ts";
import { diffFields } from "../../frameworks/shared/definitions/diff-fields.ts";
import type { Namespaces } from "../../frameworks/shared/definitions/namespaces.ts";
import { commonGrants } from "../../frameworks/shared/tasks/policy.ts";
import { jobName } from "../../kernel/built-in/task-ids.ts";
import { MultiError } from "../format/multi-error.ts";
import { formatValidationError, type Removals, type ServicesClient, strictQuery } from "./client.ts";
import type { Fields } from "./definition-files.ts";
import { type NamespacesInfo, parseNamespaces } from "./namespace-info.ts";
import type { SpecChange } from "./preview.ts";

export interface DesiredJob {
  readonly definition: JobDefinition;
  /** The request body. Chronos jobs are sent to the Chronos endpoints. */
  readonly body: Fields;
  readonly chronos: "iso8601" | "dependency" | undefined;
}

/** @throws Error that lists all validation errors */
export function toDesiredJob(body: Fields, location: string): DesiredJob {
  if (body.id === undefined && body.name !== undefined) {
    const isDependent = Array.isArray(body.parents) && body.parents.length > 0;
    const read = parseChronosJob(body);
    if (!read.ok) throw new Error(`${location}: ${read.error}`);
    return { definition: read.value, body, chronos: isDependent ? "dependency" : "iso8601" };
  }
  const read = parseJob(body);
  if (!read.ok) throw new Error(`${location}: ${formatValidationError(read.error.body)}`);
  const ambiguous = checkDayMatch(body);
  if (ambiguous !== undefined) throw new Error(`${location}: ${formatValidationError(ambiguous.body)}`);
  return { definition: read.value, body, chronos: undefined };
}

/**
 * @param existing the response of `GET /v1/jobs`
 * @throws MultiError with all jobs that violate a rule of their namespace, or would lose a volume
 */
export async function planJobs(
  client: ServicesClient,
  desired: readonly DesiredJob[],
  existing: readonly { readonly id: string }[],
  { dropVolumes }: Removals,
) {
  const before = new Map(existing.map((job) => [job.id, definitionFields(job)]));
  const namespaces = parseNamespaces(await client.get<NamespacesInfo>("/v2/info"));
  const jobs = admitAll(desired, namespaces).map((job) =>
    preserveIntervalStart(job, before.get(job.definition.id)),
  );
  const drops =
    dropVolumes === true ? [] : jobs.flatMap((job) => dropErrors(job, before.get(job.definition.id)));
  if (drops.length > 0) throw new MultiError(drops);
  const changes = jobs.flatMap(({ definition }) => diffJob(definition, before.get(definition.id)) ?? []);
  const changed = new Set(changes.map(({ id }) => id));
  const toSend = sortByDependencies(jobs.map(({ definition }) => definition)).flatMap(({ id }) => {
    const job = jobs.findLast(({ definition }) => definition.id === id);
    return job !== undefined && changed.has(id) ? { ...job, exists: before.has(id) } : [];
  });
  return { jobs, changes, toSend };
}

/** The scheduler merges a Chronos job with the stored one, so only it can tell what such a job loses. */
function dropErrors({ definition, chronos }: DesiredJob, before: Fields | undefined): readonly string[] {
  const old = chronos === undefined && before !== undefined ? parseJob(before) : undefined;
  const rejection = old?.ok === true ? checkVolumesKept(old.value, definition) : undefined;
  return rejection === undefined ? [] : [formatValidationError(rejection.body, () => "/")];
}

export function sendJob<Response>(
  client: ServicesClient,
  { body, chronos, exists }: Omit<DesiredJob, "definition"> & { readonly exists: boolean },
  removals: Removals,
): Promise<Response> {
  const query = strictQuery(removals);
  if (chronos !== undefined) return client.send("POST", `/v1/scheduler/${chronos}?${query}`, body);
  if (!exists) return client.send("POST", `/v0/scheduled-jobs?${query}`, body);
  return client.send("PUT", `/v0/scheduled-jobs/${encodeURIComponent(String(body.id))}?${query}`, body);
}

/** @throws MultiError with all jobs that violate a rule of their namespace */
export function admitAll(jobs: readonly DesiredJob[], namespaces: Namespaces): readonly DesiredJob[] {
  const problems: string[] = [];
  const admitted = jobs.flatMap((job) => {
    const definition = admitJob(job.definition, namespaces);
    if (definition.ok) return { ...job, definition: definition.value };
    problems.push(`${jobName(job.definition.id)}: ${formatValidationError(definition.error.body)}`);
    return [];
  });
  if (problems.length === 0) return admitted;
  const violations = jobs.map(({ definition: { id, run, labels } }) =>
    checkJobPolicy(id, confinedRunSpec(id, run, namespaces), namespaces, labels),
  );
  throw new MultiError([...problems, ...commonGrants(violations)]);
}

export function preserveIntervalStart(job: DesiredJob, before: Fields | undefined): DesiredJob {
  const existingSchedules = (before?.schedules ?? []) as readonly Schedule[];
  const schedules = job.definition.schedules.map((schedule) => withStartOf(existingSchedules, schedule));
  const body =
    job.chronos === undefined
      ? { ...job.body, schedules: schedules.map((each) => withDayMatch(renderSchedule(each))) }
      : job.body;
  return { ...job, definition: { ...job.definition, schedules }, body };
}

/** Undefined if nothing changes. For a new job, the change lists the fields of its `run`. */
export function diffJob(definition: JobDefinition, before: Fields | undefined): SpecChange | undefined {
  const after = definitionFields(renderDefinition(definition));
  const { id } = definition;
  if (before === undefined) {
    const run = { instances: 1, ...(after.run as Fields) };
    return {
      id,
      kind: "new",
      fields: diffFields({}, run, summarizeConfig),
      summary: summarizeJob(definition),
    };
  }
  const fields = diffFields(before, after, summarizeConfig);
  return fields.length === 0 ? undefined : { id, kind: "changed", fields };
}

/** For example `3 tasks of ./report.sh, on schedule 0 3 * * * (UTC)`. */
export function summarizeJob({ dependencies, run, schedules }: JobDefinition): string {
  const { args = [], cmd, docker, instances, ucr } = run;
  const argsText = args.length === 0 ? undefined : args.join(" ");
  const command =
    cmd ?? [docker?.image ?? ucr?.image.id, argsText].filter((each) => each !== undefined).join(" ");
  const times = schedules.map(
    ({ cron, cronText = cron, interval, timezone }) => interval ?? `${cronText} (${timezone})`,
  );
  const parents = dependencies.map(({ id }) => jobName(id));
  const triggers = [
    ...(times.length === 0 ? [] : [`on schedule ${times.join(", ")}`]),
    ...(parents.length === 0 ? [] : [`after ${parents.join(", ")}`]),
  ];
  const tasks = instances === 1 ? "1 task" : `${instances} tasks`;
  return `${tasks} of ${command}, ${triggers.length === 0 ? "on demand" : triggers.join(", ")}`;
}

/** Strips the status fields from a job, leaving its definition. */
function definitionFields(job: object): Fields {
  const { activeRuns: _, history: __, ...definition } = JSON.parse(JSON.stringify(job)) as Fields;
  const schedules = (definition.schedules as readonly Fields[]).map(
    ({ nextRunAt: _, ...schedule }) => schedule,
  );
  return { ...definition, schedules };
}
