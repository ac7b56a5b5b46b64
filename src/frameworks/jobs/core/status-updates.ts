// Handles task status updates: kills tasks that should not be running, and retries failed tasks according to the
// restart policy.

import { isOnCeph } from "../../../contract/named-volumes.ts";
import type { TaskStatus } from "../../../contract/types.ts";
import { shownName } from "../../../kernel/agents/name.ts";
import { type KillReason, killReason } from "../../../kernel/declarations/kill-cause.ts";
import {
  endFields,
  isAtNamespaceLimit,
  isWrongArchitecture,
  taskEndOf,
} from "../../../kernel/declarations/launch-failure.ts";
import { type SkipReason, skipAt } from "../../../kernel/declarations/skips.ts";
import { maxOf } from "../../../kernel/lists.ts";
import { isTerminal } from "../../../kernel/task-states.ts";
import { toSteady, withSkew } from "../../runtime/steady-time.ts";
import { neverLaunched } from "../../shared/tasks/lost-launch.ts";
import type { RestartSpec, RunSpec } from "../definitions/types.ts";
import { mayWriteSharedFiles, volumeRequestsOfJob } from "../definitions/volumes.ts";
import { GPU_RETRY_MS, LOST_LAUNCHES_MAX, NAMESPACE_LIMIT_RETRY_MS, UNREACHABLE_MS_MAX } from "./limits.ts";
import type { JobsState, RunState, Task } from "./model.ts";
import { hasExclusiveStorage } from "./one-writer.ts";
import { acceptDigest, asMismatch } from "./pins/image-digest.ts";
import {
  endingReason,
  failedBy,
  finishAttempt,
  isEnding,
  killTasks,
  refreshWaiting,
  stopRun,
} from "./runs.ts";
import { recordRunSkip } from "./skips.ts";
import { parseTaskId, type Step, saveProgress, saveTask, setAlarm, taskIdOf } from "./step.ts";

const SECOND_MS = 1_000;
const UNSTARTED = { isUnstarted: true } as const;
const DRAINED = { cause: "agent-drained" } as const;

/** Terminal states caused by the agent or the cluster rather than by the task. */
const LOST_STATES: ReadonlySet<string> = new Set([
  "TASK_LOST",
  "TASK_DROPPED",
  "TASK_GONE",
  "TASK_GONE_BY_OPERATOR",
  "TASK_UNKNOWN",
]);

export function handleStatusUpdate(step: Step, status: TaskStatus): void {
  const taskId = status.task_id.value;
  step.state.reconciler.confirm(taskId);
  const found = withReturned(step, findTask(step, taskId), status);
  const isFinished = isTerminal(status.state) || status.state === "TASK_UNKNOWN";
  if (found?.task.phase !== "live") {
    if (!isFinished && status.state !== "TASK_UNREACHABLE")
      step.actions.push(killAction(status, { cause: "superseded" }));
    return;
  }
  const { runState, task } = found;
  const isOnDigest = acceptDigest(step, runState, status);
  if (isFinished)
    handleTerminalStatus(step, runState, task, isOnDigest ? status : asMismatch(status, runState.run));
  else if (status.state === "TASK_UNREACHABLE") markUnreachable(step, runState, task);
  else {
    updateTaskState(step, runState, task, status);
    if (status.state === "TASK_KILLING") return;
    if (isEnding(runState)) step.actions.push(killAction(status, endingReason(runState)));
    else if (!isOnDigest) step.actions.push(killAction(status, { cause: "image-mismatch" }));
  }
}

interface Found {
  readonly runState: RunState;
  readonly task: Task;
}

/** An attempt that was given up as unreachable continues if it returns before its place is taken or its run ends. */
function withReturned(step: Step, found: Found | undefined, { state }: TaskStatus): Found | undefined {
  if (found?.task.state !== "TASK_LOST" || state === "TASK_LOST" || state === "TASK_UNREACHABLE")
    return found;
  const { runState } = found;
  const { end, stopping, work } = runState.run;
  const hasRoom = isTerminal(state) || runState.live < (work.parallel ?? work.instances);
  if (end !== undefined || stopping !== undefined || work.gang === true || !hasRoom) return found;
  const { message: _message, endedAt: _endedAt, retryAt: _retryAt, ...rest } = found.task;
  const task: Task = { ...rest, phase: "live", state: "TASK_UNREACHABLE" };
  saveTask(step, runState, task);
  refreshWaiting(step, runState);
  return { runState, task };
}

/** Matches only the latest attempt. */
function findTask({ state }: Step, taskId: string): Found | undefined {
  const parsed = parseTaskId(taskId);
  const runState = parsed && state.runs.get(parsed.runId);
  const task = parsed && runState?.tasks.get(parsed.index);
  if (runState === undefined || task === undefined || taskIdOf(runState.run, task) !== taskId)
    return undefined;
  return { runState, task };
}

function endedMember(task: Task): KillReason {
  return killReason("gang-member-ended", `task ${task.index} on ${shownName(task)}`);
}

function killAction({ task_id, agent_id }: TaskStatus, reason: KillReason) {
  const agent = agent_id === undefined ? {} : { agentId: agent_id.value };
  return { kind: "kill", taskId: task_id.value, ...agent, reason } as const;
}

function updateTaskState(step: Step, runState: RunState, task: Task, status: TaskStatus): void {
  const { state } = status;
  if (task.state === state && task.unreachableSince === undefined) return;
  // TASK_RUNNING follows as soon as this update is acknowledged, so a write would only delay it.
  if (state === "TASK_STARTING" && task.state === "TASK_STAGING") return;
  const { unreachableSince: _, ...rest } = task;
  const started = state === "TASK_RUNNING" ? { startedAt: task.startedAt ?? step.wallMs } : {};
  saveTask(step, runState, {
    ...rest,
    state,
    ...started,
    ...(state === "TASK_KILLING" && taskEndOf(status)),
  });
}

function markUnreachable(step: Step, runState: RunState, task: Task): void {
  const lost = { ...task, state: "TASK_UNREACHABLE", unreachableSince: task.unreachableSince ?? step.nowMs };
  if (isOverdue(step, runState, lost)) giveUp(step, runState, lost);
  else if (task.unreachableSince === undefined) {
    saveTask(step, runState, lost);
    setUnreachableAlarm(step.state, runState, lost);
    const timeout = unreachableTimeout(step.state, runState, lost.unreachableSince);
    if (typeof timeout !== "number")
      recordRunSkip(step, runState.run, skipAt(step.wallMs, timeout, shownName(task)));
  } else if (runState.run.stopping !== undefined) {
    // The masters respond to a kill with this status, and a stop can shorten the timeout.
    setUnreachableAlarm(step.state, runState, lost);
  }
}

/** Sets the unreachable timeout if the task is unreachable. */
export function setUnreachableAlarm(
  state: JobsState,
  runState: RunState,
  { index, unreachableSince }: Task,
): void {
  if (unreachableSince === undefined) return;
  const at = giveUpAt(state, runState, unreachableSince);
  if (Number.isFinite(at)) setAlarm(state, { at, kind: "unreachable", runId: runState.run.id, index });
}

function giveUpAt(state: JobsState, runState: RunState, unreachableSince: number): number {
  const timeout = unreachableTimeout(state, runState, unreachableSince);
  return typeof timeout === "number" ? unreachableSince + timeout : Number.POSITIVE_INFINITY;
}

/** Returns milliseconds, or the reason why the run waits for the agent without a timeout. */
function unreachableTimeout(state: JobsState, runState: RunState, since: number): number | SkipReason {
  const { run } = runState;
  const { gang, restart, unreachableStrategy } = run.work;
  const strategy = unreachableStrategy ?? (hasExclusiveStorage(state, run) ? "disabled" : undefined);
  if (strategy === "disabled") return "replacement-disabled";
  const mayRetry = retryObstacle(restart, 0, toSteady(run, run.createdAt), since) === null;
  const isDispensable = gang === true && (mayRetry || isEnding(runState));
  // The next attempt needs the same agent, where it would start while the old tasks are still being killed.
  if (
    isDispensable &&
    run.stopping === undefined &&
    !volumeRequestsOfJob(run.jobId, run.work).every(isOnCeph)
  )
    return "data-unreachable";
  if (strategy !== undefined) return strategy.inactiveAfterSeconds * SECOND_MS;
  // A gang's other tasks are idle meanwhile, so it waits only to keep two attempts from writing to the same files.
  return isDispensable && !mayWriteSharedFiles(run.work) ? 0 : UNREACHABLE_MS_MAX;
}

/** Asks the masters first, because the agent may have returned while the scheduler was down or disconnected. */
export function handleUnreachableTimeout(step: Step, runState: RunState, task: Task): void {
  if (task.phase !== "live" || !isOverdue(step, runState, task)) return;
  const ref = { taskId: taskIdOf(runState.run, task), agentId: task.agentId };
  step.state.reconciler.request(ref);
  step.state.reconciler.expect(ref, step.nowMs);
}

function isOverdue({ state, nowMs }: Step, runState: RunState, { unreachableSince }: Task): boolean {
  return unreachableSince !== undefined && nowMs >= giveUpAt(state, runState, unreachableSince);
}

function giveUp(step: Step, runState: RunState, task: Task): void {
  const minutes = Math.floor((step.nowMs - (task.unreachableSince ?? step.nowMs)) / 60 / SECOND_MS);
  const message = `the agent was unreachable${minutes > 0 ? ` for ${minutes} min` : ""}`;
  handleTerminalStatus(step, runState, task, {
    task_id: { value: taskIdOf(runState.run, task) },
    state: "TASK_LOST",
    message,
  });
}

function handleTerminalStatus(step: Step, runState: RunState, task: Task, status: TaskStatus): void {
  const {
    unreachableSince: _,
    launchFailure: _failure,
    cause: _cause,
    killCause: _killCause,
    exitCode: _exitCode,
    peakMemoryBytes: _peak,
    ...before
  } = task;
  const { state } = status;
  const drainedHost = drainedHostOf(runState, task, status);
  const message =
    drainedHost === undefined ? messageOf(status, runState.run.work) : `agent ${drainedHost} was drained`;
  const messageField = message === undefined || message === "" ? {} : { message };
  const ended = withSkew(
    {
      ...before,
      state,
      ...messageField,
      ...endFields(status),
      ...(drainedHost !== undefined && DRAINED),
      ...(status.reason === "REASON_CONTAINER_PREEMPTED" &&
        runState.run.work.revocable !== true && { lostSeconds: lostSecondsOf(step, task) }),
      endedAt: step.wallMs,
    },
    step,
  );
  if (ended.killCause === "out-of-memory") countOomKill(step, runState);
  if (state === "TASK_FINISHED") succeed(step, runState, ended);
  else if (runState.run.stopping !== undefined) finishAttempt(step, runState, { ...ended, phase: "stopped" });
  else if (runState.run.work.gang === true) breakGang(step, runState, ended, status);
  else finishAttempt(step, runState, afterFailure(step, runState, ended, status));
}

function countOomKill(step: Step, { run }: RunState): void {
  const job = run.isSubmission ? undefined : step.state.jobs.get(run.jobId);
  if (job !== undefined) saveProgress(step, job, { oomKills: (job.progress.oomKills ?? 0) + 1 });
}

/** Adds the attempt that has just been preempted. */
function lostSecondsOf({ nowMs }: Step, task: Task): number {
  return (
    (task.lostSeconds ?? 0) + Math.ceil(Math.max(0, nowMs - toSteady(task, task.launchedAt)) / SECOND_MS)
  );
}

/** A gang's task can fail because it has lost a drained peer, even before that peer has exited. */
function drainedHostOf(runState: RunState, task: Task, status: TaskStatus): string | undefined {
  if (status.state === "TASK_FINISHED" || runState.run.stopping !== undefined) return undefined;
  if (taskEndOf(status).cause === DRAINED.cause) return shownName(task);
  if (runState.run.work.gang !== true) return undefined;
  const peers = [...runState.tasks.values()];
  const drained = peers.find(({ phase, cause }) => phase === "live" && cause === DRAINED.cause);
  return drained && shownName(drained);
}

function succeed(step: Step, runState: RunState, ended: Task): void {
  finishAttempt(step, runState, { ...ended, phase: "succeeded" });
  if (runState.run.work.untilRank0 === true && ended.index === 0)
    stopRun(step, runState, { outcome: "succeeded" }, endedMember(ended));
}

/** The first task that ends decides whether the gang fails or starts again. The others are killed, and count nothing. */
function breakGang(step: Step, runState: RunState, ended: Task, status: TaskStatus): void {
  if (isEnding(runState)) {
    finishAttempt(step, runState, {
      ...ended,
      phase: "waiting",
      ...(neverStarted(ended, status) ? UNSTARTED : { lost: 0 }),
    });
    return;
  }
  const failures = maxOf([...runState.tasks.values()].map((task) => task.failures));
  const task = afterFailure(step, runState, { ...ended, failures }, status);
  if (task.phase === "failed") {
    saveTask(step, runState, task);
    stopRun(step, runState, failedBy(task, `task ${task.index}: `), endedMember(task));
  } else {
    finishAttempt(step, runState, task);
    killTasks(step, runState, endedMember(task));
  }
  for (const peer of runState.tasks.values()) setUnreachableAlarm(step.state, runState, peer);
}

function messageOf({ message, reason }: TaskStatus, { timeLimitSeconds }: RunSpec): string | undefined {
  if (reason !== "REASON_MAX_COMPLETION_TIME_REACHED") return message;
  if (timeLimitSeconds === undefined) return "the task exceeded the default time limit of its namespace";
  return `the task exceeded its time limit of ${timeLimitSeconds} s`;
}

function afterFailure(step: Step, { run }: RunState, task: Task, status: TaskStatus): Task {
  const { nowMs, wallMs } = step;
  const { restart } = run.work;
  const skipRetry = (reason: SkipReason) =>
    recordRunSkip(step, run, skipAt(wallMs, reason, taskIdOf(run, task)));
  if (status.reason === "REASON_CONTAINER_PREEMPTED")
    return { ...task, preemptions: (task.preemptions ?? 0) + 1, lost: 0, phase: "waiting" };
  if (isAtNamespaceLimit(status)) {
    recordRunSkip(step, run, skipAt(wallMs, "namespace-limit"));
    return { ...task, ...UNSTARTED, phase: "waiting", retryAt: wallMs + NAMESPACE_LIMIT_RETRY_MS };
  }
  if (isWrongArchitecture(status)) return { ...task, ...UNSTARTED, phase: "waiting" };
  if (taskEndOf(status).cause === "gpu-unavailable")
    return { ...task, ...UNSTARTED, phase: "waiting", retryAt: wallMs + GPU_RETRY_MS };
  if (neverStarted(task, status)) {
    const lost = task.lost + 1;
    if (lost >= LOST_LAUNCHES_MAX) skipRetry("retries-exhausted");
    return { ...task, ...UNSTARTED, lost, phase: lost < LOST_LAUNCHES_MAX ? "waiting" : "failed" };
  }
  if (task.cause === DRAINED.cause) return afterDrain(task, status);
  const isLost = LOST_STATES.has(status.state);
  const failures = task.failures + (isLost ? 0 : 1);
  // A retry cannot change the workload policy.
  const isRefused = status.reason === "REASON_TASK_UNAUTHORIZED" && task.cause === "workload-policy";
  const obstacle = isRefused
    ? "restart-impossible"
    : retryObstacle(restart, failures, toSteady(run, run.createdAt), nowMs);
  // Without retries, a task's own failure needs no further explanation.
  if (obstacle !== null && (restart.policy !== "NEVER" || isLost)) skipRetry(obstacle);
  if (obstacle !== null) return { ...task, failures, phase: "failed" };
  const retryAt = isLost ? wallMs : wallMs + backoffMs(restart, failures);
  return { ...task, failures, lost: 0, phase: "waiting", retryAt };
}

/** An agent that is shutting down ignores launches, and the master reports them lost. The drain has interrupted no work then. */
function afterDrain(task: Task, { state }: TaskStatus): Task {
  const wasIgnored = state === "TASK_LOST" && task.startedAt === undefined;
  return { ...task, ...(!wasIgnored && { drains: (task.drains ?? 0) + 1 }), lost: 0, phase: "waiting" };
}

/** Whether the launch was lost or rejected by the agent, so that the task never ran. */
function neverStarted({ startedAt }: Task, status: TaskStatus): boolean {
  return startedAt === undefined && (status.state === "TASK_UNKNOWN" || neverLaunched(status));
}

function retryObstacle(
  restart: RestartSpec,
  failures: number,
  createdAt: number,
  nowMs: number,
): SkipReason | null {
  const { policy, retries, activeDeadlineSeconds = Number.POSITIVE_INFINITY } = restart;
  if (policy === "NEVER") return "restart-policy";
  if (failures > (retries ?? Number.POSITIVE_INFINITY)) return "retries-exhausted";
  return nowMs < createdAt + activeDeadlineSeconds * SECOND_MS ? null : "retry-deadline";
}

function backoffMs(
  { backoffSeconds, backoffFactor, maxBackoffSeconds }: RestartSpec,
  failures: number,
): number {
  return Math.min(backoffSeconds * backoffFactor ** (failures - 1), maxBackoffSeconds) * SECOND_MS;
}
