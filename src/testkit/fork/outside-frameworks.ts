// Lists what the frameworks other than the services and the jobs did after the moment of a fork.
import type { TaskInfo } from "../../contract/types.ts";
import { SERVICES_FRAMEWORK, workloadsOf } from "../../kernel/built-in/frameworks.ts";
import type { FrameworkId, RoleName } from "../../kernel/ids.ts";
import { findBuiltInStore, isBuiltInFramework } from "../../state/built-in/principal.ts";
import type { ClusterState, FrameworkSpec } from "../../state/model.ts";
import { launchesOf } from "../../state/task-groups.ts";
import { commandTask } from "./recorded-messages.ts";
import { laterEvents, type Recording, wasUp } from "./recording.ts";
import { type TaskLife, taskKey } from "./task-lives.ts";

/** All times count from the moment of the fork. */
export interface OutsideFramework {
  readonly id: FrameworkId;
  readonly spec: FrameworkSpec;
  /** Undefined if the framework is disconnected until the end of the log. */
  subscribesAfterMs: number | undefined;
  removedAfterMs?: number;
  readonly launches: RecordedLaunch[];
  readonly kills: { readonly taskId: string; readonly afterMs: number }[];
}

export interface RecordedLaunch {
  readonly afterMs: number;
  readonly role: RoleName;
  readonly task: TaskInfo;
}

export function outsideFrameworks(
  recording: Recording,
  lives: ReadonlyMap<string, TaskLife>,
): ReadonlyMap<string, OutsideFramework> {
  const { state } = recording;
  const all = findFrameworks(recording);
  for (const { event, afterMs } of laterEvents(recording)) {
    if (event.kind !== "TaskLaunched" && event.kind !== "TaskGroupLaunched") continue;
    for (const launch of launchesOf(event))
      all
        .get(launch.frameworkId)
        ?.launches.push({ afterMs, role: launch.role, task: commandTask({ ...launch, id: launch.taskId }) });
  }
  for (const { id, launches, kills } of all.values()) {
    const { tasks = [], unreachableTasks = [] } = state.frameworks.get(id) ?? {};
    const existing = [...tasks.values(), ...unreachableTasks.values()].map((task) => task.id);
    for (const taskId of [...existing, ...launches.map(({ task }) => task.task_id.value)]) {
      const end = lives.get(taskKey(id, taskId))?.end;
      if (end !== undefined && !hasExited(end)) kills.push({ taskId, afterMs: end.at - state.time });
    }
  }
  return all;
}

/** Whether the task's process ended by itself. */
export function hasExited({ isOwn, state }: NonNullable<TaskLife["end"]>): boolean {
  return isOwn && state !== "TASK_KILLED";
}

function findFrameworks(recording: Recording): ReadonlyMap<string, OutsideFramework> {
  const { state } = recording;
  const all = new Map<string, OutsideFramework>();
  const add = (id: FrameworkId, spec: FrameworkSpec, subscribesAfterMs: number | undefined): void =>
    void all.set(id, { id, spec, subscribesAfterMs, launches: [], kills: [] });
  for (const { id, spec, connection } of state.frameworks.values())
    if (!isServicesOrJobs(state, spec)) add(id, spec, wasUp(state, connection) ? 0 : undefined);
  for (const { event, afterMs } of laterEvents(recording)) {
    if (event.kind !== "FrameworkSubscribed" && event.kind !== "FrameworkRemoved") continue;
    const known = all.get(event.frameworkId);
    if (known === undefined) {
      if (event.kind === "FrameworkSubscribed" && workloadsOf(event.spec).workloads === undefined)
        add(event.frameworkId, event.spec, afterMs);
    } else if (event.kind === "FrameworkRemoved") known.removedAfterMs = afterMs;
    else known.subscribesAfterMs ??= afterMs;
  }
  return all;
}

export function hasServices(state: ClusterState): boolean {
  return findBuiltInStore(state, SERVICES_FRAMEWORK) !== undefined;
}

function isServicesOrJobs(state: ClusterState, spec: FrameworkSpec): boolean {
  return hasServices(state) && isBuiltInFramework(state, spec) && workloadsOf(spec).workloads !== undefined;
}
