// `tepui job apply`: creates or updates jobs from Tepui, Metronome or Chronos files. All jobs are validated before any
// is sent.

import type { Command } from "commander";
import { describeRun } from "../../../frameworks/jobs/definitions/demand.ts";
import type { Removals } from "../../../host/definitions/client.ts";
import { readDefinitions } from "../../../host/definitions/definition-files.ts";
import { type DesiredJob, planJobs, sendJob, toDesiredJob } from "../../../host/definitions/job-plan.ts";
import { type Preview, previewLines, type SpecChange } from "../../../host/definitions/preview.ts";
import { qualifyJobDefinition } from "../../../host/definitions/relative-names.ts";
import { jobName } from "../../../kernel/built-in/task-ids.ts";
import { fetchJobs } from "../../client/jobs.ts";
import { createServicesClient, type ServicesClient } from "../../client/services.ts";
import { jsonSetting, type ServiceFlags, serviceSettings } from "../../flags/client-settings.ts";
import { dropVolumesSetting, type FileFlags, withFiles } from "../../flags/definition-files.ts";
import { warnOfUnknownLabels } from "../../flags/label-flags.ts";
import { withSettings } from "../../flags/settings.ts";
import { type CommandResult, printNotice, printResult } from "../../output/terminal.ts";
import { warnOfNeverFitting } from "../explain/never-fits.ts";
import { nextRunLines } from "./next-runs.ts";
import { reportDefiners, reportEarlierSuccesses } from "./notices.ts";

interface ApplyFlags extends ServiceFlags, Removals {
  readonly dryRun?: boolean;
}

export function addApply(parent: Command): void {
  const command = parent
    .command("apply")
    .description("create or update jobs from JSON or YAML files, including Metronome and Chronos files");
  withSettings(withFiles(command), [
    { flags: "--dry-run", description: "print the changes without applying them" },
    dropVolumesSetting,
    ...serviceSettings,
    jsonSetting,
  ]).action(async (files: readonly string[], flags: ApplyFlags & FileFlags) => {
    const items = await readDefinitions(files, flags.set);
    const jobs = items.map(({ body, place }) => toDesiredJob(qualifyJobDefinition(body, flags), place));
    const client = await createServicesClient(flags);
    const plan = await prepareJobs(client, jobs, flags);
    if (flags.dryRun !== true) await sendJobs(client, plan, flags);
    const { json, lines } = await reportJobs(client, plan, flags);
    printResult(flags, json, lines);
  });
}

export type JobPlan = Awaited<ReturnType<typeof prepareJobs>>;

/** Changes nothing. @throws Error if the jobs violate a rule of their namespace */
export async function prepareJobs(client: ServicesClient, desired: readonly DesiredJob[], flags: ApplyFlags) {
  const existing = await fetchJobs(client);
  const plan = await planJobs(client, desired, existing, flags);
  const warnings = await warnOfNeverFitting(
    flags.master,
    plan.jobs.map(({ definition: { id, run } }) => [jobName(id), describeRun(id, run)]),
    flags.dryRun,
  );
  return { ...plan, existing, warnings };
}

export async function sendJobs(
  client: ServicesClient,
  { toSend }: JobPlan,
  removals: Removals,
): Promise<void> {
  for (const job of toSend) await sendJob(client, job, removals);
}

/** @param isPending the jobs belong to a release that has not finished */
export async function reportJobs(
  client: ServicesClient,
  { jobs, changes, toSend, existing, warnings }: JobPlan,
  flags: ApplyFlags,
  isPending = false,
): Promise<CommandResult> {
  const preview: Preview = { changes, ignored: [] };
  const changed = new Set(changes.map(({ id }) => id));
  const replaced = existing.filter(({ id }) => changed.has(id));
  await reportDefiners(client, flags.dryRun === true ? "would replace" : "replaced", replaced);
  for (const { definition } of toSend) {
    reportEarlierSuccesses(definition, existing);
    warnOfUnknownLabels(jobName(definition.id), definition.labels);
  }
  for (const notice of activeRunNotices(existing, changes)) printNotice(notice);
  const lines =
    flags.dryRun === true
      ? previewLines({ ...preview, changes: changes.map((each) => ({ ...each, id: jobName(each.id) })) })
      : resultLines(changes, isPending);
  const nextRuns = jobs
    .filter(({ definition }) => changed.has(definition.id))
    .flatMap(({ definition: { id, schedules } }) =>
      nextRunLines(schedules, Date.now()).map((line) => `${jobName(id)}: ${line}`),
    );
  return { json: { ...preview, ...warnings }, lines: [...lines, ...nextRuns] };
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
        `${name}: waiting and running runs keep the old definition; to change their priority, limit or resources, run tepui job update ${name}; to replace them, run tepui job stop ${name}, then tepui job start ${name}`,
    );
}

function resultLines(changes: readonly SpecChange[], isPending: boolean): readonly string[] {
  if (changes.length === 0) return ["no changes"];
  const labels = { new: "created", changed: "updated", deleted: "deleted" };
  return changes.map(
    ({ id, kind }) =>
      `${jobName(id)} ${isPending ? `will be ${labels[kind]} after the services` : labels[kind]}`,
  );
}
