// The task list and details views, covering active, unreachable and recently completed tasks.
import { isKubernetes } from "../../state/lookups.ts";
import type { ClusterState, Framework, Task } from "../../state/model.ts";
import { amountsOf } from "./amounts.ts";
import { type Cell, type ListQuery, paginateItems } from "./paginate.ts";
import { type Decoders, outcomeOf, ownerOf } from "./task-status/outcome.ts";

/** A task with the context that its row needs. */
interface TaskContext {
  readonly state: ClusterState;
  readonly framework: Framework;
  readonly task: Task;
}

/** One getter per field, because filtering and sorting a long list reads only a few fields. */
const TEXT_FIELDS = {
  id: ({ task }) => task.id,
  title: ({ framework, task }) => taskTitle(framework, task),
  state: ({ task }) => task.state,
  frameworkId: ({ framework }) => framework.id,
  framework: ({ framework }) => framework.spec.name,
  agentId: ({ task }) => task.agentId,
  agent: ({ state, task }) => state.agents.get(task.agentId)?.spec.hostname ?? null,
  owner: ({ framework, task }) => ownerOf(framework, task),
  role: ({ task }) => task.role,
} satisfies Readonly<Record<string, (context: TaskContext) => string | null>>;
const FIELDS = {
  ...TEXT_FIELDS,
  cpus: ({ task }) => amountsOf(task.resources).cpus,
  mem: ({ task }) => amountsOf(task.resources).mem,
  launchedAt: ({ task }) => task.launchedAt,
  changedAt: ({ task }) => (task.unacknowledged ?? task.statuses.at(-1))?.at ?? task.launchedAt,
} satisfies Readonly<Record<string, (context: TaskContext) => Cell>>;

/** A Kubernetes task's id is generated, while its name is the pod's, as in `default/web-0`. */
export function taskTitle(framework: Framework, { id, wire }: Task): string {
  // The TaskInfo of a custom executor's task is stored as an object.
  return typeof wire !== "string" && isKubernetes(framework.spec.name) ? String(wire.name) : id;
}

export function taskList(state: ClusterState, query: ListQuery, decoders: Decoders) {
  const fields: Readonly<Record<string, (context: TaskContext) => Cell>> = FIELDS;
  const cell = (context: TaskContext, field: string) =>
    Object.hasOwn(fields, field) ? fields[field]?.(context) : undefined;
  const cells = (context: TaskContext) => Object.values(TEXT_FIELDS).map((read) => read(context));
  return paginateItems(allTasks(state), query, { cell, cells, row: (context) => taskRow(context, decoders) });
}

function* allTasks(state: ClusterState): Generator<TaskContext> {
  for (const framework of [...state.frameworks.values(), ...state.completedFrameworks.values()]) {
    for (const task of framework.tasks.values()) yield { state, framework, task };
    for (const task of framework.unreachableTasks.values()) yield { state, framework, task };
    for (const task of framework.completedTasks) yield { state, framework, task };
  }
}

function taskRow(context: TaskContext, decoders: Decoders) {
  return {
    ...Object.fromEntries(Object.entries(FIELDS).map(([name, read]) => [name, read(context)])),
    ...outcomeOf(context.state, context.framework, context.task, decoders),
  };
}

/** Returns null for an unknown task. */
export function taskDetail(state: ClusterState, frameworkId: string, taskId: string, decoders: Decoders) {
  for (const framework of [...state.frameworks.values(), ...state.completedFrameworks.values()]) {
    if (framework.id !== frameworkId) continue;
    const all = [
      ...framework.tasks.values(),
      ...framework.unreachableTasks.values(),
      ...framework.completedTasks,
    ];
    const task = all.findLast(({ id }) => id === taskId);
    if (task === undefined) continue;
    const statuses = [...task.statuses, ...(task.unacknowledged === null ? [] : [task.unacknowledged])];
    const history = statuses.map((status) => ({ state: status.state, at: status.at }));
    return { ...taskRow({ state, framework, task }, decoders), history };
  }
  return null;
}
