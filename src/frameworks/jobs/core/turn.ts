// One step of the jobs core: the state that it modifies, the entries to persist, and the scheduler calls to send
// afterwards.
import { heapPush } from "../../../kernel/heap.ts";
import type { SchedulerAction } from "../../runtime/core.ts";
import type { Work } from "../definitions/types.ts";
import type { Kept } from "./kept.ts";
import type { Alarm, Job, JobProgress, JobsState, Run, RunInHand, Task } from "./model.ts";
import type { JobsPorts } from "./ports.ts";

export interface Turn {
  readonly state: JobsState;
  readonly ports: Pick<JobsPorts, "calendar" | "place" | "random">;
  /** Wall clock time. */
  readonly nowMs: number;
  readonly kept: Kept[];
  readonly actions: SchedulerAction[];
}

const ANY_ROLE = "*";

export const NO_PROGRESS: JobProgress = { schedules: {}, met: [], successCount: 0, failureCount: 0 };

export function newState(): JobsState {
  return {
    jobs: new Map(),
    runs: new Map(),
    runsOf: new Map(),
    dependents: new Map(),
    waiting: new Set(),
    roles: new Set([ANY_ROLE]),
    isReviving: false,
    alarms: [],
    unclear: new Set(),
    isAsking: false,
    leftovers: [],
  };
}

/** Returns the role whose offers the run's tasks use. */
export function roleOf({ role = ANY_ROLE }: Work): string {
  return role;
}

export function setAlarm({ alarms }: JobsState, alarm: Alarm): void {
  heapPush(alarms, alarm, isEarlier);
}

export function isEarlier(a: Alarm, b: Alarm): boolean {
  return a.at < b.at;
}

export function keepProgress({ state, kept }: Turn, job: Job, changed: Partial<JobProgress>): Job {
  const { id } = job.definition;
  const next = { ...job, progress: { ...job.progress, ...changed } };
  state.jobs.set(id, next);
  kept.push({ kind: "progress", id, value: next.progress });
  return next;
}

export function keepRun({ kept }: Turn, hand: RunInHand, run: Run): void {
  hand.run = run;
  kept.push({ kind: "run", id: run.id, value: run });
}

/** Persists the task and updates the run's counters. */
export function keepTask(turn: Turn, hand: RunInHand, task: Task): void {
  setTask(hand, task, turn.nowMs);
  turn.kept.push({ kind: "task", runId: hand.run.id, index: task.index, value: task });
}

export function setTask(hand: RunInHand, task: Task, nowMs: number): void {
  count(hand, hand.tasks.get(task.index), -1);
  count(hand, task, 1);
  hand.tasks.set(task.index, task);
  if (task.phase === "waiting" && (task.retryAt ?? 0) <= nowMs) hand.ready.add(task.index);
  else hand.ready.delete(task.index);
}

function count(hand: RunInHand, task: Task | undefined, by: 1 | -1): void {
  if (task === undefined || task.phase === "waiting") return;
  if (task.phase === "live") hand.live += by;
  else hand.over += by;
  if (task.phase === "failed") hand.failed += by;
}

/** `<job>_<run>.<index>.<attempt>` */
export function taskIdOf({ jobId, id }: Pick<Run, "id" | "jobId">, index: number, attempt: number): string {
  return `${jobId}_${id}.${index}.${attempt}`;
}

export interface TaskName {
  readonly runId: string;
  readonly index: number;
  readonly attempt: number;
}

export function nameOfTask(taskId: string): TaskName | undefined {
  const match = /_(\d{14}[A-Za-z0-9]{5})\.(\d+)\.(\d+)$/.exec(taskId);
  if (match === null) return undefined;
  return { runId: match[1] ?? "", index: Number(match[2]), attempt: Number(match[3]) };
}
