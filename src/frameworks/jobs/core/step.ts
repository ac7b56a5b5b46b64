// One step of the jobs core: the state that it modifies, the entries to persist, and the scheduler calls to send
// afterwards.

import { heapPush } from "../../../kernel/heap.ts";
import type { Guard, SchedulerAction } from "../../runtime/core.ts";
import { OfferControl } from "../../runtime/offer-control.ts";
import { Reconciler } from "../../runtime/reconciler.ts";
import { type Now, toSteady } from "../../runtime/steady-time.ts";
import { splitCounter } from "../../runtime/survivors.ts";
import type { RunSpec } from "../definitions/types.ts";
import { RECONCILE_INTERVAL_MS, REVIVE_INTERVAL_MS } from "./limits.ts";
import type { Alarm, Job, JobProgress, JobsState, Run, RunState, Task } from "./model.ts";
import type { JobsPorts } from "./ports.ts";
import { WaitingRuns } from "./queue/waiting-runs.ts";
import type { JobsStoreEntry } from "./store-entries.ts";
import type { StoreRoom } from "./store-room.ts";

export interface Step extends Now {
  readonly state: JobsState;
  readonly ports: Pick<
    JobsPorts,
    "calendar" | "place" | "random" | "recordedRunId" | "secretVersion" | "quarantine"
  >;
  readonly guard: Guard;
  /** The principal whose request the step executes. */
  readonly user?: string | undefined;
  readonly room: StoreRoom;
  readonly writes: JobsStoreEntry[];
  readonly actions: SchedulerAction[];
}

const DEFAULT_ROLE = "*";

export const NO_PROGRESS: JobProgress = { schedules: {}, met: [], successCount: 0, failureCount: 0 };

export function newState(): JobsState {
  return {
    jobs: new Map(),
    runs: new Map(),
    runsByJob: new Map(),
    dependents: new Map(),
    successors: new Map(),
    replacements: new Map(),
    finishedSubmissions: new Map(),
    waiting: new WaitingRuns(),
    wantedRoles: new Set(),
    offerControl: new OfferControl([DEFAULT_ROLE], { repeatMs: REVIVE_INTERVAL_MS }),
    reconciler: new Reconciler(RECONCILE_INTERVAL_MS),
    alarms: [],
    scheduleAlarms: [],
    lastRunId: "",
    orphanedTasks: [],
  };
}

/** Returns the role whose offers the run's tasks use. */
export function roleOf({ role = DEFAULT_ROLE }: RunSpec): string {
  return role;
}

/** Undefined for a submission, and for the run of a deleted job. */
export function jobOf({ jobs }: JobsState, run: Pick<Run, "jobId" | "isSubmission">): Job | undefined {
  return run.isSubmission ? undefined : jobs.get(run.jobId);
}

export function setAlarm({ alarms, scheduleAlarms }: JobsState, alarm: Alarm): void {
  heapPush(alarm.kind === "schedule" ? scheduleAlarms : alarms, alarm, isEarlier);
}

export function isEarlier(a: Alarm, b: Alarm): boolean {
  return a.at < b.at;
}

export function saveProgress({ state, writes }: Step, job: Job, changed: Partial<JobProgress>): Job {
  const { id } = job.definition;
  const next = { ...job, progress: { ...job.progress, ...changed } };
  state.jobs.set(id, next);
  writes.push({ kind: "progress", id, value: next.progress });
  return next;
}

export function saveRun({ state, writes }: Step, runState: RunState, run: Run): void {
  runState.run = run;
  if (state.waiting.get(run.id) !== undefined) state.waiting.put(run);
  writes.push({ kind: "run", id: run.id, value: run });
}

/** Persists the task and updates the run's counters. */
export function saveTask(step: Step, runState: RunState, task: Task): void {
  setTask(runState, task, step.nowMs);
  step.writes.push({ kind: "task", runId: runState.run.id, index: task.index, value: task });
}

export function setTask(runState: RunState, task: Task, nowMs: number): void {
  updateCounters(runState, runState.tasks.get(task.index), -1);
  updateCounters(runState, task, 1);
  runState.tasks.set(task.index, task);
  if (task.phase === "waiting" && retryAtOf(task) <= nowMs) runState.ready.add(task.index);
  else runState.ready.delete(task.index);
}

/** The end of the task's backoff in steady time, or 0. */
export function retryAtOf(task: Task): number {
  return task.retryAt === undefined ? 0 : toSteady(task, task.retryAt);
}

function updateCounters(runState: RunState, task: Task | undefined, delta: 1 | -1): void {
  if (task === undefined || task.phase === "waiting") return;
  if (task.phase === "live") runState.live += delta;
  else runState.finished += delta;
  if (task.phase === "failed") runState.failed += delta;
}

/** `<job>_<run>.<index>.<attempt>` */
export function taskIdOf(
  { jobId, id }: Pick<Run, "id" | "jobId">,
  { index, attempt, idBase = 0 }: Pick<Task, "index" | "attempt" | "idBase">,
): string {
  return `${jobId}_${id}.${index}.${idBase + attempt}`;
}

export interface ParsedTaskId {
  readonly runId: string;
  readonly index: number;
  readonly attempt: number;
  readonly idBase?: number;
}

export function parseTaskId(taskId: string): ParsedTaskId | undefined {
  const match = /_(\d{14}[A-Za-z0-9]{5})\.(\d+)\.(\d+)$/.exec(taskId);
  if (match === null) return undefined;
  const { count: attempt, ...base } = splitCounter(Number(match[3]));
  return { runId: match[1] ?? "", index: Number(match[2]), attempt, ...base };
}
