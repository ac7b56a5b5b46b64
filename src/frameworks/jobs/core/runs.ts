// The run lifecycle: create, stop, finish and delete. A run's result and its effect on dependent jobs are persisted
// atomically, so dependents are triggered exactly once.

import { endCodeOf } from "../../../kernel/declarations/end-code.ts";
import type { KillReason } from "../../../kernel/declarations/kill-cause.ts";
import { skipAt } from "../../../kernel/declarations/skips.ts";
import { below } from "../../../kernel/random.ts";
import { toSteady, withSkew } from "../../runtime/steady-time.ts";
import { hasDisabledDependency } from "../definitions/dependencies.ts";
import { withDefaultTimeLimit } from "../definitions/namespaces.ts";
import type { RunParameters } from "../definitions/types.ts";
import { surplusRuns } from "./history.ts";
import { launchDeadlineOf, NO_DEADLINE, setLaunchAlarm } from "./launch-deadline.ts";
import { CLOCK_AHEAD_MS_MAX } from "./limits.ts";
import type { Job, JobsState, JobsView, Run, RunCause, RunResult, RunState, Task } from "./model.ts";
import { writersAmong } from "./one-writer.ts";
import { parentParameters, withParameters } from "./parameters.ts";
import { initialDigest } from "./pins/image-digest.ts";
import { recordSkip } from "./skips.ts";
import {
  jobOf,
  retryAtOf,
  roleOf,
  type Step,
  saveProgress,
  saveRun,
  saveTask,
  setAlarm,
  taskIdOf,
} from "./step.ts";
import { addToHistory, expiredSubmissions, removeFromHistory } from "./submissions/retention.ts";

const SECOND_MS = 1_000;
const ID_ALPHABET = "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz";
const ID_SUFFIX_LENGTH = 5;

export interface RunRequest extends Pick<Run, "isSubmission" | "after" | "hold"> {
  readonly cause: RunCause;
  readonly parameters?: RunParameters;
  readonly replaces?: readonly string[];
}

export function createRun(step: Step, { definition, progress }: Job, request: RunRequest): Run {
  const { state, wallMs } = step;
  const { parameters, ...cause } = request;
  const next = {
    jobId: definition.id,
    work: withDefaultTimeLimit(
      definition.id,
      withParameters(definition.run, parameters),
      step.room.namespaces,
    ),
  };
  const writers =
    request.cause.kind === "request" ? [] : writersAmong(state, activeRuns(state, definition.id), next);
  const createdBy = (request.cause.kind === "request" ? step.user : undefined) ?? progress.createdBy;
  const run: Run = withSkew(
    {
      id: step.ports.recordedRunId?.(definition.id, request.cause) ?? newRunId(step),
      ...next,
      ...initialDigest(definition),
      createdAt: wallMs,
      ...(createdBy === undefined ? {} : { createdBy }),
      launchBy: launchDeadlineOf(definition, { createdAt: wallMs, cause: request.cause }),
      ...(writers.length > 0 && { replaces: writers }),
      ...cause,
    },
    step,
  );
  const runState = addRun(state, run);
  step.room.onCreated(run);
  saveRun(step, runState, run);
  refreshWaiting(step, runState);
  return run;
}

function newRunId({ state, ports, wallMs }: Step): string {
  const [current, last] = [
    ports.calendar.formatTimestamp(wallMs),
    state.lastRunId.slice(0, -ID_SUFFIX_LENGTH),
  ];
  const isBehind = last > current && last < ports.calendar.formatTimestamp(wallMs + CLOCK_AHEAD_MS_MAX);
  const timestamp = isBehind ? last : current;
  const randomCharacter = (): string => ID_ALPHABET.charAt(below(ports.random, ID_ALPHABET.length));
  for (;;) {
    const id = timestamp + Array.from({ length: ID_SUFFIX_LENGTH }, randomCharacter).join("");
    if (!state.runs.has(id)) return id;
  }
}

/** Otherwise a run could be held for a week, and then pass all that have waited for resources. */
export function queuedNow({ nowMs }: Step, run: Run): Pick<Run, "deferredMs"> {
  return { deferredMs: Math.max(0, nowMs - toSteady(run, run.createdAt)) };
}

/** Adds a run without tasks to the state. */
export function addRun(state: JobsState, run: Run): RunState {
  const runState: RunState = { run, tasks: new Map(), live: 0, finished: 0, failed: 0, ready: new Set() };
  state.runs.set(run.id, runState);
  if (run.id > state.lastRunId) state.lastRunId = run.id;
  const runs = state.runsByJob.get(run.jobId) ?? new Set();
  if (!run.isSubmission) state.runsByJob.set(run.jobId, runs.add(run.id));
  if (run.replaces !== undefined && run.end === undefined)
    state.replacements.set(run.jobId, (state.replacements.get(run.jobId) ?? new Set()).add(run.id));
  setLaunchAlarm(state, run);
  return runState;
}

/** Returns the job's unfinished runs, oldest first. */
export function activeRuns({ runs, runsByJob }: JobsView, jobId: string): readonly RunState[] {
  const all = [...(runsByJob.get(jobId) ?? [])].flatMap((id) => runs.get(id) ?? []);
  return all.filter(({ run }) => run.end === undefined);
}

/** Updates the run's membership in `waiting`, and revives offers if it has just become launchable. */
export function refreshWaiting(step: Step, runState: RunState): void {
  const { state } = step;
  const { id } = runState.run;
  if (!canLaunch(state, runState)) state.waiting.delete(id);
  else if (state.waiting.get(id) === undefined) {
    state.waiting.put(runState.run);
    const role = roleOf(runState.run.work);
    state.wantedRoles.add(role);
    state.offerControl.request(role);
  }
}

/** Visits every group of waiting runs, so it is not part of each step. */
export function refreshWantedRoles(state: JobsState): void {
  state.wantedRoles = new Set(state.waiting.groups().flatMap(({ task }) => task.role ?? []));
}

export function canLaunch(state: JobsState, runState: RunState): boolean {
  const { run } = runState;
  if ((run.end ?? run.stopping ?? run.hold ?? run.after) !== undefined || launchableCount(runState) <= 0)
    return false;
  return !(run.replaces ?? []).some((id) => isActive(state, id));
}

/** The number of tasks that are due and within the run's limit of concurrent tasks. */
export function launchableCount({ run, live, finished, ready, tasks }: RunState): number {
  const { instances, parallel = instances, gang } = run.work;
  if (gang === true) return finished < instances && ready.size + finished === tasks.size ? instances : 0;
  return Math.min(parallel - live, ready.size + instances - tasks.size);
}

/** Whether the run's tasks must end: it is being stopped, or it is a gang that starts again. */
export function isEnding({ run, tasks, live, finished }: RunState): boolean {
  return run.stopping !== undefined || (run.work.gang === true && tasks.size > live + finished);
}

/** For a run that `isEnding`. An earlier release stored no reason with a stopping run. */
export function endingReason({ run }: RunState): KillReason {
  return run.stopping === undefined ? { cause: "gang-member-ended" } : (run.kill ?? { cause: "framework" });
}

function isActive({ runs }: JobsState, runId: string): boolean {
  const runState = runs.get(runId);
  return runState !== undefined && runState.run.end === undefined;
}

/** Kills the run's tasks. The run finishes when all of them have terminated. */
export function stopRun(step: Step, runState: RunState, stopping: RunResult, kill: KillReason): void {
  if (runState.run.end !== undefined || runState.run.stopping !== undefined) return;
  saveRun(step, runState, { ...runState.run, stopping, kill });
  refreshWaiting(step, runState);
  killTasks(step, runState, kill);
  finishRunIfDone(step, runState);
}

export function killTasks(step: Step, { run, tasks }: RunState, reason: KillReason): void {
  for (const task of tasks.values()) {
    const { phase, agentId } = task;
    if (phase === "live") step.actions.push({ kind: "kill", taskId: taskIdOf(run, task), agentId, reason });
  }
}

/** Call this whenever one of the run's tasks terminates. */
export function finishRunIfDone(step: Step, runState: RunState): void {
  const { run, live, finished, failed } = runState;
  if (run.end !== undefined || live > 0) return;
  if (run.stopping !== undefined) finishRun(step, runState, run.stopping);
  else if (finished >= run.work.instances) finishRun(step, runState, resultOf(runState, failed));
}

function resultOf({ run, tasks }: RunState, failed: number): RunResult {
  if (failed === 0) return { outcome: "succeeded" };
  const first = tasks.values().find(({ phase }) => phase === "failed");
  const summary = run.work.instances === 1 ? "" : `${failed} of ${run.work.instances} tasks failed; `;
  const taskPrefix = summary === "" ? "" : `task ${first?.index}: `;
  return failedBy(first, summary + taskPrefix);
}

/** The result of a run that has failed because of the task. */
export function failedBy(task: Task | undefined, prefix: string): RunResult {
  const cause = task && endCodeOf(task);
  return {
    outcome: "failed",
    message: prefix + (task?.message ?? task?.state ?? ""),
    ...(cause && { cause }),
  };
}

function finishRun(step: Step, runState: RunState, result: RunResult): void {
  const { state, wallMs } = step;
  const { jobId } = runState.run;
  saveRun(step, runState, { ...runState.run, end: { ...result, at: wallMs } });
  state.waiting.delete(runState.run.id);
  notifySuccessors(step, runState.run);
  if (runState.run.isSubmission) {
    addToHistory(state, runState.run);
    for (const id of expiredSubmissions(state, step.nowMs)) deleteRun(step, id);
    for (const id of step.room.onFinished(state, runState)) deleteRun(step, id);
    return;
  }
  refreshReplacements(step, jobId);
  const job = state.jobs.get(jobId);
  if (job === undefined) {
    deleteRun(step, runState.run.id);
    return;
  }
  recordResult(step, job, result);
  for (const id of surplusRuns(step, jobId, runState.run)) deleteRun(step, id);
  for (const id of step.room.onFinished(state, runState)) deleteRun(step, id);
  if (result.outcome === "succeeded") startDependents(step, jobId, runState.run.id);
  else
    for (const id of state.dependents.get(jobId) ?? [])
      recordSkip(step, id, skipAt(wallMs, "dependency-failed", jobId));
}

function refreshReplacements(step: Step, jobId: string): void {
  const { runs, replacements } = step.state;
  const ids = replacements.get(jobId) ?? new Set();
  for (const id of ids) {
    const runState = runs.get(id);
    if (runState === undefined || runState.run.end !== undefined) ids.delete(id);
    else refreshWaiting(step, runState);
  }
  if (ids.size === 0) replacements.delete(jobId);
}

/** A failure spreads through alarms, because a chain of submissions can be too long for one step. */
function notifySuccessors(step: Step, { id, end }: Run): void {
  const { state, nowMs } = step;
  for (const runId of state.successors.get(id) ?? []) {
    const successor = state.runs.get(runId);
    if (end?.outcome !== "succeeded") setAlarm(state, { at: nowMs, kind: "predecessors", runId });
    else if (successor !== undefined) dropSucceededPredecessors(step, successor);
  }
}

export function dropSucceededPredecessors(step: Step, runState: RunState): void {
  const { after: before = [], ...run } = runState.run;
  const after = before.filter((id) => step.state.runs.get(id)?.run.end?.outcome !== "succeeded");
  if (after.length === before.length) return;
  saveRun(step, runState, { ...run, ...(after.length > 0 ? { after } : queuedNow(step, run)) });
  refreshWaiting(step, runState);
}

export function recordResult(step: Step, job: Job, { outcome }: RunResult): void {
  const { successCount, failureCount, stoppedCount = 0 } = job.progress;
  const { wallMs } = step;
  if (outcome === "succeeded")
    saveProgress(step, job, { successCount: successCount + 1, lastSuccessAt: wallMs });
  else
    saveProgress(step, job, {
      failureCount: failureCount + 1,
      lastFailureAt: wallMs,
      ...(outcome === "stopped" && { stoppedCount: stoppedCount + 1 }),
    });
}

/** @param runId the run that succeeded, unless the job was only marked as successful */
export function startDependents(step: Step, jobId: string, runId?: string): void {
  for (const id of step.state.dependents.get(jobId) ?? []) {
    const job = step.state.jobs.get(id);
    if (job === undefined || hasDisabledDependency(job.definition.dependencies)) continue;
    const met = new Set([...job.progress.met, jobId]);
    const isComplete = job.definition.dependencies.every((dependency) => met.has(dependency.id));
    const runs = new Map(job.progress.metRuns?.filter(([parent]) => met.has(parent) && parent !== jobId));
    if (runId !== undefined) runs.set(jobId, runId);
    const progress = isComplete ? { met: [], metRuns: [] } : { met: [...met], metRuns: [...runs] };
    const next = saveProgress(step, job, progress);
    if (isComplete && (step.room.allowsOverlap(id) || activeRuns(step.state, id).length === 0))
      createRun(step, next, { cause: { kind: "dependencies" }, parameters: parentParameters(runs, jobId) });
    else if (isComplete) recordSkip(step, id, skipAt(step.wallMs, "store-full"));
  }
}

/** Deletes the run. Its task keys are deleted in batches, because they may not fit into one transaction. */
export function deleteRun(step: Step, runId: string): void {
  const { state, writes, nowMs } = step;
  const runState = state.runs.get(runId);
  if (runState === undefined) return;
  state.runs.delete(runId);
  state.waiting.delete(runId);
  state.successors.delete(runId);
  for (const id of runState.run.after ?? []) state.successors.get(id)?.delete(runId);
  removeFromHistory(state, runState.run);
  const others = state.runsByJob.get(runState.run.jobId);
  others?.delete(runId);
  if (others?.size === 0) state.runsByJob.delete(runState.run.jobId);
  writes.push({ kind: "run", id: runId, value: undefined });
  for (const index of runState.tasks.keys()) state.orphanedTasks.push({ runId, index });
  if (runState.tasks.size > 0) setAlarm(state, { at: nowMs, kind: "delete-orphans" });
}

/**
 * Fails the run if it has launched no task by its launch deadline. The job's current deadline applies if that is later,
 * because earlier releases gave every run one.
 */
export function handleLaunchTimeout(step: Step, runState: RunState): void {
  const { run, tasks } = runState;
  if (run.end !== undefined || tasks.size > 0 || run.launchBy === NO_DEADLINE) return;
  const job = jobOf(step.state, run);
  const launchBy = job === undefined ? run.launchBy : launchDeadlineOf(job.definition, run);
  if (launchBy > run.launchBy) {
    saveRun(step, runState, { ...run, launchBy });
    setLaunchAlarm(step.state, runState.run);
    return;
  }
  const seconds = Math.round((runState.run.launchBy - runState.run.createdAt) / SECOND_MS);
  const earlier = runState.run.replaces?.find((id) => isActive(step.state, id));
  const reason = earlier === undefined ? "" : `, because run ${earlier} had not finished`;
  stopRun(
    step,
    runState,
    {
      outcome: "failed",
      message: `no task could be launched within ${seconds} s${reason}`,
      cause: "launch-deadline",
    },
    { cause: "start-timeout" },
  );
}

/** Records the end of an attempt, then schedules a retry or finishes the run if it is complete. */
export function finishAttempt(step: Step, runState: RunState, task: Task): void {
  saveTask(step, runState, task);
  step.state.reconciler.confirm(taskIdOf(runState.run, task));
  const at = retryAtOf(task);
  if (at > step.nowMs) setAlarm(step.state, { at, kind: "retry", runId: runState.run.id, index: task.index });
  refreshWaiting(step, runState);
  finishRunIfDone(step, runState);
}
