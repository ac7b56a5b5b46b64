// Types and requests for the jobs API (`/v1/jobs`), which the services process serves.

import { setTimeout as sleep } from "node:timers/promises";
import type { renderJob, renderRun } from "../../frameworks/jobs/api/render.ts";
import { jobName } from "../../kernel/built-in/task-ids.ts";
import { NotFoundError, type ServicesClient } from "./services.ts";

export type JobView = ReturnType<typeof renderJob>;
export type ScheduleView = JobView["schedules"][number];

/** What active and finished runs have in common. */
export type RunSummary = Omit<FinishedRunView, "finishedAt" | "stopped" | "tasks">;

type FinishedRunView = NonNullable<JobView["history"]>["failedFinishedRuns"][number];

export type TaskView = RunView["tasks"][number];
export type RunView = ReturnType<typeof renderRun> & { readonly frameworkId?: string };

/** The framework name under which jobs run. */
export const JOBS_FRAMEWORK = "jobs";
export const POLL_MS = 300;
const WITH_RUNS = "embed=activeRuns&embed=history";

/** Leaves out the lists of tasks, which have up to 10,000 entries for each run. */
export const COUNTS_ONLY = "embed=taskCounts";

export function jobPath(id: string, rest = ""): string {
  return `/v1/jobs/${encodeURIComponent(id)}${rest}`;
}

/** @param hasTasks whether the runs must list their tasks */
export function fetchJobs(client: ServicesClient, hasTasks = false): Promise<readonly JobView[]> {
  return getWithRuns(client, "/v1/jobs", hasTasks);
}

/** Includes the job's runs. @throws NotFoundError */
export async function fetchJob(client: ServicesClient, id: string, hasTasks = false): Promise<JobView> {
  return await getWithRuns<JobView>(client, jobPath(id), hasTasks).catch((error: unknown) => {
    throw error instanceof NotFoundError
      ? new NotFoundError(`job ${jobName(id)} not found; see tepui job ls`)
      : error;
  });
}

function getWithRuns<Body>(client: ServicesClient, path: string, hasTasks: boolean): Promise<Body> {
  return client.get<Body>(`${path}?${WITH_RUNS}${hasTasks ? "" : `&${COUNTS_ONLY}`}`);
}

export interface ListedRun extends RunSummary {
  readonly status: RunView["status"];
  readonly finishedAt?: string | null;
  readonly stopped?: boolean;
}

/** The active and the finished runs, newest first. */
export function runsOf({ activeRuns = [], history }: JobView): readonly ListedRun[] {
  const { successfulFinishedRuns = [], failedFinishedRuns = [] } = history ?? {};
  return [
    ...activeRuns,
    ...successfulFinishedRuns.map((run) => ({ ...run, status: "SUCCESS" as const })),
    ...failedFinishedRuns.map((run) => ({ ...run, status: "FAILED" as const })),
  ].sort((a, b) => (a.createdAt < b.createdAt ? 1 : -1));
}

/** @param id the latest run by default @throws NotFoundError */
export function selectRun(job: JobView, id: string | undefined): ListedRun {
  const run = runsOf(job).find((each) => id === undefined || each.id === id);
  if (run !== undefined) return run;
  const name = jobName(job.id);
  throw new NotFoundError(
    `job ${name} has no ${id === undefined ? "runs" : `run ${id}`}; see tepui job runs ${name}`,
  );
}

/** @param onChange called whenever the run changes, including when it finishes; the run may lack its tasks */
export async function waitForRun(
  client: ServicesClient,
  job: string,
  runId: string,
  onChange: (run: RunView) => void = () => undefined,
): Promise<RunView> {
  for (let previous = ""; ;) {
    const run = await client.get<RunView>(jobPath(job, `/runs/${runId}?${COUNTS_ONLY}`));
    const current = JSON.stringify(run);
    if (current !== previous) onChange(run);
    previous = current;
    if (run.completedAt !== null) return run;
    await sleep(POLL_MS);
  }
}

/** Formats an ISO timestamp as `2026-12-24 18:00:00`, in UTC. */
export function formatTimestamp(text: string | null | undefined): string {
  return (text ?? "").slice(0, "yyyy-mm-ddThh:mm:ss".length).replace("T", " ");
}
