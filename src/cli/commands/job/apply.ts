// `tepui job apply`: creates or updates jobs from Tepui, Metronome or Chronos files. All jobs are validated before any
// is sent.

import type { Command } from "commander";
import { admitJob } from "../../../frameworks/jobs/api/namespaces.ts";
import { renderDefinition, renderSchedule } from "../../../frameworks/jobs/api/render.ts";
import { parseChronosJob } from "../../../frameworks/jobs/definitions/chronos.ts";
import { describeRun } from "../../../frameworks/jobs/definitions/demand.ts";
import { confinedRunSpec } from "../../../frameworks/jobs/definitions/namespaces.ts";
import { parseJob } from "../../../frameworks/jobs/definitions/parse.ts";
import type { JobDefinition, Schedule } from "../../../frameworks/jobs/definitions/types.ts";
import { checkJobPolicy } from "../../../frameworks/jobs/place-task.ts";
import type { Namespaces } from "../../../frameworks/shared/definitions/namespaces.ts";
import { commonGrants } from "../../../frameworks/shared/tasks/policy.ts";
import { jobName } from "../../../kernel/built-in/task-ids.ts";
import { fetchJobs, type JobView, sortByDependencies } from "../../client/jobs.ts";
import { type NamespacesInfo, parseNamespaces } from "../../client/namespace-info.ts";
import { createServicesClient, formatValidationError, type ServicesClient } from "../../client/services.ts";
import { jsonSetting, type ServiceFlags, serviceSettings } from "../../flags/client-settings.ts";
import { withSettings } from "../../flags/settings.ts";
import { MultiError } from "../../output/multi-error.ts";
import { print, printJson, printNotice } from "../../output/terminal.ts";
import { warnOfNeverFitting } from "../explain/never-fits.ts";
import { type Fields, readDefinitions } from "../service/definition-files.ts";
import { requireNewFields } from "../service/new-fields.ts";
import { diffFields, type Preview, previewLines, type SpecChange } from "../service/preview.ts";
import { qualifyJobDefinition } from "../service/relative-names.ts";
import { nextRunLines } from "./next-runs.ts";

interface ApplyFlags extends ServiceFlags {
  readonly dryRun?: boolean;
}

interface DesiredJob {
  readonly definition: JobDefinition;
  /** The request body. Chronos jobs are sent to the Chronos endpoints. */
  readonly body: Fields;
  readonly chronos: "iso8601" | "dependency" | undefined;
}

export function addApply(parent: Command): void {
  const command = parent
    .command("apply")
    .description("create or update jobs from JSON or YAML files, including Metronome and Chronos files")
    .argument("<file...>", "job file, or - for standard input");
  withSettings(command, [
    { flags: "--dry-run", description: "print the changes without applying them" },
    ...serviceSettings,
    jsonSetting,
  ]).action(async (files: readonly string[], flags: ApplyFlags) => {
    const items = (await Promise.all(files.map(readDefinitions))).flat();
    await applyJobs(
      items.map(({ body, place: location }) => toDesiredJob(qualifyJobDefinition(body, flags), location)),
      flags,
    );
  });
}

/** @throws Error that lists all validation errors */
function toDesiredJob(body: Fields, location: string): DesiredJob {
  if (body.id === undefined && body.name !== undefined) {
    const isDependent = Array.isArray(body.parents) && body.parents.length > 0;
    const read = parseChronosJob(body);
    if (!read.ok) throw new Error(`${location}: ${read.error}`);
    return { definition: read.value, body, chronos: isDependent ? "dependency" : "iso8601" };
  }
  const read = parseJob(body);
  if (!read.ok) throw new Error(`${location}: ${formatValidationError(read.error.body)}`);
  return { definition: read.value, body, chronos: undefined };
}

async function applyJobs(desired: readonly DesiredJob[], flags: ApplyFlags): Promise<void> {
  const client = await createServicesClient(flags);
  const existing = await fetchJobs(client);
  const before = new Map(existing.map((job) => [job.id, definitionFields(job)]));
  const namespaces = parseNamespaces(await client.get<NamespacesInfo>("/v2/info"));
  const jobs = admitAll(desired, namespaces).map((job) =>
    preserveIntervalStart(job, before.get(job.definition.id)),
  );
  const changes = jobs.flatMap(({ definition }) => diffJob(definition, before.get(definition.id)) ?? []);
  const preview: Preview = { changes, ignored: [] };
  const changed = new Set(changes.map(({ id }) => id));
  const warnings = await warnOfNeverFitting(
    flags.master,
    jobs.map(({ definition: { id, run } }) => [jobName(id), describeRun(id, run)]),
    flags.dryRun,
  );
  if (flags.dryRun !== true) {
    for (const id of sortByDependencies(jobs.map(({ definition }) => definition))) {
      const job = jobs.findLast(({ definition }) => definition.id === id);
      if (job !== undefined && changed.has(id)) await send(client, job, before.has(id));
    }
  }
  for (const notice of activeRunNotices(existing, changes)) printNotice(notice);
  if (flags.json === true) return printJson({ ...preview, ...warnings });
  const lines =
    flags.dryRun === true
      ? previewLines({ ...preview, changes: changes.map((each) => ({ ...each, id: jobName(each.id) })) })
      : resultLines(changes);
  const nextRuns = jobs
    .filter(({ definition }) => changed.has(definition.id))
    .flatMap(({ definition: { id, schedules } }) =>
      nextRunLines(schedules, Date.now()).map((line) => `${jobName(id)}: ${line}`),
    );
  print([...lines, ...nextRuns]);
}

/** A run keeps the definition with which it was started, even while it waits. */
export function activeRunNotices(
  jobs: readonly { readonly id: string; readonly activeRuns?: readonly unknown[] }[],
  changes: readonly SpecChange[],
): readonly string[] {
  const active = new Set(jobs.flatMap(({ id, activeRuns = [] }) => (activeRuns.length > 0 ? id : [])));
  return changes
    .filter(({ id, fields }) => active.has(id) && fields.some(({ field }) => field.startsWith("run.")))
    .map(({ id }) => jobName(id))
    .map(
      (name) =>
        `${name}: waiting and running runs keep the old definition; to replace them, run tepui job stop ${name}, then tepui job start ${name}`,
    );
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
  const violations = jobs.map(({ definition: { id, run } }) =>
    checkJobPolicy(id, confinedRunSpec(id, run, namespaces), namespaces),
  );
  throw new MultiError([...problems, ...commonGrants(violations)]);
}

/**
 * An interval without a start time starts when its job is first defined. Applying the job again preserves that start.
 */
export function preserveIntervalStart(job: DesiredJob, before: Fields | undefined): DesiredJob {
  const existingSchedules = (before?.schedules ?? []) as readonly Schedule[];
  const schedules = job.definition.schedules.map((schedule) => {
    const existingInterval = existingSchedules.find(({ id }) => id === schedule.id)?.interval;
    const isSame = existingInterval?.replace(/\/.*\//, "//") === schedule.interval;
    return existingInterval !== undefined && isSame ? { ...schedule, interval: existingInterval } : schedule;
  });
  const body =
    job.chronos === undefined
      ? { ...job.body, schedules: schedules.map((each) => renderSchedule(each)) }
      : job.body;
  return { ...job, definition: { ...job.definition, schedules }, body };
}

export async function defineJob(client: ServicesClient, body: Fields, exists: boolean): Promise<JobView> {
  const id = String(body.id);
  await requireNewFields(client, [body]);
  if (exists) return await client.send("PUT", `/v0/scheduled-jobs/${encodeURIComponent(id)}`, body);
  return await client.send("POST", "/v0/scheduled-jobs", body);
}

async function send(client: ServicesClient, { body, chronos }: DesiredJob, exists: boolean): Promise<void> {
  if (chronos === undefined) await defineJob(client, body, exists);
  else await client.send("POST", `/v1/scheduler/${chronos}`, body);
}

/** Undefined if nothing changes. For a new job, the change lists the fields of its `run`. */
export function diffJob(definition: JobDefinition, before: Fields | undefined): SpecChange | undefined {
  const after = definitionFields(renderDefinition(definition));
  const { id } = definition;
  if (before === undefined) {
    const run = { instances: 1, ...(after.run as Fields) };
    return { id, kind: "new", fields: [...diffFields("", {}, run)], summary: summarizeJob(definition) };
  }
  const fields = [...diffFields("", before, after)];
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

function resultLines(changes: readonly SpecChange[]): readonly string[] {
  if (changes.length === 0) return ["no changes"];
  return changes.map(({ id, kind }) => `${jobName(id)} ${kind === "new" ? "created" : "updated"}`);
}
