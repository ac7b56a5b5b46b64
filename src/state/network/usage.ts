// Finds the tasks that use the cluster network. These scans serve rare requests only, so the state keeps no index.
import { prefixOf } from "../../kernel/namespaced-names.ts";
import type { ClusterState, Task } from "../model.ts";
import { isTerminal } from "../statuses.ts";
import type { TaskNetwork } from "./model.ts";

/** Includes unreachable tasks, even those reported as TASK_LOST, because they may return. */
export function* attachedTasks({ frameworks }: ClusterState): Generator<readonly [Task, TaskNetwork]> {
  for (const { tasks, unreachableTasks } of frameworks.values()) {
    for (const task of tasks.values())
      if (task.network !== undefined && !isTerminal(task.state)) yield [task, task.network];
    for (const task of unreachableTasks.values()) if (task.network !== undefined) yield [task, task.network];
  }
}

export function findAttachedTask(
  state: ClusterState,
  matches: (network: TaskNetwork) => boolean,
): Task | null {
  for (const [task, network] of attachedTasks(state)) if (matches(network)) return task;
  return null;
}

export function countNetworks({ network }: ClusterState, namespace: string): number {
  return [...network.networks.keys()].filter((each) => prefixOf(each) === namespace).length;
}
