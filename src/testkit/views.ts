// Builds the views of tasks, agents, frameworks, offers and containers that a test can query.

import { agentView, executorView, frameworkEventView, taskView } from "../api/operator/views.ts";
import { taskInfoOf } from "../contract/codec/encoded.ts";
import type { MasterResponseGetState } from "../contract/types.ts";
import type { AgentId } from "../kernel/ids.ts";
import { scalarOf } from "../placement/resources/resources.ts";
import type { Agent, ClusterState, Framework, Task } from "../state/model.ts";
import { checkNames } from "./options.ts";
import type { AgentView, ContainerView, FrameworkView, OfferView, TaskView } from "./types.ts";
import type { SimContainer } from "./virtual/sim-runtime.ts";

const THOUSANDTHS = 1_000;

export function taskViews(state: ClusterState): readonly TaskView[] {
  const frameworks = [...state.frameworks.values(), ...state.completedFrameworks.values()];
  return frameworks.flatMap((framework) =>
    [...framework.tasks.values(), ...framework.unreachableTasks.values(), ...framework.completedTasks].map(
      (task) => toTaskView(task, framework, state),
    ),
  );
}

function toTaskView(task: Task, framework: Framework, state: ClusterState): TaskView {
  return {
    id: task.id,
    name: taskInfoOf(task.wire, task.role).name,
    state: task.state,
    framework: framework.spec.name,
    agent: hostOf(state, task.agentId),
    ...amountsIn(task),
  };
}

function amountsIn({ resources }: Pick<Task, "resources">): Pick<TaskView, "cpus" | "mem"> {
  return { cpus: scalarOf(resources, "cpus") / THOUSANDTHS, mem: scalarOf(resources, "mem") / THOUSANDTHS };
}

/** Falls back to the id if the agent has been removed. */
function hostOf({ agents }: ClusterState, id: AgentId): string {
  return agents.get(id)?.spec.hostname ?? id;
}

/** Sorted by number: a1, a2, … */
export function agentViews(state: ClusterState): readonly AgentView[] {
  const views = [...state.agents.values()].map(({ id, spec, connection }: Agent) => ({
    name: spec.hostname,
    id,
    state: connection.kind,
    ...amountsIn(spec),
  }));
  const { compare } = new Intl.Collator("en", { numeric: true });
  return views.sort((a, b) => compare(a.name, b.name));
}

export function frameworkViews(state: ClusterState): readonly FrameworkView[] {
  return [...state.frameworks.values(), ...state.completedFrameworks.values()].map(
    ({ id, spec, connection }) => ({ id, name: spec.name, state: connection.kind }),
  );
}

export function offerViews(state: ClusterState): readonly OfferView[] {
  return [...state.offers.values()].map((offer) => ({
    id: offer.id,
    framework: state.frameworks.get(offer.frameworkId)?.spec.name ?? offer.frameworkId,
    agent: hostOf(state, offer.agentId),
    role: offer.role,
    ...amountsIn(offer),
  }));
}

export function toContainerView({ taskId, frameworkId, machine }: SimContainer): ContainerView {
  return { task: taskId, framework: frameworkId, agent: machine };
}

/** The GET_STATE response, without each agent's allocated and offered resources. */
export function toGetStateResponse({
  frameworks,
  completedFrameworks,
  agents,
}: ClusterState): MasterResponseGetState {
  const present = [...frameworks.values()];
  const completed = [...completedFrameworks.values()];
  const executors = present.flatMap((framework) =>
    [...framework.executors.values()].flatMap((of) =>
      [...of.values()].map((executor) => executorView(executor, framework.id)),
    ),
  );
  return {
    get_tasks: {
      tasks: present.flatMap(({ tasks }) => [...tasks.values()].map(taskView)),
      unreachable_tasks: present.flatMap(({ unreachableTasks }) =>
        [...unreachableTasks.values()].map(taskView),
      ),
      completed_tasks: [...present, ...completed].flatMap(({ completedTasks }) =>
        completedTasks.map(taskView),
      ),
    },
    get_executors: { executors },
    get_frameworks: {
      frameworks: present.map((framework) => frameworkEventView(framework, framework.id)),
      completed_frameworks: completed.map((framework) => frameworkEventView(framework, framework.id)),
    },
    get_agents: { agents: [...agents.values()].map((agent) => agentView(agent, null)) },
  };
}

/** Returns the items that match every defined field of the filter. */
export function matching<Item extends object>(
  items: readonly Item[],
  filter: Partial<Item>,
): readonly Item[] {
  const [first] = items;
  if (first !== undefined)
    checkNames(filter, Object.keys(first), (name) => `the filter has the unknown field "${name}"`);
  const fields = Object.entries(filter).filter(([, value]) => value !== undefined);
  return items.filter((item) => fields.every(([name, value]) => Reflect.get(item, name) === value));
}
