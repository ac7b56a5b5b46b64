// Makes a task of a replay behave like a recorded one.
import type { Task } from "../../state/model.ts";
import type { TaskLife } from "../../testkit/fork/task-lives.ts";
import type { QuickBehavior } from "../../testkit/quick/agent.ts";
import { STOP_MS_DEFAULT } from "../limits.ts";

export const FOREVER: number = Number.POSITIVE_INFINITY;

/**
 * @param from the start of the recording
 * @param task set if it is the recorded task itself, which was launched before then
 */
export function behaviorLike(life: TaskLife, from: number, task?: Task): QuickBehavior {
  const { launchedAt = from, runningAt, killedAt, end, health } = life;
  const wasRunning =
    life.launchedAt === undefined && task?.state !== "TASK_STAGING" && task?.state !== "TASK_STARTING";
  const since = wasRunning ? from : (runningAt ?? launchedAt);
  const neverRuns = !wasRunning && runningAt === undefined && end?.isOwn === true;
  const common = {
    startMs: neverRuns ? null : since - launchedAt,
    stopMs: killedAt === undefined || end === undefined ? STOP_MS_DEFAULT : end.at - killedAt,
    health: health.map(({ at, isHealthy }) => ({ afterMs: at - since, isHealthy })),
  };
  if (end?.isOwn !== true) return { ...common, runMs: FOREVER };
  const { at, isOwn: _, ...status } = end;
  return { ...common, runMs: at - since, end: status };
}

/** The time from the kill to the end of the first of these tasks that was killed. */
export function stopMsOf(lives: readonly TaskLife[]): number {
  for (const { killedAt, end } of lives)
    if (killedAt !== undefined && end !== undefined) return end.at - killedAt;
  return STOP_MS_DEFAULT;
}
