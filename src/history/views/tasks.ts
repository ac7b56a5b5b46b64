// The task list and details views, covering active, unreachable and recently completed tasks.

import { type Decoders, outcomeOf, ownerOf } from "../../explain/stores/outcome.ts";
import { agentName } from "../../kernel/agents/name.ts";
import { asId } from "../../kernel/ids.ts";
import type { Agent, ClusterState, Task } from "../../state/model.ts";
import { namespaceOfTask } from "../../state/network/task-namespace.ts";
import { amountsOf } from "./amounts.ts";
import { type Cell, type ListQuery, paginateItems } from "./paginate.ts";
import { networksOf } from "./pool/networks.ts";
import { allTasks, type TaskContext, taskTitle, workloadOfTask } from "./pool/workloads.ts";

/** One getter per field, because filtering and sorting a long list reads only a few fields. */
const TEXT_FIELDS = {
  id: ({ task }) => task.id,
  title: taskTitle,
  workload: (context) => workloadOfTask(context).name,
  state: ({ task }) => task.state,
  frameworkId: ({ framework }) => framework.id,
  framework: ({ framework }) => framework.spec.name,
  agentId: ({ task }) => task.agentId,
  agent: ({ state, task }) => agentName(state.agents.get(task.agentId)?.spec) ?? null,
  owner: ({ state, framework, task }) => ownerOf(state, framework, task),
  role: ({ task }) => task.role,
} satisfies Readonly<Record<string, (context: TaskContext) => string | null>>;
const FIELDS = {
  ...TEXT_FIELDS,
  workloadKind: (context) => workloadOfTask(context).kind,
  workloadId: (context) => workloadOfTask(context).id,
  namespace: ({ state, framework, task }) => namespaceOfTask(state, framework.spec, task) ?? null,
  cpus: ({ task }) => amountsOf(task.resources).cpus,
  mem: ({ task }) => amountsOf(task.resources).mem,
  gpus: ({ task }) => amountsOf(task.resources).gpus,
  launchedAt: ({ task }) => task.launchedAt,
  changedAt: ({ task }) => (task.unacknowledged ?? task.statuses.at(-1))?.at ?? task.launchedAt,
} satisfies Readonly<Record<string, (context: TaskContext) => Cell>>;

type Fields = { [Name in keyof typeof FIELDS]: ReturnType<(typeof FIELDS)[Name]> };

export function taskList(state: ClusterState, query: ListQuery, decoders: Decoders) {
  const fields: Readonly<Record<string, (context: TaskContext) => Cell>> = FIELDS;
  const cell = (context: TaskContext, field: string) =>
    Object.hasOwn(fields, field) ? fields[field]?.(context) : undefined;
  // A task can be on several networks, so this filter is not a field.
  const { network, ...only } = query.only ?? {};
  const all = allTasks(state, decoders.inflate);
  const tasks =
    network === undefined ? all : [...all].filter(({ task }) => networksOf(task).includes(network));
  const searched = Object.values(TEXT_FIELDS);
  const cells = (context: TaskContext) => searched.map((read) => read(context));
  return paginateItems(
    tasks,
    { ...query, only },
    { cell, cells, row: (context) => taskRow(context, decoders) },
  );
}

export interface TaskStatusFormatter extends Decoders {
  /** Renders a task and its agent with the field names of `/state`. */
  readonly formatTaskStatuses: (task: Task, agent: Agent | undefined) => object;
}

/** What `tepui ps` shows. */
export function taskStatusList(
  state: ClusterState,
  { offset = 0, limit }: ListQuery,
  { inflate, formatTaskStatuses }: TaskStatusFormatter,
) {
  const row = ({ framework, task }: TaskContext) => ({
    framework: { id: framework.id, name: framework.spec.name },
    ...formatTaskStatuses(task, state.agents.get(task.agentId)),
  });
  const page = { offset, ...(limit !== undefined && { limit }) };
  return paginateItems(allTasks(state, inflate), page, { cell: () => undefined, cells: () => [], row });
}

function taskRow(context: TaskContext, decoders: Decoders) {
  return {
    ...(Object.fromEntries(Object.entries(FIELDS).map(([name, read]) => [name, read(context)])) as Fields),
    ...outcomeOf(context.state, context.framework, context.task, decoders),
  };
}

/** Returns null for an unknown task. */
export function taskDetail(state: ClusterState, frameworkId: string, taskId: string, decoders: Decoders) {
  for (const framework of [...state.frameworks.values(), ...state.completedFrameworks.values()]) {
    if (framework.id !== frameworkId) continue;
    const task =
      framework.completedTasks.findLast(({ id }) => id === taskId) ??
      framework.unreachableTasks.get(asId(taskId)) ??
      framework.tasks.get(asId(taskId));
    if (task === undefined) continue;
    const statuses = [...task.statuses, ...(task.unacknowledged === null ? [] : [task.unacknowledged])];
    const history = statuses.map((status) => ({ state: status.state, at: status.at }));
    return { ...taskRow({ state, framework, task, inflate: decoders.inflate }, decoders), history };
  }
  return null;
}
