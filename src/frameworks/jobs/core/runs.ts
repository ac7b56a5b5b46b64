// The run lifecycle: create, stop, finish and delete. A run's result and its effect on dependent jobs are persisted
// atomically, so dependents are triggered exactly once.
import { below } from "../../../kernel/random.ts";
import type { Work } from "../definitions/types.ts";
import { ENDED_RUNS_MAX, REVIVE_AGAIN_MS } from "./limits.ts";
import type { Ending, Job, JobsState, Run, RunCause, RunInHand, Task } from "./model.ts";
import { keepProgress, keepRun, keepTask, roleOf, setAlarm, type Turn, taskIdOf } from "./turn.ts";

const SECOND_MS = 1_000;
const LETTERS = "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz";
const DRAWN_LETTERS = 5;

export interface RunRequest {
  readonly cause: RunCause;
  /** An upper bound for the launch deadline, in addition to the job's `maxLaunchDelay`. */
  readonly launchBy?: number;
  readonly replaces?: readonly string[];
}

export function makeRun(turn: Turn, { definition }: Job, request: RunRequest): Run {
  const { state, nowMs } = turn;
  const { launchBy = Number.POSITIVE_INFINITY, ...cause } = request;
  const run: Run = {
    id: newId(turn),
    jobId: definition.id,
    work: definition.run,
    createdAt: nowMs,
    launchBy: Math.min(nowMs + definition.run.maxLaunchDelay * SECOND_MS, launchBy),
    ...cause,
  };
  const hand = addRun(state, run);
  keepRun(turn, hand, run);
  refreshWaiting(turn, hand);
  return run;
}

function newId({ state, ports, nowMs }: Turn): string {
  const draw = (): string => LETTERS.charAt(below(ports.random, LETTERS.length));
  for (;;) {
    const id = ports.calendar.stamp(nowMs) + Array.from({ length: DRAWN_LETTERS }, draw).join("");
    if (!state.runs.has(id)) return id;
  }
}

/** Adds a run without tasks to the state. */
export function addRun(state: JobsState, run: Run): RunInHand {
  const hand: RunInHand = { run, tasks: new Map(), live: 0, over: 0, failed: 0, ready: new Set() };
  state.runs.set(run.id, hand);
  const runs = state.runsOf.get(run.jobId) ?? new Set();
  state.runsOf.set(run.jobId, runs.add(run.id));
  if (run.end === undefined) setAlarm(state, { at: run.launchBy, kind: "launch-by", runId: run.id });
  return hand;
}

/** Returns the job's unfinished runs, oldest first. */
export function activeRuns({ runs, runsOf }: JobsState, jobId: string): readonly RunInHand[] {
  const all = [...(runsOf.get(jobId) ?? [])].flatMap((id) => runs.get(id) ?? []);
  return all.filter(({ run }) => run.end === undefined);
}

/** Updates the run's membership in `waiting`, and revives offers if it has just become launchable. */
export function refreshWaiting(turn: Turn, hand: RunInHand): void {
  const { state } = turn;
  const { id } = hand.run;
  if (!canLaunch(state, hand)) state.waiting.delete(id);
  else if (!state.waiting.has(id)) {
    state.waiting.add(id);
    joinRole(turn, roleOf(hand.run.work));
    askForOffers(turn);
  }
}

/** Roles are never removed, because another run may need them soon. */
function joinRole({ state, actions }: Turn, role: string): void {
  if (state.roles.has(role)) return;
  state.roles.add(role);
  actions.push({ kind: "roles", roles: [...state.roles] });
}

export function askForOffers({ state, actions, nowMs }: Turn): void {
  actions.push({ kind: "revive", roles: [] });
  if (state.isReviving) return;
  state.isReviving = true;
  setAlarm(state, { at: nowMs + REVIVE_AGAIN_MS, kind: "revive-again" });
}

export function canLaunch(state: JobsState, { run, live, ready, tasks }: RunInHand): boolean {
  if (run.end !== undefined || run.stopping !== undefined || live >= parallelOf(run.work)) return false;
  if (ready.size === 0 && tasks.size >= run.work.instances) return false;
  return !(run.replaces ?? []).some((id) => isActive(state, id));
}

function parallelOf({ parallel, instances }: Work): number {
  return parallel ?? instances;
}

function isActive({ runs }: JobsState, runId: string): boolean {
  const hand = runs.get(runId);
  return hand !== undefined && hand.run.end === undefined;
}

/** Kills the run's tasks. The run finishes when all of them have terminated. */
export function stopRun(turn: Turn, hand: RunInHand, stopping: Ending): void {
  if (hand.run.end !== undefined || hand.run.stopping !== undefined) return;
  keepRun(turn, hand, { ...hand.run, stopping });
  refreshWaiting(turn, hand);
  killTasks(turn, hand);
  endIfOver(turn, hand);
}

export function killTasks(turn: Turn, { run, tasks }: RunInHand): void {
  for (const { phase, index, attempt, agentId } of tasks.values()) {
    if (phase === "live") turn.actions.push({ kind: "kill", taskId: taskIdOf(run, index, attempt), agentId });
  }
}

/** Call this whenever one of the run's tasks terminates. */
export function endIfOver(turn: Turn, hand: RunInHand): void {
  const { run, live, over, failed } = hand;
  if (run.end !== undefined || live > 0) return;
  if (run.stopping !== undefined) endRun(turn, hand, run.stopping);
  else if (over >= run.work.instances) endRun(turn, hand, endingOf(hand, failed));
}

function endingOf({ run, tasks }: RunInHand, failed: number): Ending {
  if (failed === 0) return { outcome: "succeeded" };
  const first = [...tasks.values()].find(({ phase }) => phase === "failed");
  const which = run.work.instances === 1 ? "" : `${failed} of ${run.work.instances} tasks failed; `;
  const of = which === "" ? "" : `task ${first?.index}: `;
  return { outcome: "failed", message: `${which}${of}${first?.message ?? first?.state ?? ""}` };
}

function endRun(turn: Turn, hand: RunInHand, ending: Ending): void {
  const { state, nowMs } = turn;
  const { jobId } = hand.run;
  keepRun(turn, hand, { ...hand.run, end: { ...ending, at: nowMs } });
  state.waiting.delete(hand.run.id);
  const job = state.jobs.get(jobId);
  if (job === undefined) {
    forgetRun(turn, hand.run.id);
    return;
  }
  countEnd(turn, job, ending);
  for (const next of activeRuns(state, jobId)) refreshWaiting(turn, next);
  forgetOldest(turn, jobId);
  if (ending.outcome === "succeeded") startDependents(turn, jobId);
}

export function countEnd(turn: Turn, job: Job, { outcome }: Ending): void {
  const { successCount, failureCount } = job.progress;
  const { nowMs } = turn;
  if (outcome === "succeeded")
    keepProgress(turn, job, { successCount: successCount + 1, lastSuccessAt: nowMs });
  else keepProgress(turn, job, { failureCount: failureCount + 1, lastFailureAt: nowMs });
}

export function startDependents(turn: Turn, jobId: string): void {
  for (const id of turn.state.dependents.get(jobId) ?? []) {
    const job = turn.state.jobs.get(id);
    if (job === undefined) continue;
    const met = new Set([...job.progress.met, jobId]);
    const isComplete = job.definition.dependencies.every((dependency) => met.has(dependency.id));
    const next = keepProgress(turn, job, { met: isComplete ? [] : [...met] });
    if (isComplete) makeRun(turn, next, { cause: { kind: "dependencies" } });
  }
}

function forgetOldest(turn: Turn, jobId: string): void {
  const { runs, runsOf } = turn.state;
  const ended = [...(runsOf.get(jobId) ?? [])].filter((id) => runs.get(id)?.run.end !== undefined);
  const succeeded = ended.filter((id) => runs.get(id)?.run.end?.outcome === "succeeded");
  const others = ended.filter((id) => !succeeded.includes(id));
  for (const list of [succeeded, others]) {
    for (const id of list.slice(0, Math.max(0, list.length - ENDED_RUNS_MAX))) forgetRun(turn, id);
  }
}

/** Deletes the run. Its task keys are deleted in batches, because they may not fit into one transaction. */
export function forgetRun(turn: Turn, runId: string): void {
  const { state, kept, nowMs } = turn;
  const hand = state.runs.get(runId);
  if (hand === undefined) return;
  state.runs.delete(runId);
  state.waiting.delete(runId);
  const others = state.runsOf.get(hand.run.jobId);
  others?.delete(runId);
  if (others?.size === 0) state.runsOf.delete(hand.run.jobId);
  kept.push({ kind: "run", id: runId, value: undefined });
  for (const index of hand.tasks.keys()) state.leftovers.push({ runId, index });
  if (hand.tasks.size > 0) setAlarm(state, { at: nowMs, kind: "tidy" });
}

/** Fails the run if it has launched no task by its launch deadline. */
export function giveUpLaunch(turn: Turn, hand: RunInHand): void {
  if (hand.run.end !== undefined || hand.tasks.size > 0) return;
  const seconds = Math.round((hand.run.launchBy - hand.run.createdAt) / SECOND_MS);
  stopRun(turn, hand, { outcome: "failed", message: `no task could be launched within ${seconds} s` });
}

/** Records the end of an attempt, then schedules a retry or finishes the run if it is complete. */
export function endTask(turn: Turn, hand: RunInHand, task: Task): void {
  keepTask(turn, hand, task);
  turn.state.unclear.delete(taskIdOf(hand.run, task.index, task.attempt));
  if (task.retryAt !== undefined && task.retryAt > turn.nowMs) {
    const { index, retryAt } = task;
    setAlarm(turn.state, { at: retryAt, kind: "retry", runId: hand.run.id, index });
  }
  refreshWaiting(turn, hand);
  endIfOver(turn, hand);
}
