// Relates restart holds to tasks, volumes and the frameworks' statements.
import { restartGroupOf } from "../../../kernel/declarations/restart-group.ts";
import type { AgentId } from "../../../kernel/ids.ts";
import type { Event } from "../../events.ts";
import type { ClusterState, Task } from "../../model.ts";
import { isLeaving } from "../../named-volumes/model.ts";
import { groupKey, type Restart, type RestartGroup, type RestartHold } from "./model.ts";

/** The tasks of a task group share a hold. A task id cannot have a slash. */
export function restartKey({ frameworkId, id, group }: Pick<Task, "frameworkId" | "id" | "group">): string {
  return `${frameworkId} ${group === undefined ? id : `group/${group.number}`}`;
}

export function hasRestartHold(
  { preemption: { restartHolds } }: ClusterState,
  task: Parameters<typeof restartKey>[0],
): boolean {
  return restartHolds.size > 0 && restartHolds.has(restartKey(task));
}

/** Returns the `groupKey` of a launch. */
export function launchedGroupOf(event: Event): string | undefined {
  if (event.kind !== "TaskLaunched" && event.kind !== "TaskGroupLaunched") return undefined;
  const wire = event.kind === "TaskLaunched" ? event.wire : event.tasks[0]?.wire;
  const group = wire === undefined ? undefined : restartGroupOf(wire);
  return group === undefined
    ? undefined
    : groupKey({ frameworkId: event.frameworkId, role: event.role, group });
}

/** Returns the hold's tasks that still run, or whose end the framework has not acknowledged. */
export function tasksOf({ frameworks }: ClusterState, hold: RestartHold): readonly Task[] {
  const tasks = frameworks.get(hold.frameworkId)?.tasks;
  return hold.taskIds.flatMap((id) => tasks?.get(id) ?? []);
}

export function runningTasksOf(state: ClusterState, hold: RestartHold): readonly Task[] {
  return tasksOf(state, hold).filter(({ holdsResources }) => holdsResources);
}

/** Returns where the replacement will run. During a move or a restore, which may fail, that is `home` or `other`. */
export function agentsOf(
  state: ClusterState,
  { agentId, volumeId }: RestartHold,
): { readonly home: AgentId; readonly other: AgentId | undefined } {
  const volume = volumeId === null ? undefined : state.namedVolumes.get(volumeId);
  const other = volume?.restore?.phase === "running" ? volume.restore.place : volume?.move?.other;
  const former = volume && isLeaving(state, volume) ? volume.rbd?.movedFrom : undefined;
  return { home: volume?.agentId ?? agentId, other: other?.agentId ?? former };
}

/** Statements are immutable. */
const INDEXES = new WeakMap<readonly Restart[], ReadonlyMap<string, Restart>>();

export function statedRestart({ preemption }: ClusterState, of: RestartGroup): Restart | undefined {
  const { frameworkId } = of;
  const restarts = preemption.statements.get(frameworkId)?.restarts;
  if (restarts === undefined) return undefined;
  if (!INDEXES.has(restarts))
    INDEXES.set(restarts, new Map(restarts.map((each) => [groupKey({ ...each, frameworkId }), each])));
  return INDEXES.get(restarts)?.get(groupKey(of));
}

export function demandNameOf(state: ClusterState, hold: RestartHold): string {
  return statedRestart(state, hold)?.name ?? hold.group;
}
