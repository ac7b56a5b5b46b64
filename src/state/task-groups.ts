// Task groups. A group is delivered to its agent as a whole, and killed as a whole until it has been delivered.

import type { TaskGroupLaunched, TaskLaunched } from "./events.ts";
import { tasksOn } from "./lookups.ts";
import type { Agent, ClusterState, Framework, Task } from "./model.ts";

/** Expands the event into single launches. In a group, the first launch starts the executor. */
export function launchesOf(event: TaskLaunched | TaskGroupLaunched): readonly TaskLaunched[] {
  if (event.kind === "TaskLaunched") return [event];
  const { frameworkId, agentId, role, executor, tasks } = event;
  const { executorId, starts, wire: executorWire } = executor;
  const started = starts === null ? null : { ...starts, wire: executorWire };
  return tasks.map((task, at) => ({
    kind: "TaskLaunched",
    frameworkId,
    agentId,
    role,
    ...task,
    executor: { executorId, starts: at === 0 ? started : null },
  }));
}

/** Returns the agent's live and unreachable tasks by group number, in launch order. */
export function groupsOn(state: ClusterState, agent: Agent): ReadonlyMap<number, readonly Task[]> {
  const groups = new Map<number, Task[]>();
  for (const task of tasksOn(state, agent))
    if (task.group !== undefined) groups.getOrInsert(task.group.number, []).push(task);
  return groups;
}

/** Returns all retained tasks of the task's group, including itself. */
export function groupOf({ tasks, unreachableTasks, completedTasks }: Framework, task: Task): readonly Task[] {
  const number = task.group?.number;
  if (number === undefined) return [task];
  const all = [...tasks.values(), ...unreachableTasks.values(), ...completedTasks];
  return all.filter(({ group }) => group?.number === number);
}
