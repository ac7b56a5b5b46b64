// Types and requests for the jobs API (`/v1/jobs`), which the services process serves.

import { setTimeout as sleep } from "node:timers/promises";
import type { ConfigFile } from "../../frameworks/shared/definitions/types.ts";
import { NotFoundError, type ServicesClient } from "./services.ts";

export interface JobView {
  readonly id: string;
  readonly description?: string;
  readonly dependencies?: readonly { readonly id: string }[];
  readonly run: {
    readonly cpus: number;
    readonly mem: number;
    readonly cmd?: string;
    readonly args?: readonly string[];
    readonly instances?: number;
    readonly configs?: readonly ConfigFile[];
    readonly docker?: { readonly image: string };
    readonly ucr?: { readonly image: { readonly id: string } };
  };
  readonly schedules: readonly ScheduleView[];
  readonly activeRuns?: readonly RunView[];
  readonly history?: HistoryView;
}

export interface ScheduleView {
  readonly id: string;
  readonly cron?: string;
  readonly dayMatch?: string;
  readonly interval?: string;
  readonly timezone: string;
  readonly enabled: boolean;
  readonly nextRunAt?: string;
}

interface HistoryView {
  readonly successCount: number;
  readonly failureCount: number;
  readonly successfulFinishedRuns: readonly FinishedRunView[];
  readonly failedFinishedRuns: readonly FinishedRunView[];
}

interface FinishedRunView {
  readonly id: string;
  readonly createdAt: string;
  readonly finishedAt: string;
  readonly tasks: readonly string[];
  readonly preemptions?: number;
  readonly message?: string;
}

export interface RunView {
  readonly id: string;
  readonly status: "INITIAL" | "STARTING" | "ACTIVE" | "SUCCESS" | "FAILED";
  readonly createdAt: string;
  readonly completedAt: string | null;
  readonly tasks: readonly {
    readonly id: string;
    readonly status: string;
    readonly host: string;
    readonly message?: string;
  }[];
  readonly preemptions?: number;
  readonly message?: string;
}

/** The framework name under which jobs run. */
export const JOBS_FRAMEWORK = "jobs";
const POLL_MS = 300;
const WITH_RUNS = "embed=activeRuns&embed=history";

export function jobPath(name: string, rest = ""): string {
  const dotted = name.split("/").filter(Boolean).join(".");
  if (name.includes("/"))
    throw new Error(`job names use dots instead of slashes, such as ${dotted || "shop.report"}`);
  return `/v1/jobs/${encodeURIComponent(name)}${rest}`;
}

export function fetchJobs(client: ServicesClient): Promise<readonly JobView[]> {
  return client.get(`/v1/jobs?${WITH_RUNS}`);
}

/** Includes the job's runs. @throws NotFoundError */
export async function fetchJob(client: ServicesClient, name: string): Promise<JobView> {
  return await client.get<JobView>(jobPath(name, `?${WITH_RUNS}`)).catch((error: unknown) => {
    throw error instanceof NotFoundError
      ? new NotFoundError(`job ${name} not found; see tepui job ls`)
      : error;
  });
}

/** @param onChange called whenever the run changes, including when it finishes */
export async function waitForRun(
  client: ServicesClient,
  job: string,
  runId: string,
  onChange: (run: RunView) => void = () => undefined,
): Promise<RunView> {
  for (let previous = ""; ; ) {
    const run = await client.get<RunView>(jobPath(job, `/runs/${runId}`));
    const current = JSON.stringify(run);
    if (current !== previous) onChange(run);
    previous = current;
    if (run.completedAt !== null) return run;
    await sleep(POLL_MS);
  }
}

/** Returns the job IDs in topological order, dependencies first. */
export function sortByDependencies(jobs: readonly Pick<JobView, "id" | "dependencies">[]): string[] {
  const byId = new Map(jobs.map((job) => [job.id, job]));
  const sorted = new Set<string>();
  const visit = (id: string, visiting: ReadonlySet<string>): void => {
    const job = byId.get(id);
    if (job === undefined || sorted.has(id) || visiting.has(id)) return;
    for (const parent of job.dependencies ?? []) visit(parent.id, new Set([...visiting, id]));
    sorted.add(id);
  };
  for (const { id } of jobs) visit(id, new Set());
  return [...sorted];
}

/** Formats an ISO timestamp as `2026-12-24 18:00:00`, in UTC. */
export function formatTimestamp(text: string | null | undefined): string {
  return (text ?? "").slice(0, "yyyy-mm-ddThh:mm:ss".length).replace("T", " ");
}
