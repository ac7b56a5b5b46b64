// Task counts per app, and the per-version statistics of `embed=taskStats`.
import type { AppDefinition } from "../../definitions/types.ts";
import type { InstanceTask, ServicesState } from "../../model.ts";

const SECOND_MS = 1_000;

interface Counted {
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
  return countsOf(countedOf(state, appId));
}

/** Categories without tasks are omitted. */
export function taskStatsOf(
  state: ServicesState,
  { id, version, versionInfo }: AppDefinition,
  nowMs: number,
): object {
  const { lastScalingAt = version, lastConfigChangeAt = version } = versionInfo;
  const all = countedOf(state, id);
  const statsWhere = (isMeant: (of: string) => boolean): object | undefined =>
    statsOf(
      all.filter((each) => isMeant(each.version)),
      nowMs,
    );
  return {
    startedAfterLastScaling: statsWhere((of) => of >= lastScalingAt),
    withLatestConfig: statsWhere((of) => of >= lastConfigChangeAt),
    withOutdatedConfig: statsWhere((of) => of < lastConfigChangeAt),
    totalSummary: statsWhere(() => true),
  };
}

function countedOf({ instances, instancesOf }: ServicesState, appId: string): readonly Counted[] {
  const counted: Counted[] = [];
  for (const id of instancesOf.get(appId) ?? []) {
    const instance = instances.get(id);
    if (instance === undefined || instance.condition === "Scheduled") continue;
    const [task] = Object.values(instance.tasks);
    if (task !== undefined) counted.push({ version: instance.specVersion, task });
  }
  return counted;
}

/** Uses a single pass, because an app list counts the tasks of all apps. */
function countsOf(counted: readonly Counted[]): TaskCounts {
  const counts = { staged: 0, running: 0, healthy: 0, unhealthy: 0 };
  for (const { task } of counted) {
    const { state = "TASK_STAGING", health } = task;
    if (state === "TASK_STAGING") counts.staged++;
    else if (state === "TASK_RUNNING") counts.running++;
    if (health?.isHealthy === true) counts.healthy++;
    else if (health?.isHealthy === false) counts.unhealthy++;
  }
  return counts;
}

function statsOf(counted: readonly Counted[], nowMs: number): object | undefined {
  if (counted.length === 0) return undefined;
  const lives = counted
    .flatMap(({ task }) => (task.startedAt === undefined ? [] : (nowMs - task.startedAt) / SECOND_MS))
    .sort((a, b) => a - b);
  const sum = lives.reduce((total, life) => total + life, 0);
  const lifeTime = { averageSeconds: sum / lives.length, medianSeconds: lives[Math.floor(lives.length / 2)] };
  return { stats: { counts: countsOf(counted), ...(lives.length === 0 ? {} : { lifeTime }) } };
}
