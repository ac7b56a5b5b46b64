// Task counts per app, and the per-version statistics of `embed=taskStats`.
import type { AppDefinition } from "../../definitions/types.ts";
import type { InstanceTask, ServicesState } from "../../model.ts";

const SECOND_MS = 1_000;

interface VersionedTask {
  /** The app version that the task runs. */
  readonly version: string;
  readonly task: InstanceTask;
}

export interface TaskCounts {
  readonly staged: number;
  readonly running: number;
  readonly healthy: number;
  readonly unhealthy: number;
}

export function taskCountsOf(state: ServicesState, appId: string): TaskCounts {
  return countsOf(versionedTasksOf(state, appId));
}

/** Categories without tasks are omitted. */
export function taskStatsOf(
  state: ServicesState,
  { id, version, versionInfo }: AppDefinition,
  nowMs: number,
): object {
  const { lastScalingAt = version, lastConfigChangeAt = version } = versionInfo;
  const all = versionedTasksOf(state, id);
  const statsWhere = (predicate: (taskVersion: string) => boolean): object | undefined =>
    statsOf(
      all.filter((each) => predicate(each.version)),
      nowMs,
    );
  return {
    startedAfterLastScaling: statsWhere((taskVersion) => taskVersion >= lastScalingAt),
    withLatestConfig: statsWhere((taskVersion) => taskVersion >= lastConfigChangeAt),
    withOutdatedConfig: statsWhere((taskVersion) => taskVersion < lastConfigChangeAt),
    totalSummary: statsWhere(() => true),
  };
}

function versionedTasksOf(
  { instances, instancesOf }: ServicesState,
  appId: string,
): readonly VersionedTask[] {
  const tasks: VersionedTask[] = [];
  for (const id of instancesOf.get(appId) ?? []) {
    const instance = instances.get(id);
    if (instance === undefined || instance.condition === "Scheduled") continue;
    const [task] = Object.values(instance.tasks);
    if (task !== undefined) tasks.push({ version: instance.specVersion, task });
  }
  return tasks;
}

/** Uses a single pass, because an app list counts the tasks of all apps. */
function countsOf(tasks: readonly VersionedTask[]): TaskCounts {
  const counts = { staged: 0, running: 0, healthy: 0, unhealthy: 0 };
  for (const { task } of tasks) {
    const { state = "TASK_STAGING", health } = task;
    if (state === "TASK_STAGING") counts.staged++;
    else if (state === "TASK_RUNNING") counts.running++;
    if (health?.isHealthy === true) counts.healthy++;
    else if (health?.isHealthy === false) counts.unhealthy++;
  }
  return counts;
}

function statsOf(tasks: readonly VersionedTask[], nowMs: number): object | undefined {
  if (tasks.length === 0) return undefined;
  const lifetimes = tasks
    .flatMap(({ task }) => (task.startedAt === undefined ? [] : (nowMs - task.startedAt) / SECOND_MS))
    .sort((a, b) => a - b);
  const sum = lifetimes.reduce((total, seconds) => total + seconds, 0);
  const lifeTime = {
    averageSeconds: sum / lifetimes.length,
    medianSeconds: lifetimes[Math.floor(lifetimes.length / 2)],
  };
  return { stats: { counts: countsOf(tasks), ...(lifetimes.length === 0 ? {} : { lifeTime }) } };
}
