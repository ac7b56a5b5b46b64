// How long the recorded tasks of each service and job ran, and how they ended.

import { tryStatusToWire } from "../../api/convert/statuses.ts";
import type { TaskStatus } from "../../contract/types.ts";
import { taskEndOf } from "../../kernel/declarations/launch-failure.ts";
import type { FrameworkId } from "../../kernel/ids.ts";
import { workloadInId } from "../../migrations/kernel/undeclared-tasks.ts";
import type { Task } from "../../state/model.ts";
import { isTerminal } from "../../state/statuses.ts";
import { launchesOf } from "../../state/task-groups.ts";
import { hasExited } from "./outside-frameworks.ts";
import { startedAt } from "./recorded-messages.ts";
import type { Recording } from "./recording.ts";
import { type TaskLife, taskKey, taskLives } from "./task-lives.ts";

export interface RecordedRun {
  readonly frameworkId: FrameworkId;
  readonly taskId: string;
  /** From the moment of the fork until the launch. */
  readonly afterMs: number;
  /** Until the task ended, or until the log ends. */
  readonly ms: number;
  /** Undefined if the task was killed or lost, or is still running. */
  readonly exit: { readonly exitCode: number; readonly outOfMemory: boolean } | undefined;
  /** From the start until it passed a health check. */
  readonly healthyAfterMs?: number | undefined;
}

/**
 * Returns the runs by `taskKey`. If an id is used again, the task that the fork runs first replaces the others.
 * @param lives from the entries after the moment
 */
export function recordedRuns(
  recording: Recording,
  lives: ReadonlyMap<string, TaskLife>,
): ReadonlyMap<string, RecordedRun> {
  const { state, earlier, later } = recording;
  const frameworks = [...state.frameworks.values()];
  const active = frameworks.flatMap(({ tasks, unreachableTasks }) => [
    ...unreachableTasks.values(),
    ...tasks.values(),
  ]);
  const all = [
    // The state also has tasks that are older than the entries.
    ...frameworks
      .flatMap(({ completedTasks }) => [...completedTasks])
      .map((task) => runInState(recording, task, undefined)),
    ...launchedRuns(recording, earlier, taskLives([...earlier, ...later])),
    ...launchedRuns(recording, later, lives),
    ...active.map((task) => runInState(recording, task, lives.get(taskKey(task.frameworkId, task.id)))),
  ];
  const runs = new Map<string, RecordedRun>();
  for (const run of all) {
    const key = taskKey(run.frameworkId, run.taskId);
    runs.set(key, { ...run, healthyAfterMs: run.healthyAfterMs ?? runs.get(key)?.healthyAfterMs });
  }
  return runs;
}

function* launchedRuns(
  recording: Recording,
  entries: Recording["later"],
  lives: ReadonlyMap<string, TaskLife>,
): Generator<RecordedRun> {
  for (const event of entries.flatMap(({ events }) => events)) {
    if (event.kind !== "TaskLaunched" && event.kind !== "TaskGroupLaunched") continue;
    for (const { frameworkId, taskId } of launchesOf(event)) {
      const life = lives.get(taskKey(frameworkId, taskId));
      if (life?.launchedAt === undefined) continue;
      const afterMs = life.launchedAt - recording.state.time;
      yield { frameworkId, taskId, afterMs, ...runSince(recording, life.runningAt, life) };
    }
  }
}

/** Returns the runs of each service or of each job by its path, oldest first. */
export function runsByPath(
  { state }: Recording,
  runs: Iterable<RecordedRun>,
  kind: "service" | "job",
): ReadonlyMap<string | undefined, readonly RecordedRun[]> {
  return Map.groupBy(
    [...runs].sort((a, b) => a.afterMs - b.afterMs),
    ({ frameworkId, taskId }) => {
      const workload = workloadInId(state.frameworks.get(frameworkId)?.spec ?? { name: "" }, taskId);
      return workload?.kind === kind ? workload.path : undefined;
    },
  );
}

export function median(values: readonly number[]): number | undefined {
  return values.toSorted((a, b) => a - b)[values.length >> 1];
}

function runInState(recording: Recording, task: Task, life: TaskLife | undefined): RecordedRun {
  const { time, wall } = recording.state;
  const { frameworkId, id: taskId, launchedAt, statuses, state, kill } = task;
  const common = { frameworkId, taskId, afterMs: Math.min(0, launchedAt - wall) };
  const last = statuses.at(-1);
  if (life?.end === undefined && last !== undefined && isTerminal(state)) {
    const isOwn = kill === null && (state === "TASK_FINISHED" || state === "TASK_FAILED");
    const exit = isOwn ? exitOf({ ...tryStatusToWire(last), state }) : undefined;
    return { ...common, ms: Math.max(0, last.at - startedAt(task)), exit };
  }
  const startTime = time - Math.max(0, wall - startedAt(task));
  return { ...common, ...runSince(recording, state === "TASK_STAGING" ? life?.runningAt : startTime, life) };
}

/** @param since the cluster time at which the task started, if it did */
function runSince({ state, later }: Recording, since: number | undefined, life: TaskLife | undefined) {
  const { end, health = [], launchedAt } = life ?? {};
  const until = end?.at ?? later.at(-1)?.time ?? state.time;
  const healthy = launchedAt === undefined ? undefined : health.find(({ isHealthy }) => isHealthy);
  return {
    ms: Math.max(0, until - (since ?? until)),
    exit: end !== undefined && hasExited(end) ? exitOf(end) : undefined,
    healthyAfterMs: healthy && healthy.at - (since ?? healthy.at),
  };
}

function exitOf(end: Pick<TaskStatus, "state" | "reason" | "message" | "labels">): RecordedRun["exit"] {
  return {
    exitCode: end.state === "TASK_FINISHED" ? 0 : taskEndOf(end).exitCode || 1,
    outOfMemory: end.reason === "REASON_CONTAINER_LIMITATION_MEMORY",
  };
}
