// `tepui job apply`: creates or updates jobs from Tepui, Metronome or Chronos files. All jobs are validated before any
// is sent.
import type { Command } from "commander";
import { showDefinition, showSchedule } from "../frameworks/jobs/api/show.ts";
import { readChronosJob } from "../frameworks/jobs/definitions/chronos.ts";
import { readJob } from "../frameworks/jobs/definitions/read.ts";
import type { JobDefinition, Schedule } from "../frameworks/jobs/definitions/types.ts";
import { allJobs, type JobShown, parentsFirst } from "./client/jobs.ts";
import { refusalText, type ServicesClient, servicesClient } from "./client/services.ts";
import { jsonSetting, type ServiceFlags, serviceSettings } from "./client/settings.ts";
import { nextRunLines } from "./job-next-runs.ts";
import { type Fields, readItems } from "./service-files.ts";
import { fieldsBetween, type Preview, previewLines, type SpecChange } from "./service-preview.ts";
import { withSettings } from "./settings.ts";
import { print, printJson } from "./terminal.ts";

interface ApplyFlags extends ServiceFlags {
  readonly dryRun?: boolean;
}

interface WantedJob {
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
    const items = (await Promise.all(files.map(readItems))).flat();
    await applyJobs(
      items.map(({ body, place }) => wantedJob(body, place)),
      flags,
    );
  });
}

/** @throws Error that lists all validation errors */
function wantedJob(body: Fields, place: string): WantedJob {
  if (body.id === undefined && body.name !== undefined) {
    const isDependent = Array.isArray(body.parents) && body.parents.length > 0;
    const read = readChronosJob(body);
    if (!read.ok) throw new Error(`${place}: ${read.error}`);
    return { definition: read.value, body, chronos: isDependent ? "dependency" : "iso8601" };
  }
  const read = readJob(body);
  if (!read.ok) throw new Error(`${place}: ${refusalText(read.error.body)}`);
  return { definition: read.value, body, chronos: undefined };
}

async function applyJobs(wanted: readonly WantedJob[], flags: ApplyFlags): Promise<void> {
  const client = await servicesClient(flags);
  const before = new Map((await allJobs(client)).map((job) => [job.id, plain(job)]));
  const jobs = wanted.map((job) => goingOn(job, before.get(job.definition.id)));
  const changes = jobs.flatMap(({ definition }) => changeOf(definition, before.get(definition.id)) ?? []);
  const preview: Preview = { changes, ignored: [] };
  const changed = new Set(changes.map(({ id }) => id));
  if (flags.dryRun !== true) {
    for (const id of parentsFirst(jobs.map(({ definition }) => definition))) {
      const job = jobs.findLast(({ definition }) => definition.id === id);
      if (job !== undefined && changed.has(id)) await send(client, job, before.has(id));
    }
  }
  if (flags.json === true) return printJson(preview);
  const lines = flags.dryRun === true ? previewLines(preview) : doneLines(changes);
  const nextRuns = jobs
    .filter(({ definition }) => changed.has(definition.id))
    .flatMap(({ definition: { id, schedules } }) =>
      nextRunLines(schedules, Date.now()).map((line) => `${id}: ${line}`),
    );
  print([...lines, ...nextRuns]);
}

/**
 * An interval without a start time starts when its job is first defined. Applying the job again preserves that start.
 */
export function goingOn(job: WantedJob, before: Fields | undefined): WantedJob {
  const known = (before?.schedules ?? []) as readonly Schedule[];
  const schedules = job.definition.schedules.map((schedule) => {
    const begun = known.find(({ id }) => id === schedule.id)?.interval;
    const isSame = begun?.replace(/\/.*\//, "//") === schedule.interval;
    return begun !== undefined && isSame ? { ...schedule, interval: begun } : schedule;
  });
  const body =
    job.chronos === undefined
      ? { ...job.body, schedules: schedules.map((each) => showSchedule(each)) }
      : job.body;
  return { ...job, definition: { ...job.definition, schedules }, body };
}

export async function defineJob(client: ServicesClient, body: Fields, isThere: boolean): Promise<JobShown> {
  const id = String(body.id);
  if (isThere) return await client.send("PUT", `/v0/scheduled-jobs/${encodeURIComponent(id)}`, body);
  return await client.send("POST", "/v0/scheduled-jobs", body);
}

async function send(client: ServicesClient, { body, chronos }: WantedJob, isThere: boolean): Promise<void> {
  if (chronos === undefined) await defineJob(client, body, isThere);
  else await client.send("POST", `/v1/scheduler/${chronos}`, body);
}

/** Undefined if nothing changes. For a new job, the change lists the fields of its `run`. */
export function changeOf(definition: JobDefinition, before: Fields | undefined): SpecChange | undefined {
  const after = plain(showDefinition(definition));
  const { id } = definition;
  if (before === undefined) {
    const run = { instances: 1, ...(after.run as Fields) };
    return { id, kind: "new", fields: [...fieldsBetween("", {}, run)], summary: summaryOf(definition) };
  }
  const fields = [...fieldsBetween("", before, after)];
  return fields.length === 0 ? undefined : { id, kind: "changed", fields };
}

/** For example `3 tasks of ./report.sh, on schedule 0 3 * * * (UTC)`. */
export function summaryOf({ dependencies, run, schedules }: JobDefinition): string {
  const { args = [], cmd, docker, instances, ucr } = run;
  const words = args.length === 0 ? undefined : args.join(" ");
  const what = cmd ?? [docker?.image ?? ucr?.image.id, words].filter((each) => each !== undefined).join(" ");
  const times = schedules.map(
    ({ cron, cronText = cron, interval, timezone }) => interval ?? `${cronText} (${timezone})`,
  );
  const parents = dependencies.map(({ id }) => id);
  const when = [
    ...(times.length === 0 ? [] : [`on schedule ${times.join(", ")}`]),
    ...(parents.length === 0 ? [] : [`after ${parents.join(", ")}`]),
  ];
  const tasks = instances === 1 ? "1 task" : `${instances} tasks`;
  return `${tasks} of ${what}, ${when.length === 0 ? "on demand" : when.join(", ")}`;
}

/** Strips the status fields from a job, leaving its definition. */
function plain(job: object): Fields {
  const { activeRuns: _, history: __, ...definition } = JSON.parse(JSON.stringify(job)) as Fields;
  const schedules = (definition.schedules as readonly Fields[]).map(
    ({ nextRunAt: _, ...schedule }) => schedule,
  );
  return { ...definition, schedules };
}

function doneLines(changes: readonly SpecChange[]): readonly string[] {
  if (changes.length === 0) return ["no changes"];
  return changes.map(({ id, kind }) => `${id} ${kind === "new" ? "created" : "updated"}`);
}
