// `tepui job ls`, `show` and `runs`: jobs and the results of their runs.

import type { Command } from "commander";
import { pathOfJob } from "../../../contract/auth/service-rules.ts";
import {
  fetchJob,
  fetchJobs,
  formatTimestamp,
  type JobView,
  type RunView,
  type ScheduleView,
} from "../../client/jobs.ts";
import { createServicesClient } from "../../client/services.ts";
import { jsonSetting, type ServiceFlags, serviceSettings } from "../../flags/client-settings.ts";
import { isInScope } from "../../flags/namespace-scope.ts";
import { withSettings } from "../../flags/settings.ts";
import { table, truncateCell } from "../../output/table.ts";
import { type Line, print, printJson } from "../../output/terminal.ts";
import { watchSetting, withWatch } from "../../output/watch.ts";
import { fetchCausesLine } from "../explain/diagnosis.ts";
import { configLines } from "../service/config-summary.ts";
import { nextRunLinesOfResponse } from "./next-runs.ts";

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
      .description("show a job's command, schedules and latest runs")
      .argument("<name>", "job name")
      .action(withWatch(show)),
    settings,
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
  const jobs = await fetchJobs(await createServicesClient(flags));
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
    job.id,
    String(job.activeRuns?.length ?? 0),
    String(job.history?.successCount ?? 0),
    String(job.history?.failureCount ?? 0),
    formatNextRun(job),
    formatCommand(job),
  ]);
  return table(["NAME", "ACTIVE", "SUCCEEDED", "FAILED", "NEXT (UTC)", "COMMAND"], rows);
}

function formatNextRun({ dependencies = [], schedules }: JobView): string {
  if (dependencies.length > 0) return `after ${dependencies.map(({ id }) => id).join(", ")}`;
  const [next] = schedules.flatMap(({ nextRunAt }) => nextRunAt ?? []).sort();
  return formatTimestamp(next);
}

function formatCommand({ run: { cmd, args = [], docker, ucr } }: JobView): string {
  return truncateCell(cmd ?? (args.length > 0 ? args.join(" ") : (docker?.image ?? ucr?.image.id ?? "")));
}

async function show(name: string, flags: ServiceFlags): Promise<void> {
  const job = await fetchJob(await createServicesClient(flags), name);
  if (flags.json === true) return printJson(job);
  const schedules = job.schedules.map((schedule) => [
    schedule.id,
    formatSchedule(schedule),
    schedule.timezone,
    schedule.enabled ? formatTimestamp(schedule.nextRunAt) || "never" : "disabled",
  ]);
  const isWaiting = job.activeRuns?.some(({ status }) => status === "INITIAL") === true;
  const reason = isWaiting ? await fetchCausesLine(flags.master, "job", job.id) : undefined;
  print([
    ...jobsTable([job]),
    ...(reason === undefined ? [] : ["", `waiting: ${reason}`]),
    ...(schedules.length === 0
      ? []
      : ["", ...table(["SCHEDULE", "EXPRESSION", "TIME ZONE", "NEXT (UTC)"], schedules)]),
    ...nextRunLinesOfResponse(job.schedules, Date.now()),
    ...configLines(job.run.configs),
    ...runsTable(job),
  ]);
}

function formatSchedule({ cron, dayMatch, interval }: ScheduleView): string {
  return `${cron ?? interval ?? ""}${dayMatch === "EITHER" ? " (either day)" : ""}`;
}

async function listRuns(name: string, flags: ServiceFlags): Promise<void> {
  const job = await fetchJob(await createServicesClient(flags), name);
  const { activeRuns = [], history } = job;
  if (flags.json === true) return printJson({ activeRuns, history });
  const [, ...lines] = runsTable(job);
  print(lines.length === 0 ? `${name} has not run yet; start it with tepui job run --name ${name}` : lines);
}

function runsTable({ activeRuns = [], history }: JobView): readonly Line[] {
  const succeeded = (history?.successfulFinishedRuns ?? []).map((run) => ({ ...run, state: "succeeded" }));
  const failed = (history?.failedFinishedRuns ?? []).map((run) => ({ ...run, state: "failed" }));
  const finished = [...succeeded, ...failed].map((run) => [
    run.id,
    run.state,
    formatTimestamp(run.createdAt),
    formatTimestamp(run.finishedAt),
    formatNotes(run),
  ]);
  const rows = [...activeRuns.map(activeRow), ...finished].sort(([, , a = ""], [, , b = ""]) =>
    a < b ? 1 : -1,
  );
  return rows.length === 0 ? [] : ["", ...table(["RUN", "STATE", "CREATED (UTC)", "FINISHED", ""], rows)];
}

function activeRow(run: RunView): readonly string[] {
  return [run.id, formatRunState(run), formatTimestamp(run.createdAt), "", formatNotes(run)];
}

function formatNotes({ message, preemptions = 0 }: Pick<RunView, "message" | "preemptions">): string {
  const preempted =
    preemptions === 0 ? [] : [`${preemptions} ${preemptions === 1 ? "preemption" : "preemptions"}`];
  return [...(message === undefined ? [] : [message]), ...preempted].join("; ");
}

export function formatRunState({ status, tasks }: Pick<RunView, "status" | "tasks">): string {
  const labels = {
    INITIAL: "waiting",
    STARTING: "starting",
    ACTIVE: "running",
    SUCCESS: "succeeded",
    FAILED: "failed",
  };
  const finishedCount = tasks.filter((task) => task.status === "TASK_FINISHED").length;
  return tasks.length > 1 && status === "ACTIVE"
    ? `running, ${finishedCount} tasks finished`
    : labels[status];
}
