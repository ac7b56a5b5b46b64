// The job list and details views, read from the jobs framework's store.

import { statusText } from "../../explain/causes/failure.ts";
import { recordedText } from "../../explain/causes/texts.ts";
import { withTasks } from "../../explain/stores/runs.ts";
import { type Inflate, readRecord, readRecords } from "../../explain/stores/store-records.ts";
import type { JobProgress, Run, Task } from "../../frameworks/jobs/core/model.ts";
import { PARAMETERS_VARIABLE, parametersIn, withParameters } from "../../frameworks/jobs/core/parameters.ts";
import { activeRunState, exitOfRun, summarizeTasks } from "../../frameworks/jobs/core/summary.ts";
import { definitionOfRun } from "../../frameworks/jobs/definitions/run-requests.ts";
import type { RunSpec } from "../../frameworks/jobs/definitions/types.ts";
import { jobName } from "../../kernel/built-in/task-ids.ts";
import { exitFields } from "../../kernel/declarations/launch-failure.ts";
import { fromStoredJob } from "../../migrations/frameworks/jobs/definitions/stored.ts";
import type { ClusterState } from "../../state/model.ts";
import { changedFields } from "../timeline/service-marks.ts";

const STORE = "jobs";

interface Definition {
  readonly id: string;
  readonly description?: string;
  readonly dependencies: readonly { readonly id: string }[];
  readonly schedules: readonly {
    readonly id: string;
    readonly cron?: string;
    readonly cronText?: string;
    readonly interval?: string;
    readonly timezone: string;
    readonly enabled: boolean;
  }[];
  readonly run: RunSpec;
}

type Progress = Pick<JobProgress, "successCount" | "failureCount" | "stoppedCount">;

export type JobDetail = NonNullable<ReturnType<typeof jobDetail>>;
export type JobRow = ReturnType<typeof jobRow> & {
  /** The row stands for the submissions of one name, and has no definition. */
  readonly isOneOff?: true;
};

export function* jobRows(state: ClusterState, inflate: Inflate): Generator<JobRow> {
  const progress = new Map(readRecords(state, STORE, "progress/", inflate));
  const runs = runsByJob(state, inflate);
  const live = [...readRecords(state, STORE, "task/", inflate)].filter(([, { phase }]) => phase === "live");
  const running = new Set(live.map(([key]) => key.split("/")[0]));
  const rowOf = (job: Definition, counts: Progress | undefined, own: readonly Run[]) => {
    const isWaiting = own.some((run) => run.end === undefined && !running.has(run.id));
    return { ...jobRow(job, counts, own), ...(isWaiting ? { state: "waiting" } : {}) };
  };
  const jobs = new Map(readRecords(state, STORE, "job/", inflate));
  for (const [id, job] of jobs)
    yield rowOf(job, progress.get(id), runs.get(id)?.filter((run) => !(run.isSubmission && run.end)) ?? []);
  for (const [id, named] of runs) {
    const latest = jobs.has(id) ? undefined : named.findLast(({ isSubmission }) => isSubmission);
    if (latest !== undefined)
      yield {
        ...rowOf(definitionOfRun(id, latest.work), countResults(named), named),
        when: "one-off",
        isOneOff: true,
      };
  }
}

function countResults(runs: readonly Run[]): Progress {
  const count = (outcome: string) => runs.filter(({ end }) => end?.outcome === outcome).length;
  return { successCount: count("succeeded"), failureCount: count("failed") };
}

function runsByJob(state: ClusterState, inflate: Inflate): ReadonlyMap<string, readonly Run[]> {
  const all = [...readRecords(state, STORE, "run/", inflate)].map(([, run]) => run);
  return Map.groupBy(all, ({ jobId }) => jobId);
}

export function findRunOfTask(state: ClusterState, taskId: string, inflate: Inflate): Run | undefined {
  const runs = [...readRecords(state, STORE, "run/", inflate)];
  return runs.find(([, { jobId, id }]) => taskId.startsWith(`${jobId}_${id}.`))?.[1];
}

/** The selected runs that have neither ended nor begun to stop. Only their tasks are decoded. */
export function activeRuns(
  state: ClusterState,
  inflate: Inflate,
  isSelected: (run: Run) => boolean,
): readonly { readonly run: Run; readonly tasks: readonly Task[] }[] {
  const all = [...readRecords(state, STORE, "run/", inflate)].map(([, run]) => run);
  return withTasks(
    state,
    inflate,
    all.filter((run) => (run.end ?? run.stopping) === undefined && isSelected(run)),
  );
}

function jobRow(
  { id, description = "", dependencies, schedules, run }: Definition,
  progress: Progress | undefined,
  runs: readonly Run[],
) {
  const active = runs.filter(({ end }) => end === undefined).length;
  const newest = runs.toSorted((a, b) => b.createdAt - a.createdAt)[0];
  const last = newest?.end?.outcome ?? (newest === undefined ? "never run" : "running");
  const after =
    dependencies.length === 0 ? [] : [`after ${dependencies.map((parent) => jobName(parent.id)).join(", ")}`];
  return {
    id,
    name: jobName(id),
    description,
    state: active > 0 ? "running" : last,
    runs: run.docker?.image ?? run.ucr?.image?.id ?? run.cmd ?? run.args?.join(" ") ?? "",
    when: [...schedules.map(formatSchedule), ...after].join(", "),
    active,
    succeeded: progress?.successCount ?? 0,
    failed: (progress?.failureCount ?? 0) - (progress?.stoppedCount ?? 0),
    lastRunAt: newest?.createdAt ?? null,
    cpus: run.cpus,
    mem: run.mem,
  };
}

function formatSchedule({
  cron,
  cronText = cron,
  interval,
  timezone,
  enabled,
}: Definition["schedules"][number]): string {
  return `${cronText ?? interval ?? ""} ${timezone}${enabled ? "" : " (paused)"}`;
}

const RUNS_LISTED_MAX = 50;

/** Returns null for an unknown ID. Without `hasTasks`, the runs have only their counts and first failures. */
export function jobDetail(state: ClusterState, id: string, inflate: Inflate, hasTasks = true) {
  const row = [...jobRows(state, inflate)].find((each) => each.id === id);
  if (row === undefined) return null;
  const runs = [...(runsByJob(state, inflate).get(id) ?? [])]
    .sort((a, b) => b.createdAt - a.createdAt)
    .slice(0, RUNS_LISTED_MAX);
  const tasks = Map.groupBy(readRecords(state, STORE, "task/", inflate), ([key]) => key.split("/")[0]);
  const job = readRecord(state, STORE, `job/${id}`, inflate);
  return {
    ...row,
    frameworkId: readRecord(state, STORE, "framework", inflate) ?? null,
    history: runs.map((run) => ({
      ...runRow(
        run,
        (tasks.get(run.id) ?? []).map(([, task]) => task),
        hasTasks,
      ),
      outdatedFields: job === undefined ? [] : outdatedFields(run, fromStoredJob(job).run),
    })),
  };
}

/** An active run keeps the request with which it was created. @returns the fields in which a new run would differ */
function outdatedFields({ work, end, isSubmission }: Run, current: RunSpec): readonly string[] {
  if (end !== undefined || isSubmission) return [];
  const parameters = parametersIn(work.env?.[PARAMETERS_VARIABLE]?.toString());
  // A run without a time limit has got its namespace's default.
  const next = { timeLimitSeconds: work.timeLimitSeconds, ...withParameters(current, parameters) };
  return changedFields(work, next);
}

function runRow(run: Run, tasks: readonly Task[], hasTasks: boolean) {
  const { id, jobId, createdAt, cause, end, work } = run;
  const { counts, failedIndices, failures } = summarizeTasks(run, tasks);
  const hasStarted = tasks.some(({ startedAt }) => startedAt !== undefined);
  const taskRow = ({ index, attempt, idBase = 0, state, host, agentName, message, ...task }: Task) => ({
    id: `${jobId}_${id}.${index}.${idBase + attempt}`,
    index,
    state,
    host,
    agentName,
    message: message === undefined ? null : statusText({ ...task, state, message }),
    ...exitFields(task),
  });
  return {
    id,
    state: end?.outcome ?? activeRunState(counts, run.hold !== undefined, hasStarted),
    cause: cause.kind,
    ...(run.createdBy !== undefined && { owner: run.createdBy }),
    startedAt: createdAt,
    endedAt: end?.at ?? null,
    message: end?.message === undefined ? null : recordedText(end.message, end.cause),
    wanted: work.instances,
    counts,
    ...exitOfRun(run, tasks),
    failedIndices,
    failures: failures.map(taskRow),
    tasks: hasTasks ? tasks.map(taskRow) : [],
  };
}
