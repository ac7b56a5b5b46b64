// `tepui job ls`, `show` and `runs`: jobs and the results of their runs.

import type { Command } from "commander";
import { formatTimeLimit } from "../../../access/time-limits.ts";
import { pathOfJob } from "../../../contract/auth/service-rules.ts";
import { activeRunState } from "../../../frameworks/jobs/core/summary.ts";
import { hasDisabledDependency } from "../../../frameworks/jobs/definitions/dependencies.ts";
import { configLines } from "../../../host/definitions/config-summary.ts";
import { isRunId, jobName } from "../../../kernel/built-in/task-ids.ts";
import { formatCount } from "../../../kernel/text/format-count.ts";
import {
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
import { fetchRuns, isActive, queryRuns, type RunDetail, throwErrors } from "../../client/runs.ts";
import { createServicesClient, type ServicesClient } from "../../client/services.ts";
import { jsonSetting, type ServiceFlags, serviceSettings } from "../../flags/client-settings.ts";
import { isInScope } from "../../flags/namespace-scope.ts";
import { withSettings } from "../../flags/settings.ts";
import { exitColumns } from "../../output/exit-columns.ts";
import { table, tableOf, truncateCell } from "../../output/table.ts";
import { type Line, messageLines, print, printJson, printResult } from "../../output/terminal.ts";
import { watchSetting, withWatch } from "../../output/watch.ts";
import { fetchCausesLine, fetchDiagnoses } from "../explain/diagnosis.ts";
import { expectedStartLines, tryFetchQueue } from "../explain/queue.ts";
import { failureLines } from "./failures.ts";
import { rankLines } from "./gang.ts";
import { nextRunLinesOfResponse } from "./next-runs.ts";
import { fetchLatestRun, fetchTarget, resolveIds } from "./targets.ts";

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
  withSettings(parent.command("ls"), settings)
    .description("list jobs with their next run and past results")
    .argument("[filter]", "list only jobs whose name contains this text")
    .action(withWatch(list));
  withSettings(parent.command("show"), [
    { flags: "--run <id>", description: "show the failed tasks of this run instead" },
    ...settings,
  ])
    .description(
      "show runs, or a job with its schedules and runs, with the failed tasks and the reason for a wait",
    )
    .argument("<name...>", "a job name, or run ids")
    .action(withWatch(show));
  withSettings(parent.command("runs"), settings)
    .description("list submissions and the runs of jobs, newest first, with the reasons for failures")
    .argument("[name]", "only this job, or the submissions of this name")
    .action(withWatch(listRuns));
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
  const none =
    filter === undefined
      ? "No jobs are defined. Create one with tepui job run, or list submissions with tepui job runs."
      : "No matching jobs.";
  printResult(flags, matching, matching.length === 0 ? none : jobsTable(matching));
}

function jobsTable(jobs: readonly JobView[]): readonly Line[] {
  const rows = jobs.map((job) => [
    jobName(job.id),
    String(job.activeRuns?.length ?? 0),
    String(job.history?.successCount ?? 0),
    String((job.history?.failureCount ?? 0) - (job.history?.stoppedCount ?? 0)),
    formatNextRun(job),
    formatCommand(job),
  ]);
  return table(["NAME", "ACTIVE", "SUCCEEDED", "FAILED", "NEXT (UTC)", "COMMAND"], rows);
}

function formatNextRun({ dependencies = [], schedules }: JobView): string {
  if (hasDisabledDependency(dependencies)) return "disabled";
  if (dependencies.length > 0) return `after ${dependencies.map(({ id }) => jobName(id)).join(", ")}`;
  const [next] = schedules.flatMap(({ nextRunAt }) => nextRunAt ?? []).sort();
  return formatTimestamp(next);
}

function formatCommand({ run: { cmd, args = [], docker, ucr } }: JobView): string {
  return truncateCell(cmd ?? (args.length > 0 ? args.join(" ") : (docker?.image ?? ucr?.image.id ?? "")));
}

interface ShowFlags extends ServiceFlags {
  readonly run?: string;
}

async function show(names: readonly string[], flags: ShowFlags): Promise<void> {
  const client = await createServicesClient(flags);
  const [name = "", ...others] = names;
  if (others.length > 0 || isRunId(name))
    return await showRuns(
      client,
      await resolveIds(names, async (each) => [await fetchLatestRun(client, each)]),
      flags,
    );
  const target = await fetchTarget(client, name, flags.json);
  await ("jobId" in target
    ? showRuns(client, [flags.run ?? target.id], flags)
    : showJob(client, target, flags));
}

async function showRuns(client: ServicesClient, ids: readonly string[], flags: ServiceFlags): Promise<void> {
  const { runs, errors } = await fetchRuns(client, ids);
  const [run, ...others] = runs;
  if (flags.json === true) printJson(runs);
  else if (run !== undefined)
    print([...detailsTable(runs), ...(others.length > 0 ? [] : await runLines(client, run, flags))]);
  throwErrors({ errors });
}

async function runLines(
  client: ServicesClient,
  run: RunDetail,
  { master }: ServiceFlags,
): Promise<readonly Line[]> {
  const { id, jobId, command, cpus, mem, gpus, timeLimitSeconds, counts } = run;
  const isWaiting = isActive(run) && counts?.waiting !== 0;
  const reason = isWaiting ? await fetchCausesLine(master, "job", id) : undefined;
  return [
    "",
    `Command:    ${command}`,
    `Tasks:      ${formatCounts(run)}`,
    `Per task:   ${formatCount(cpus, "CPU")}, ${mem} MB${gpus > 0 ? `, ${formatCount(gpus, "GPU")}` : ""}`,
    `Time limit: ${formatTimeLimit(timeLimitSeconds ?? undefined)}`,
    ...(isActive(run) ? [] : [`Finished:   ${formatTimestamp(run.completedAt)} UTC`]),
    ...(reason === undefined ? [] : ["", ...messageLines(`waiting: ${reason}`)]),
    ...expectedStartLines(isWaiting ? await tryFetchQueue(master, { kind: "job", id }) : undefined),
    ...(run.gang === true ? await rankLines(client, jobId, id) : []),
    ...(run.failures === undefined ? [] : await failureLines(client, jobId, run, master)),
  ];
}

export function detailsTable(runs: readonly RunDetail[]): readonly Line[] {
  return tableOf(runs, {
    RUN: ({ id }) => id,
    NAME: ({ jobId }) => jobName(jobId),
    OWNER: ({ owner }) => owner ?? "-",
    STATE: (run) => run.outcome ?? stateOf(run),
    PRIORITY: ({ priority }) => `${priority}`,
    "CREATED (UTC)": ({ createdAt }) => formatTimestamp(createdAt),
    ...exitColumns(runs),
    "": formatNotes,
  });
}

function stateOf({ status, hold, counts, stopped }: ListedRun): string {
  if (stopped === true) return "stopped";
  if (counts === undefined || status === "SUCCESS" || status === "FAILED") return STATE_NAMES[status];
  return activeRunState(counts, hold !== undefined, status === "ACTIVE");
}

async function showJob(client: ServicesClient, job: JobView, flags: ShowFlags): Promise<void> {
  const { id: name } = job;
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

async function listRuns(name: string | undefined, flags: ServiceFlags): Promise<void> {
  const client = await createServicesClient(flags);
  const target = name === undefined ? undefined : await fetchTarget(client, name, flags.json);
  if (target !== undefined && !("jobId" in target)) return listRunsOfJob(target, flags);
  const { runs } = await queryRuns(client, target && { name: target.jobId });
  const listed = runs
    .filter(({ jobId }) => target !== undefined || isInScope(pathOfJob(jobId), flags))
    .reverse();
  const none = "There are no runs. Start one with tepui job submit.";
  printResult(flags, listed, listed.length === 0 ? none : detailsTable(listed));
}

function listRunsOfJob(job: JobView, flags: ServiceFlags): void {
  const { id: name, activeRuns = [], history } = job;
  const [, ...lines] = runsTable(job);
  const none = `${jobName(name)} has not run yet; start it with tepui job start ${jobName(name)}`;
  printResult(flags, { activeRuns, history }, lines.length === 0 ? none : lines);
}

function runsTable(job: JobView): readonly Line[] {
  const runs = runsOf(job);
  const isShared = new Set(runs.map(({ owner }) => owner)).size > 1;
  const lines = tableOf(runs, {
    RUN: ({ id }) => id,
    STATE: stateOf,
    WAITING: ({ counts }) => counts?.waiting ?? "-",
    RUNNING: ({ counts }) => counts?.running ?? "-",
    SUCCEEDED: ({ counts }) => counts?.succeeded ?? "-",
    FAILED: ({ counts }) => counts?.failed ?? "-",
    "CREATED (UTC)": ({ createdAt }) => formatTimestamp(createdAt),
    FINISHED: ({ finishedAt }) => formatTimestamp(finishedAt),
    ...exitColumns(runs),
    OWNER: isShared && (({ owner = "-" }) => owner),
    "": formatNotes,
  });
  return runs.length === 0 ? [] : ["", ...lines];
}

function formatNotes({ message, preemptions = 0, drains = 0, revocable }: RunSummary): string {
  return [
    ...(message === undefined ? [] : [message]),
    ...(preemptions === 0 ? [] : [formatCount(preemptions, "preemption")]),
    ...(drains === 0 ? [] : [`${formatCount(drains, "attempt")} requeued by a drain`]),
    ...(revocable === true ? ["revocable"] : []),
  ].join("; ");
}

export function formatRunState(run: RunView): string {
  const total = Object.values<number>({ ...run.counts }).reduce((sum, count) => sum + count, 0);
  return run.status !== "ACTIVE" || total <= 1 ? stateOf(run) : formatCounts(run);
}

function formatCounts({ counts }: RunView): string {
  const entries = Object.entries<number>({ ...counts }).filter(([, count]) => count > 0);
  return entries.map(([name, count]) => `${count} ${name}`).join(", ");
}
