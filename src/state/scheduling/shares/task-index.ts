// Finds some tasks of the services without reading all of them. The index is not part of the state: it is built at its
// first use, and is then told of each task that is added. It may list tasks that are gone.
import { workloadsOf } from "../../../kernel/built-in/frameworks.ts";
import type { AgentId, TaskId } from "../../../kernel/ids.ts";
import type { ClusterState, Framework, Task } from "../../model.ts";
import { PRIORITIES_READ_MAX } from "../limits.ts";

interface Index {
  /** Most instances have neither terms nor a negative priority. */
  readonly withTerms: Set<TaskId>;
  /** By the part of the id before its first dot. */
  readonly byName: Map<string, Set<TaskId>>;
  size: number;
}

const INDEXES = new WeakMap<Framework["tasks"], Index>();

export function runsServices({ spec }: Framework): boolean {
  return workloadsOf(spec).workloads === "services";
}

export function indexTask({ tasks }: Framework, task: Task): void {
  const index = INDEXES.get(tasks);
  if (index !== undefined && add(index, task).size > 2 * tasks.size) INDEXES.delete(tasks);
}

/** Includes the tasks with a negative priority. For other frameworks, reading all tasks in sequence is faster. */
export function tasksWithTerms(framework: Framework): Iterable<Task> {
  if (!runsServices(framework)) return framework.tasks.values();
  return [...indexOf(framework).withTerms].flatMap((id) => framework.tasks.get(id) ?? []);
}

/** Returns the agents with a task that has a time limit or is backfill, or null if there are too many tasks to read. */
export function agentsWithTimedTasks({ frameworks }: ClusterState): Set<AgentId> | null {
  const agentIds = new Set<AgentId>();
  let unread = PRIORITIES_READ_MAX;
  for (const framework of frameworks.values()) {
    unread -= runsServices(framework) ? 0 : framework.tasks.size;
    if (unread < 0) return null;
    for (const task of tasksWithTerms(framework)) if (isTimed(task)) agentIds.add(task.agentId);
  }
  return agentIds;
}

export function isTimed({ deadline, terms }: Task): boolean {
  return deadline !== undefined || terms?.backfillOf !== undefined;
}

/** Includes the ids that start with the prefix. Undefined if only a pass over all tasks finds them. */
export function taskIdsNear(framework: Framework, prefix: string): Iterable<TaskId> | undefined {
  if (!runsServices(framework) || !prefix.includes(".")) return undefined;
  return indexOf(framework).byName.get(nameOf(prefix)) ?? [];
}

function indexOf({ tasks }: Framework): Index {
  const index =
    INDEXES.get(tasks) ?? tasks.values().reduce(add, { withTerms: new Set(), byName: new Map(), size: 0 });
  INDEXES.set(tasks, index);
  return index;
}

function add(index: Index, { id, terms, deadline, priority = 0 }: Task): Index {
  if (terms !== undefined || deadline !== undefined || priority < 0) index.withTerms.add(id);
  const name = nameOf(id);
  index.byName.set(name, (index.byName.get(name) ?? new Set<TaskId>()).add(id));
  index.size++;
  return index;
}

function nameOf(id: string): string {
  return id.split(".", 1)[0] ?? "";
}
