// `tepui job ls`, `show` and `runs`: jobs and the results of their runs.

import type { Command } from "commander";
import { pathOfJob } from "../../../contract/auth/service-rules.ts";
import { configLines } from "../../../host/definitions/config-summary.ts";
import { jobName } from "../../../kernel/built-in/task-ids.ts";
import {
  fetchJob,
  fetchJobs,
  formatTimestamp,
  type JobView,
  type ListedRun,
  type RunSummary,
  type RunView,
  runsOf,
  type ScheduleView,
  selectRun,
} from "../../client/jobs.ts";
import { createServicesClient } from "../../client/services.ts";
import { jsonSetting, type ServiceFlags, serviceSettings } from "../../flags/client-settings.ts";
import { isInScope } from "../../flags/namespace-scope.ts";
import { withSettings } from "../../flags/settings.ts";
import { exitColumns } from "../../output/exit-columns.ts";
import { table, truncateCell } from "../../output/table.ts";
import { type Line, messageLines, print, printJson } from "../../output/terminal.ts";
import { watchSetting, withWatch } from "../../output/watch.ts";
import { fetchCausesLine, fetchDiagnoses } from "../explain/diagnosis.ts";
import { expectedStartLines, tryFetchQueue } from "../explain/queue.ts";
import { failureLines } from "./failures.ts";
import { rankLines } from "./gang.ts";
import { nextRunLinesOfResponse } from "./next-runs.ts";

const STATE_NAMES = {
  INITIAL: "waiting",
  STARTING: "starting",
  ACTIVE: "running",
  SUCCESS: "succeeded",
  FAILED: "failed",
} as const;

const QUEUED_RUNS_SHOWN_MAX = 5;

const settings = [watchSetting, ...serviceSettings, jsonSetting];

export function addListAndShow(parent: Command): void {
  withSettings(
    parent
      .command("ls")
      .description("list jobs with their next run and past results")
      .argument("[filter]", "list only jobs whose name contains this text")
      .action(withWatch(list)),
    settings,
  );
  withSettings(
    parent
      .command("show")
      .description(
        "show a job's schedules, its runs with their task counts, and the failed tasks of its latest run",
      )
      .argument("<name>", "job name")
      .action(withWatch(show)),
    [{ flags: "--run <id>", description: "show the failed tasks of this run instead" }, ...settings],
  );
  withSettings(
    parent
      .command("runs")
      .description("list a job's runs, newest first, with the reasons for failures")
      .argument("<name>", "job name")
      .action(withWatch(listRuns)),
    settings,
  );
}

async function list(filter: string | undefined, flags: ServiceFlags): Promise<void> {
  const jobs = await fetchJobs(await createServicesClient(flags), flags.json);
  // Chronos job names may contain uppercase letters.
  const term = filter?.toLowerCase() ?? "";
  const matching = jobs.filter(
    ({ id }) =>
      isInScope(pathOfJob(id), flags) &&
      [id, pathOfJob(id)].some((name) => name.toLowerCase().includes(term)),
  );
  if (flags.json === true) printJson(matching);
  else if (matching.length > 0) print(jobsTable(matching));
  else
    print(filter === undefined ? "No jobs are defined. Create one with tepui job run." : "No matching jobs.");
}

function jobsTable(jobs: readonly JobView[]): readonly Line[] {
  const rows = jobs.map((job) => [
    jobName(job.id),
    String(job.activeRuns?.length ?? 0),
    String(job.history?.successCount ?? 0),
    String(job.history?.failureCount ?? 0),
    formatNextRun(job),
    formatCommand(job),
  ]);
  return table(["NAME", "ACTIVE", "SUCCEEDED", "FAILED", "NEXT (UTC)", "COMMAND"], rows);
}

function formatNextRun({ dependencies = [], schedules }: JobView): string {
  if (dependencies.length > 0) return `after ${dependencies.map(({ id }) => jobName(id)).join(", ")}`;
  const [next] = schedules.flatMap(({ nextRunAt }) => nextRunAt ?? []).sort();
  return formatTimestamp(next);
}

function formatCommand({ run: { cmd, args = [], docker, ucr } }: JobView): string {
  return truncateCell(cmd ?? (args.length > 0 ? args.join(" ") : (docker?.image ?? ucr?.image.id ?? "")));
}

async function show(name: string, flags: ServiceFlags & { readonly run?: string }): Promise<void> {
  const client = await createServicesClient(flags);
  const job = await fetchJob(client, name, flags.json);
  const isWaiting = job.activeRuns?.some(({ status, counts }) => status === "INITIAL" || counts?.waiting);
  const queue = isWaiting
    ? await tryFetchQueue(flags.master, { kind: "job", workload: job.id, limit: `${QUEUED_RUNS_SHOWN_MAX}` })
    : undefined;
  const skips = (await fetchDiagnoses(flags.master, { search: job.id })).find(
    ({ kind }) => kind === "job",
  )?.skips;
  if (flags.json === true) return printJson({ ...job, ...(queue && { queue: queue.rows }), skips });
  const schedules = job.schedules.map((schedule) => [
    schedule.id,
    formatSchedule(schedule),
    schedule.timezone,
    schedule.enabled ? formatTimestamp(schedule.nextRunAt) || "never" : "disabled",
  ]);
  const run = flags.run === undefined ? runsOf(job)[0] : selectRun(job, flags.run);
  const reason = isWaiting ? await fetchCausesLine(flags.master, "job", job.id) : undefined;
  print([
    ...jobsTable([job]),
    ...(reason === undefined ? [] : ["", ...messageLines(`waiting: ${reason}`)]),
    ...expectedStartLines(queue),
    ...(schedules.length === 0
      ? []
      : ["", ...table(["SCHEDULE", "EXPRESSION", "TIME ZONE", "NEXT (UTC)"], schedules)]),
    ...nextRunLinesOfResponse(job.schedules, Date.now()),
    ...configLines(job.run.configs),
    ...runsTable(job),
    ...(skips === undefined ? [] : ["", ...skips.map(({ text }) => text)]),
    ...(run?.gang === true ? await rankLines(client, name, run.id) : []),
    ...(run?.failures === undefined ? [] : await failureLines(client, name, run, flags.master)),
  ]);
}

function formatSchedule({ cron, dayMatch, interval }: ScheduleView): string {
  return `${cron ?? interval ?? ""}${dayMatch === "EITHER" ? " (either day)" : ""}`;
}

async function listRuns(name: string, flags: ServiceFlags): Promise<void> {
  const job = await fetchJob(await createServicesClient(flags), name, flags.json);
  const { activeRuns = [], history } = job;
  if (flags.json === true) return printJson({ activeRuns, history });
  const [, ...lines] = runsTable(job);
  print(
    lines.length === 0
      ? `${jobName(name)} has not run yet; start it with tepui job start ${jobName(name)}`
      : lines,
  );
}

function runsTable(job: JobView): readonly Line[] {
  const runs = runsOf(job);
  const exits = exitColumns(runs);
  const rows = runs.map((run) => [...runRow(run), ...exits.cells(run), formatNotes(run)]);
  const counts = ["WAITING", "RUNNING", "SUCCEEDED", "FAILED"];
  return rows.length === 0
    ? []
    : ["", ...table(["RUN", "STATE", ...counts, "CREATED (UTC)", "FINISHED", ...exits.headers, ""], rows)];
}

function runRow(run: ListedRun): readonly string[] {
  const { id, status, counts, createdAt, finishedAt } = run;
  return [
    id,
    STATE_NAMES[status],
    ...[counts?.waiting, counts?.running, counts?.succeeded, counts?.failed].map(
      (count) => `${count ?? "-"}`,
    ),
    formatTimestamp(createdAt),
    formatTimestamp(finishedAt),
  ];
}

function formatNotes({ message, preemptions = 0, drains = 0 }: RunSummary): string {
  const preempted =
    preemptions === 0 ? [] : [`${preemptions} ${preemptions === 1 ? "preemption" : "preemptions"}`];
  const drained =
    drains === 0 ? [] : [`${drains} ${drains === 1 ? "attempt" : "attempts"} requeued by a drain`];
  return [...(message === undefined ? [] : [message]), ...preempted, ...drained].join("; ");
}

export function formatRunState({ status, counts }: RunView): string {
  const entries = Object.entries<number>({ ...counts }).filter(([, count]) => count > 0);
  const total = entries.reduce((sum, [, count]) => sum + count, 0);
  if (status !== "ACTIVE" || total <= 1) return STATE_NAMES[status];
  return entries.map(([name, count]) => `${count} ${name}`).join(", ");
}
