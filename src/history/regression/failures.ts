// Finds where a workload's current series of failures began, and which of its tasks worked.

import type { Inflate } from "../../explain/stores/store-records.ts";
import { isServing } from "../../frameworks/services/core/instances/serving.ts";
import { STABLE_MS_MAX, STABLE_MS_MIN, STABLE_UPTIME_FACTOR } from "../../frameworks/services/core/limits.ts";
import { configVersionOf } from "../../frameworks/services/core/run-spec.ts";
import { instanceIdOf } from "../../frameworks/services/core/tasks/find-task.ts";
import { isBuiltIn } from "../../kernel/built-in/frameworks.ts";
import { isTerminal } from "../../kernel/task-states.ts";
import { retainedTasks } from "../../state/lookups.ts";
import type { ClusterState, Task } from "../../state/model.ts";
import { MARKS_FOLDED_MAX, REGRESSION_CHECKS_MAX, REGRESSION_SEGMENTS_MAX } from "../limits.ts";
import { LOG_END, LOG_START } from "../segments.ts";
import { REPEAT_GAP_MS } from "../timeline/fold.ts";
import type { FailedTask, Mark, Subject } from "../timeline/model.ts";
import { ownerOfTask } from "../timeline/subjects.ts";
import { type MarkSource, markSelector, marksBetween } from "../timeline/view.ts";
import { findInstance, findSpec, findVersion } from "../views/services.ts";

/** By name, because Compose replaces a container with one that has another id. */
export type Workload = Pick<Subject, "type" | "name">;
export type Failure = Mark & { readonly failed: FailedTask };

export function isSameWorkload(a: Workload, b: Workload): boolean {
  return a.type === b.type && a.name === b.name;
}

export interface Series {
  /** Newest first. */
  readonly failures: readonly Failure[];
  /** The success of a job or the removal of a container before them. Later states may lack the task that worked. */
  readonly previous?: Mark;
}

/** A job's series starts after its last success, and any other after a pause. It is empty if its start is out of reach. */
export async function findSeries(source: MarkSource, index: number, workload: Workload): Promise<Series> {
  const select = markSelector(source.filter);
  const failures: Failure[] = [];
  let segments = 0;
  for await (const marks of marksBetween(source, { from: LOG_START, to: { ...LOG_END, index } }, "marks")) {
    for (const mark of marks) {
      if (workload.type !== "job" && (failures.at(-1)?.wall ?? 0) - mark.wall > REPEAT_GAP_MS)
        return { failures };
      if (!isSameWorkload(mark.subject, workload) || select([mark]).length === 0) continue;
      if (mark.failed !== undefined) failures.push({ ...mark, failed: mark.failed });
      else if (mark.change?.kind === "deletion" || (mark.kind === "job" && mark.severity === "success"))
        return { failures, previous: mark };
    }
    if (++segments === REGRESSION_SEGMENTS_MAX || failures.length > MARKS_FOLDED_MAX) return { failures: [] };
  }
  return { failures };
}

/** Returns whether a deployment was about to replace the task's version at that time. */
type IsOutgoing = (taskId: string, wallMs: number) => Promise<boolean>;

/**
 * Skips the failures that a recovery followed. As for the scheduler, a task has recovered if it lasts several times
 * as long as those of the crash loop. The instances of an outgoing version say nothing about the version that fails: their
 * crashes do not begin its series, and their replacements are no recovery.
 * @param others the tasks that have not failed
 */
export async function firstFailure(
  all: readonly Failure[],
  others: readonly Launch[],
  isOutgoing: IsOutgoing,
) {
  const start = all.at(-1)?.wall ?? 0;
  const relaunches = all.filter(({ failed, wall }) => (failed.launchedAt ?? wall) > start).map(uptimeOf);
  const loopMs = relaunches.reduce((a, b) => Math.min(a, b), relaunches[0] ?? 0);
  const isStable = (uptimeMs: number, hasPassed = false) =>
    uptimeMs >
    Math.min(STABLE_MS_MAX, Math.max(STABLE_UPTIME_FACTOR * loopMs, hasPassed ? 0 : STABLE_MS_MIN));
  const worked = all.filter(
    (each) => each.subject.type !== "job" && isStable(uptimeOf(each), each.failed.hasPassed),
  );
  const stable = [
    ...worked.map(({ failed }) => failed),
    ...others.filter(({ uptimeMs }) => isStable(uptimeMs)),
  ];
  const recoveredAt = await lastRecovery(stable, start, isOutgoing);
  const series = all.filter(({ wall }) => wall > recoveredAt).reverse();
  const first =
    (await findAsync(series, async (each) => !(await isOutgoing(each.failed.taskId, each.wall - 1)))) ??
    series[0] ??
    all[0];
  return first && { first, hadWorked: worked.includes(first) };
}

/** Returns the time of the latest launch after `start` that was a recovery, or 0. */
async function lastRecovery(
  stable: readonly FailedTask[],
  start: number,
  isOutgoing: IsOutgoing,
): Promise<number> {
  const launches = stable
    .map(({ taskId, launchedAt = 0 }) => ({ taskId, launchedAt }))
    .filter(({ launchedAt }) => launchedAt >= start)
    .sort((a, b) => b.launchedAt - a.launchedAt);
  const found = await findAsync(launches, async (each) => !(await isOutgoing(each.taskId, each.launchedAt)));
  return found?.launchedAt ?? 0;
}

/** Checks only the first few, because each check reads a past state. */
async function findAsync<Item>(items: readonly Item[], matches: (item: Item) => Promise<boolean>) {
  for (const item of items.slice(0, REGRESSION_CHECKS_MAX)) if (await matches(item)) return item;
  return undefined;
}

/** Whether the task's service is meant to run another configuration than the task has. */
export function runsOutgoingVersion(state: ClusterState, taskId: string, inflate: Inflate): boolean {
  const instance = findInstance(state, instanceIdOf(taskId) ?? "", inflate);
  const own = instance && findVersion(state, instance.specId, instance.specVersion, inflate);
  const wanted = instance && findSpec(state, instance.specId, inflate);
  return own !== undefined && wanted !== undefined && configVersionOf(own) !== configVersionOf(wanted);
}

export function uptimeOf({ wall, failed: { launchedAt = wall, hasPassed } }: Failure): number {
  return hasPassed === false ? 0 : wall - launchedAt;
}

export interface Launch {
  readonly taskId: string;
  readonly launchedAt: number;
  readonly uptimeMs: number;
  readonly hasEnded: boolean;
}

/** The latest launch first. */
export function tasksOf(state: ClusterState, workload: Workload): readonly Task[] {
  return [...state.frameworks.values()]
    .filter(({ spec }) => isBuiltIn(spec))
    .flatMap((framework) =>
      retainedTasks(framework).filter((task) =>
        isSameWorkload(ownerOfTask(state, framework, task).subject, workload),
      ),
    )
    .sort((a, b) => b.launchedAt - a.launchedAt);
}

/** Whether the state has nothing against the task. A stopped container may exit with any code. */
export function mayHaveWorked(
  state: ClusterState,
  { type }: Workload,
  task: Task,
  inflate: Inflate,
): boolean {
  if (type === "job") return task.state === "TASK_FINISHED";
  if (!task.statuses.some((each) => each.state === "TASK_RUNNING")) return false;
  return type === "container" || (task.state !== "TASK_FAILED" && passesChecks(state, task.id, inflate));
}

/** Also true if the services have no results for the task. They drop those when it ends. */
export function passesChecks(state: ClusterState, taskId: string, inflate: Inflate): boolean {
  const instance = findInstance(state, instanceIdOf(taskId) ?? "", inflate);
  const spec = instance && findVersion(state, instance.specId, instance.specVersion, inflate);
  if (instance === undefined || spec === undefined) return true;
  const hasResults = Object.values(instance.tasks).some(
    (each) => each.id === taskId && each.startedAt !== undefined,
  );
  return !hasResults || isServing(spec, { ...instance, condition: "Running" });
}

/** A task's uptime ends when it is asked to stop, because its checks may fail from then on. */
export function toLaunch({ id, launchedAt, statuses }: Task, wall: number): Launch {
  const end = statuses.find(({ state }) => state === "TASK_KILLING" || isTerminal(state));
  return { taskId: id, launchedAt, uptimeMs: (end?.at ?? wall) - launchedAt, hasEnded: end !== undefined };
}
