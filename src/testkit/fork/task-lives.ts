// What a log says about each task: when it ran, when it was healthy, and how it ended. All times are cluster times.
import { tryStatusToWire } from "../../api/convert/statuses.ts";
import type { TaskStatus as WireStatus } from "../../contract/types.ts";
import { isAtNamespaceLimit } from "../../kernel/declarations/launch-failure.ts";
import type { Millis } from "../../kernel/ids.ts";
import type { Entry } from "../../state/codec.ts";
import type { Event } from "../../state/events.ts";
import type { ClusterState, TaskStateName, TaskStatus } from "../../state/model.ts";
import { isTerminal } from "../../state/statuses.ts";
import { launchesOf } from "../../state/task-groups.ts";

export interface TaskLife {
  /** Absent if the task is older than the entries. */
  launchedAt?: Millis;
  runningAt?: Millis;
  /** The first KILL, from its framework or for a preemption. */
  killedAt?: Millis;
  timeLimitMs?: number | undefined;
  /** The changes in the result of its checks. */
  readonly health: { readonly at: Millis; readonly isHealthy: boolean }[];
  end?: TaskLifeEnd;
}

interface TaskLifeEnd extends Pick<WireStatus, "state" | "reason" | "message" | "labels" | "healthy"> {
  readonly at: Millis;
  /** No kill, preemption, drain or loss of the agent ended the task. */
  readonly isOwn: boolean;
}

const OWN_ENDS: ReadonlySet<string> = new Set(["TASK_FINISHED", "TASK_FAILED", "TASK_ERROR", "TASK_KILLED"]);

export function taskKey(frameworkId: string, taskId: string): string {
  return `${frameworkId} ${taskId}`;
}

/**
 * Returns the lives by `taskKey`. If an id is used again, its first task counts.
 * @param start the state before the entries, whose tasks may have been killed already
 */
export function taskLives(entries: Iterable<Entry>, start?: ClusterState): ReadonlyMap<string, TaskLife> {
  const lives = new Map<string, TaskLife>();
  for (const { tasks } of start?.frameworks.values() ?? [])
    for (const { frameworkId, id, kill } of tasks.values())
      if (start && kill !== null) lives.set(taskKey(frameworkId, id), { killedAt: start.time, health: [] });
  for (const { time, events } of entries) for (const event of events) readEvent(lives, event, time);
  return lives;
}

function lifeOf(
  lives: Map<string, TaskLife>,
  task: { readonly frameworkId: string; readonly taskId: string },
): TaskLife {
  return lives.getOrInsert(taskKey(task.frameworkId, task.taskId), { health: [] });
}

function readEvent(lives: Map<string, TaskLife>, event: Event, at: Millis): void {
  if (event.kind === "TaskLaunched" || event.kind === "TaskGroupLaunched")
    for (const { frameworkId, taskId, terms } of launchesOf(event)) {
      const key = taskKey(frameworkId, taskId);
      if (!lives.has(key)) lives.set(key, { launchedAt: at, timeLimitMs: terms?.timeLimitMs, health: [] });
    }
  else if (event.kind === "TaskKillRequested") lifeOf(lives, event).killedAt ??= at;
  else if (event.kind === "TaskStatusUpdated")
    readStatus(lifeOf(lives, event), event.status, event.latestState, at);
  else if (event.kind === "TaskRefused" && !lives.has(taskKey(event.frameworkId, event.taskId)))
    readStatus(Object.assign(lifeOf(lives, event), { launchedAt: at }), event.status, event.status.state, at);
}

/** The agent may report a terminal `latestState` long before it can send that status. */
function readStatus(life: TaskLife, status: TaskStatus, latestState: TaskStateName, at: Millis): void {
  if (life.end !== undefined && life.end.state !== latestState) return;
  if (status.state === "TASK_RUNNING") {
    life.runningAt ??= life.end?.at ?? at;
    addHealth(life.health, tryStatusToWire(status)?.healthy, at);
  }
  if (!isTerminal(latestState)) return;
  const wire = status.state === latestState ? tryStatusToWire(status) : undefined;
  const { reason, message, labels, healthy } = wire ?? {};
  const end = {
    state: latestState,
    ...(reason && { reason }),
    ...(message && { message }),
    ...(labels && { labels }),
  };
  const isImposed =
    life.killedAt !== undefined || reason === "REASON_AGENT_DRAINING" || isAtNamespaceLimit(end);
  const isOwn = OWN_ENDS.has(latestState) && !isImposed;
  life.end = { ...end, ...(healthy === false && { healthy }), at: life.end?.at ?? at, isOwn };
}

export function addHealth(health: TaskLife["health"], isHealthy: boolean | undefined, at: Millis): void {
  if (isHealthy !== undefined && isHealthy !== health.at(-1)?.isHealthy) health.push({ at, isHealthy });
}
