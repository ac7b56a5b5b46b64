// `tepui job ls`, `show` and `runs`: jobs and the results of their runs.
import type { Command } from "commander";
import {
  allJobs,
  type JobShown,
  jobCalled,
  type RunShown,
  type ScheduleShown,
  shortTime,
} from "./client/jobs.ts";
import { servicesClient } from "./client/services.ts";
import { jsonSetting, type ServiceFlags, serviceSettings } from "./client/settings.ts";
import { causesLine } from "./diagnosis.ts";
import { nextRunLinesOfResponse } from "./job-next-runs.ts";
import { withSettings } from "./settings.ts";
import { shortened, table } from "./table.ts";
import { type Line, print, printJson } from "./terminal.ts";
import { watched, watchSetting } from "./watch.ts";

const settings = [watchSetting, ...serviceSettings, jsonSetting];

export function addLooks(parent: Command): void {
  withSettings(
    parent
      .command("ls")
      .description("list jobs with their next run and past results")
      .argument("[filter]", "list only jobs whose name contains this text")
      .action(watched(list)),
    settings,
  );
  withSettings(
    parent
      .command("show")
      .description("show a job's command, schedules and latest runs")
      .argument("<name>", "job name")
      .action(watched(show)),
    settings,
  );
  withSettings(
    parent
      .command("runs")
      .description("list a job's runs, newest first, with the reasons for failures")
      .argument("<name>", "job name")
      .action(watched(listRuns)),
    settings,
  );
}

async function list(word: string | undefined, flags: ServiceFlags): Promise<void> {
  const jobs = await allJobs(await servicesClient(flags));
  // Chronos job names may contain uppercase letters.
  const wanted = word?.toLowerCase() ?? "";
  const shown = jobs.filter(({ id }) => id.toLowerCase().includes(wanted));
  if (flags.json === true) printJson(shown);
  else if (shown.length > 0) print(jobsTable(shown));
  else
    print(word === undefined ? "No jobs are defined. Create one with tepui job run." : "No matching jobs.");
}

function jobsTable(jobs: readonly JobShown[]): readonly Line[] {
  const rows = jobs.map((job) => [
    job.id,
    String(job.activeRuns?.length ?? 0),
    String(job.history?.successCount ?? 0),
    String(job.history?.failureCount ?? 0),
    nextOf(job),
    whatRuns(job),
  ]);
  return table(["NAME", "ACTIVE", "SUCCEEDED", "FAILED", "NEXT (UTC)", "COMMAND"], rows);
}

function nextOf({ dependencies = [], schedules }: JobShown): string {
  if (dependencies.length > 0) return `after ${dependencies.map(({ id }) => id).join(", ")}`;
  const [next] = schedules.flatMap(({ nextRunAt }) => nextRunAt ?? []).sort();
  return shortTime(next);
}

function whatRuns({ run: { cmd, args = [], docker, ucr } }: JobShown): string {
  return shortened(cmd ?? (args.length > 0 ? args.join(" ") : (docker?.image ?? ucr?.image.id ?? "")));
}

async function show(name: string, flags: ServiceFlags): Promise<void> {
  const job = await jobCalled(await servicesClient(flags), name);
  if (flags.json === true) return printJson(job);
  const schedules = job.schedules.map((schedule) => [
    schedule.id,
    timesOf(schedule),
    schedule.timezone,
    schedule.enabled ? shortTime(schedule.nextRunAt) || "never" : "disabled",
  ]);
  const isWaiting = job.activeRuns?.some(({ status }) => status === "INITIAL") === true;
  const reason = isWaiting ? await causesLine(flags.master, "job", job.id) : undefined;
  print([
    ...jobsTable([job]),
    ...(reason === undefined ? [] : ["", `waiting: ${reason}`]),
    ...(schedules.length === 0
      ? []
      : ["", ...table(["SCHEDULE", "EXPRESSION", "TIME ZONE", "NEXT (UTC)"], schedules)]),
    ...nextRunLinesOfResponse(job.schedules, Date.now()),
    ...runsOf(job),
  ]);
}

function timesOf({ cron, dayMatch, interval }: ScheduleShown): string {
  return `${cron ?? interval ?? ""}${dayMatch === "EITHER" ? " (either day)" : ""}`;
}

async function listRuns(name: string, flags: ServiceFlags): Promise<void> {
  const job = await jobCalled(await servicesClient(flags), name);
  const { activeRuns = [], history } = job;
  if (flags.json === true) return printJson({ activeRuns, history });
  const [, ...lines] = runsOf(job);
  print(lines.length === 0 ? `${name} has not run yet; start it with tepui job run --name ${name}` : lines);
}

function runsOf({ activeRuns = [], history }: JobShown): readonly Line[] {
  const succeeded = (history?.successfulFinishedRuns ?? []).map((run) => ({ ...run, state: "succeeded" }));
  const failed = (history?.failedFinishedRuns ?? []).map((run) => ({ ...run, state: "failed" }));
  const ended = [...succeeded, ...failed].map((run) => [
    run.id,
    run.state,
    shortTime(run.createdAt),
    shortTime(run.finishedAt),
    run.message ?? "",
  ]);
  const rows = [...activeRuns.map(activeRow), ...ended].sort(([, , a = ""], [, , b = ""]) =>
    a < b ? 1 : -1,
  );
  return rows.length === 0 ? [] : ["", ...table(["RUN", "STATE", "CREATED (UTC)", "FINISHED", ""], rows)];
}

function activeRow(run: RunShown): readonly string[] {
  return [run.id, stateWords(run), shortTime(run.createdAt), "", run.message ?? ""];
}

export function stateWords({ status, tasks }: Pick<RunShown, "status" | "tasks">): string {
  const words = {
    INITIAL: "waiting",
    STARTING: "starting",
    ACTIVE: "running",
    SUCCESS: "succeeded",
    FAILED: "failed",
  };
  const over = tasks.filter((task) => task.status === "TASK_FINISHED").length;
  return tasks.length > 1 && status === "ACTIVE" ? `running, ${over} tasks finished` : words[status];
}
