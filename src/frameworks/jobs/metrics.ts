// The metrics of jobs.
import { pathOfJob } from "../../contract/auth/service-rules.ts";
import type { SkipReason } from "../../kernel/declarations/skips.ts";
import { maxOf } from "../../kernel/lists.ts";
import type { MeasuredWorkload, WorkloadRow } from "../shared/metrics/workloads.ts";
import type { Job, JobsView, RunState, Task } from "./core/model.ts";

const MISSED_RUN: readonly SkipReason[] = [
  "run-active",
  "runs-waiting",
  "store-full",
  "deadline-missed",
  "later-run-due",
  "restored",
  "dependency-failed",
];

export function measuredJobs(
  { jobs, runs, runsByJob }: JobsView,
  wallMs: number,
): readonly MeasuredWorkload[] {
  const runsOf = (id: string) => [...(runsByJob.get(id) ?? [])].flatMap((each) => runs.get(each) ?? []);
  const agentIdsOf = (own: readonly RunState[]) => own.flatMap(runningTasks).map(({ agentId }) => agentId);
  const submissions = [...runs.values()].filter(({ run, live }) => run.isSubmission && live > 0);
  return [
    ...Array.from(jobs, ([id, job]) => ({
      path: pathOfJob(id),
      agentIds: () => agentIdsOf(runsOf(id)),
      measure: () => measure(jobs.get(id) ?? job, runsOf(id), wallMs),
    })),
    ...submissions.map((each) => ({ path: pathOfJob(each.run.jobId), agentIds: () => agentIdsOf([each]) })),
  ];
}

function measure(
  { definition, progress }: Job,
  runs: readonly RunState[],
  wallMs: number,
): WorkloadRow["values"] {
  const {
    successCount,
    failureCount,
    stoppedCount = 0,
    oomKills = 0,
    lastSuccessAt = 0,
    skips = [],
  } = progress;
  const isScheduled =
    definition.schedules.some(({ enabled }) => enabled) || definition.dependencies.length > 0;
  const hasFailed = runs.some(({ run: { end } }) => end?.outcome === "failed" && end.at > lastSuccessAt);
  const missedAt = skips.filter(({ reason }) => MISSED_RUN.includes(reason)).map(({ lastAt }) => lastAt);
  const overdueMs = runs.filter(isOverdue).map(({ run }) => wallMs - run.createdAt - (run.deferredMs ?? 0));
  return {
    tepui_workload_instances_running: runs.flatMap(runningTasks).length,
    tepui_workload_oom_kills_total: oomKills,
    tepui_job_scheduled: Number(isScheduled),
    tepui_job_successes_total: successCount,
    tepui_job_failures_total: failureCount - stoppedCount,
    tepui_job_last_run_failed: Number(hasFailed),
    tepui_job_last_success_timestamp_seconds: lastSuccessAt / 1_000,
    tepui_job_last_missed_timestamp_seconds: maxOf(missedAt, 0) / 1_000,
    tepui_job_overdue_seconds: maxOf(overdueMs, 0) / 1_000,
  };
}

function isOverdue({ run: { cause, end, hold }, tasks }: RunState): boolean {
  return cause.kind !== "request" && end === undefined && hold === undefined && tasks.size === 0;
}

function runningTasks({ live, tasks }: RunState): readonly Task[] {
  return live === 0 ? [] : [...tasks.values()].filter(({ state }) => state === "TASK_RUNNING");
}
