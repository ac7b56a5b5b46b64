// The tasks that an admission check is about, and what they need.

import { add, parseMeta, type Resources, sum } from "../../allocator/index.ts";
import { traitsOfResource } from "../../placement/resources/metadata.ts";
import { containsPort } from "../../placement/resources/ports.ts";
import { unreserved } from "../../placement/resources/resources.ts";
import { portRangesOf, portResources, type RoomNeeds } from "../../placement/room.ts";
import { findTask } from "../lookups.ts";
import type { Agent, ClusterState, Task } from "../model.ts";
import { PLACEMENT_PORTS_MAX } from "../named-volumes/limits.ts";
import type { VolumeUser } from "../named-volumes/types.ts";
import type { Demand } from "../scheduling/model.ts";
import { ANY_TASK } from "../scheduling/shares/waiting.ts";
import { declaredBy } from "./label.ts";

/** A task that should start: one that has run before, or one that a framework describes. */
export type PlannedTask = Pick<Task, "id" | "frameworkId" | "role" | "resources" | "wire"> &
  Partial<Pick<Task, "agentId" | "executorId" | "group" | "priority">>;

export interface Launch {
  readonly tasks: readonly PlannedTask[];
  /** The tasks that stop first, which frees their resources. */
  readonly replaced?: readonly Task[];
  /** The size of the volumes that the agent has yet to reserve for the tasks. */
  readonly volumesMb?: number;
}

/** A task that has ended counts for as long as its framework's list of completed tasks has it. */
export function tasksOfUsers(state: ClusterState, users: readonly VolumeUser[]): readonly Task[] {
  const tasks = users.flatMap(
    ({ frameworkId, taskId }) =>
      findTask(state, frameworkId, taskId) ??
      state.frameworks.get(frameworkId)?.completedTasks.findLast(({ id }) => id === taskId) ??
      [],
  );
  return [...new Set(tasks)];
}

export function isSameTask(a: PlannedTask, b: PlannedTask): boolean {
  return a.id === b.id && a.frameworkId === b.frameworkId;
}

/** Returns the demand that the task's framework will state for it, without resources. */
export function demandOf(task: PlannedTask): Demand {
  const { id: name, role, priority = 0 } = task;
  const agentId = (task.resources.some(isPersistent) && task.agentId) || null;
  return { ...ANY_TASK, ...declaredBy(task)?.needs, name, role, priority, preemptible: false, agentId };
}

/** Returns what the tasks need together on an agent, where they take other reservations and other dynamic ports. */
export function amountsOf(
  state: ClusterState,
  tasks: readonly PlannedTask[],
  target: Agent | null,
): Pick<RoomNeeds, "resources" | "dynamicPorts"> {
  const all = unreserved(resourcesOf(state, tasks, target));
  const fixed = target === null ? [] : fixedPortsOf(tasks, target);
  return {
    resources: add(
      all.filter(({ value }) => value.kind === "scalar"),
      portResources(fixed),
    ),
    dynamicPorts: target === null ? 0 : Math.max(0, listPorts(all).length - fixed.length),
  };
}

/**
 * Includes the executor of a pod, which starts and ends with its tasks.
 * @param target includes other executors too, if their framework has none on this agent
 */
export function resourcesOf(
  state: ClusterState,
  tasks: readonly PlannedTask[],
  target: Agent | null,
): Resources {
  const executors = tasks.flatMap(({ frameworkId, agentId, executorId, group }) => {
    const all = state.frameworks.get(frameworkId)?.executors;
    const counts = group !== undefined || (target !== null && all?.has(target.id) !== true);
    return (counts && agentId && executorId && all?.get(agentId)?.get(executorId)) || [];
  });
  const resources = sum([...tasks, ...new Set(executors)].map((each) => each.resources));
  return resources.filter((each) => !isPersistent(each) && !traitsOfResource(each).revocable);
}

export function isPersistent({ meta }: Resources[number]): boolean {
  return parseMeta(meta).disk?.persistence !== undefined;
}

/** A task that declares no ports may need the very ones that it has, unless the agent does not offer them at all. */
export function fixedPortsOf(tasks: readonly PlannedTask[], { spec }: Agent): readonly number[] {
  const ports = tasks.flatMap(
    (task) =>
      declaredBy(task)?.ports ?? listPorts(task.resources).filter((port) => hasPort(spec.resources, port)),
  );
  return [...new Set(ports)];
}

export function hasPort(resources: Resources, port: number): boolean {
  return containsPort(portRangesOf(resources), port);
}

export function listPorts(resources: Resources): readonly number[] {
  const ports: number[] = [];
  for (const { begin, end } of portRangesOf(resources))
    for (let port = begin; port <= end && ports.length < PLACEMENT_PORTS_MAX; port++) ports.push(port);
  return ports;
}
