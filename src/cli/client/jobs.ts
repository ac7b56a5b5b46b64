// Types and requests for the jobs API (`/v1/jobs`), which the services process serves.
import { setTimeout as sleep } from "node:timers/promises";
import { NotFoundError, type ServicesClient } from "./services.ts";

export interface JobShown {
  readonly id: string;
  readonly description?: string;
  readonly dependencies?: readonly { readonly id: string }[];
  readonly run: {
    readonly cpus: number;
    readonly mem: number;
    readonly cmd?: string;
    readonly args?: readonly string[];
    readonly instances?: number;
    readonly docker?: { readonly image: string };
    readonly ucr?: { readonly image: { readonly id: string } };
  };
  readonly schedules: readonly ScheduleShown[];
  readonly activeRuns?: readonly RunShown[];
  readonly history?: HistoryShown;
}

export interface ScheduleShown {
  readonly id: string;
  readonly cron?: string;
  readonly dayMatch?: string;
  readonly interval?: string;
  readonly timezone: string;
  readonly enabled: boolean;
  readonly nextRunAt?: string;
}

interface HistoryShown {
  readonly successCount: number;
  readonly failureCount: number;
  readonly successfulFinishedRuns: readonly EndedRunShown[];
  readonly failedFinishedRuns: readonly EndedRunShown[];
}

interface EndedRunShown {
  readonly id: string;
  readonly createdAt: string;
  readonly finishedAt: string;
  readonly tasks: readonly string[];
  readonly message?: string;
}

export interface RunShown {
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
  readonly message?: string;
}

/** The framework name under which jobs run. */
export const FRAMEWORK = "jobs";
const POLL_MS = 300;
const WITH_RUNS = "embed=activeRuns&embed=history";

export function jobPath(name: string, rest = ""): string {
  const dotted = name.split("/").filter(Boolean).join(".");
  if (name.includes("/"))
    throw new Error(`job names use dots instead of slashes, such as ${dotted || "shop.report"}`);
  return `/v1/jobs/${encodeURIComponent(name)}${rest}`;
}

export function allJobs(client: ServicesClient): Promise<readonly JobShown[]> {
  return client.get(`/v1/jobs?${WITH_RUNS}`);
}

/** Includes the job's runs. @throws NotFoundError */
export async function jobCalled(client: ServicesClient, name: string): Promise<JobShown> {
  return await client.get<JobShown>(jobPath(name, `?${WITH_RUNS}`)).catch((error: unknown) => {
    throw error instanceof NotFoundError
      ? new NotFoundError(`job ${name} not found; see tepui job ls`)
      : error;
  });
}

/** @param onChange called whenever the run changes, including when it finishes */
export async function untilEnded(
  client: ServicesClient,
  job: string,
  runId: string,
  look: (run: RunShown) => void = () => undefined,
): Promise<RunShown> {
  for (let seen = ""; ; ) {
    const run = await client.get<RunShown>(jobPath(job, `/runs/${runId}`));
    const now = JSON.stringify(run);
    if (now !== seen) look(run);
    seen = now;
    if (run.completedAt !== null) return run;
    await sleep(POLL_MS);
  }
}

/** Returns the job IDs in topological order, dependencies first. */
export function parentsFirst(jobs: readonly Pick<JobShown, "id" | "dependencies">[]): string[] {
  const byId = new Map(jobs.map((job) => [job.id, job]));
  const sorted = new Set<string>();
  const visit = (id: string, below: ReadonlySet<string>): void => {
    const job = byId.get(id);
    if (job === undefined || sorted.has(id) || below.has(id)) return;
    for (const parent of job.dependencies ?? []) visit(parent.id, new Set([...below, id]));
    sorted.add(id);
  };
  for (const { id } of jobs) visit(id, new Set());
  return [...sorted];
}

/** Formats an ISO timestamp as `2026-12-24 18:00:00`, in UTC. */
export function shortTime(text: string | null | undefined): string {
  return (text ?? "").slice(0, "yyyy-mm-ddThh:mm:ss".length).replace("T", " ");
}
