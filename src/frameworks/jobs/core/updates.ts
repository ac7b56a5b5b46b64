// Handles task status updates: kills tasks that should not be running, and retries failed tasks according to the
// restart policy.
import type { TaskStatus } from "../../../contract/types.ts";
import { isTerminal } from "../../../kernel/task-states.ts";
import type { Restart, Work } from "../definitions/types.ts";
import { LOST_LAUNCHES_MAX, UNREACHABLE_MS_MAX } from "./limits.ts";
import type { JobsState, RunInHand, Task } from "./model.ts";
import { endTask } from "./runs.ts";
import { keepTask, nameOfTask, setAlarm, type Turn, taskIdOf } from "./turn.ts";

const SECOND_MS = 1_000;

/** Terminal states caused by the agent or the cluster rather than by the task. */
const LOST_STATES: ReadonlySet<string> = new Set([
  "TASK_LOST",
  "TASK_DROPPED",
  "TASK_GONE",
  "TASK_GONE_BY_OPERATOR",
  "TASK_UNKNOWN",
]);

export function takeStatus(turn: Turn, status: TaskStatus): void {
  const taskId = status.task_id.value;
  const found = findTask(turn, taskId);
  const hasEnded = isTerminal(status.state) || status.state === "TASK_UNKNOWN";
  if (found === undefined) {
    if (!hasEnded && status.state !== "TASK_UNREACHABLE") turn.actions.push(killOf(status));
    return;
  }
  turn.state.unclear.delete(taskId);
  const { hand, task } = found;
  if (hasEnded) endAttempt(turn, hand, task, status);
  else if (status.state === "TASK_UNREACHABLE") loseSight(turn, hand, task);
  else {
    noteProgress(turn, hand, task, status);
    if (hand.run.stopping !== undefined && status.state !== "TASK_KILLING") turn.actions.push(killOf(status));
  }
}

/** Matches only the latest attempt, and only while it is live. */
function findTask({ state }: Turn, taskId: string): { hand: RunInHand; task: Task } | undefined {
  const name = nameOfTask(taskId);
  const hand = name && state.runs.get(name.runId);
  const task = name && hand?.tasks.get(name.index);
  if (hand === undefined || task?.phase !== "live" || task.attempt !== name?.attempt) return undefined;
  return { hand, task };
}

function killOf({ task_id, agent_id }: TaskStatus) {
  const agent = agent_id === undefined ? {} : { agentId: agent_id.value };
  return { kind: "kill", taskId: task_id.value, ...agent } as const;
}

function noteProgress(turn: Turn, hand: RunInHand, task: Task, { state }: TaskStatus): void {
  if (task.state === state && task.unreachableSince === undefined) return;
  const { unreachableSince: _, ...rest } = task;
  const started = state === "TASK_RUNNING" ? { startedAt: task.startedAt ?? turn.nowMs } : {};
  keepTask(turn, hand, { ...rest, state, ...started });
}

function loseSight(turn: Turn, hand: RunInHand, task: Task): void {
  if (task.unreachableSince !== undefined) return;
  const lost = { ...task, state: "TASK_UNREACHABLE", unreachableSince: turn.nowMs };
  keepTask(turn, hand, lost);
  awaitReturn(turn.state, hand, lost);
}

/** Sets the unreachable timeout if the task is unreachable. */
export function awaitReturn(state: JobsState, { run }: RunInHand, { index, unreachableSince }: Task): void {
  if (unreachableSince === undefined) return;
  const at = unreachableSince + UNREACHABLE_MS_MAX;
  setAlarm(state, { at, kind: "unreachable", runId: run.id, index });
}

/** Marks the task as lost after the unreachable timeout. It is killed if it reappears. */
export function giveUpTask(turn: Turn, hand: RunInHand, task: Task): void {
  const { phase, unreachableSince } = task;
  if (phase !== "live" || unreachableSince === undefined) return;
  if (turn.nowMs < unreachableSince + UNREACHABLE_MS_MAX) return;
  const minutes = Math.round(UNREACHABLE_MS_MAX / 60 / SECOND_MS);
  const message = `the agent was unreachable for ${minutes} min`;
  endAttempt(turn, hand, task, {
    task_id: { value: taskIdOf(hand.run, task.index, task.attempt) },
    state: "TASK_LOST",
    message,
  });
}

function endAttempt(turn: Turn, hand: RunInHand, task: Task, status: TaskStatus): void {
  const { unreachableSince: _, ...before } = task;
  const { state } = status;
  const message = messageOf(status, hand.run.work);
  const told = message === undefined || message === "" ? {} : { message };
  const ended = { ...before, state, ...told, endedAt: turn.nowMs };
  if (state === "TASK_FINISHED") endTask(turn, hand, { ...ended, phase: "succeeded" });
  else if (hand.run.stopping !== undefined) endTask(turn, hand, { ...ended, phase: "stopped" });
  else endTask(turn, hand, afterFailure(turn, hand, ended, status));
}

function messageOf({ message, reason }: TaskStatus, { timeLimitSeconds }: Work): string | undefined {
  if (reason !== "REASON_MAX_COMPLETION_TIME_REACHED") return message;
  return `the task exceeded its time limit of ${timeLimitSeconds} s`;
}

function afterFailure({ nowMs }: Turn, { run }: RunInHand, task: Task, status: TaskStatus): Task {
  const { restart } = run.work;
  if (hasNotBegun(task, status)) {
    const lost = task.lost + 1;
    return { ...task, lost, phase: lost < LOST_LAUNCHES_MAX ? "waiting" : "failed" };
  }
  const isLost = LOST_STATES.has(status.state) || status.reason === "REASON_AGENT_DRAINING";
  const failures = task.failures + (isLost ? 0 : 1);
  if (!mayBeginAgain(restart, failures, run.createdAt, nowMs)) return { ...task, failures, phase: "failed" };
  const retryAt = isLost ? nowMs : nowMs + delayMs(restart, failures);
  return { ...task, failures, lost: 0, phase: "waiting", retryAt };
}

/** Whether the launch was lost or rejected by the agent, so that the task never ran. */
function hasNotBegun({ startedAt }: Task, { state, reason }: TaskStatus): boolean {
  if (startedAt !== undefined) return false;
  return state === "TASK_UNKNOWN" || state === "TASK_DROPPED" || reason === "REASON_INVALID_OFFERS";
}

function mayBeginAgain(restart: Restart, failures: number, createdAt: number, nowMs: number): boolean {
  const { policy, retries, activeDeadlineSeconds } = restart;
  if (policy === "NEVER" || failures > (retries ?? Number.POSITIVE_INFINITY)) return false;
  return activeDeadlineSeconds === undefined || nowMs < createdAt + activeDeadlineSeconds * SECOND_MS;
}

function delayMs({ backoffSeconds, backoffFactor, maxBackoffSeconds }: Restart, failures: number): number {
  return Math.min(backoffSeconds * backoffFactor ** (failures - 1), maxBackoffSeconds) * SECOND_MS;
}
