// Renders the agent's state as v1 API responses.
import type {
  AgentInfo,
  AgentResponseGetAgent,
  AgentResponseGetExecutors,
  AgentResponseGetFrameworks,
  AgentResponseGetState,
  AgentResponseGetTasks,
  Task,
} from "../../contract/types.ts";
import type { ContainerId } from "../../kernel/ids.ts";
import { isTerminal, type TaskRecord } from "../checkpoints/records.ts";
import { type AgentState, executorContainers, tasksWithin } from "./agent-state.ts";
import { executorInfoOf } from "./executor-info.ts";
import { toRefinedFormat } from "./resources.ts";
import { toTask } from "./tasks.ts";

const NANOSECONDS_PER_MS = 1_000_000n;

export function getState(agentState: AgentState): AgentResponseGetState {
  return {
    get_tasks: getTasks(agentState),
    get_executors: getExecutors(agentState),
    get_frameworks: getFrameworks(agentState),
  };
}

/** `terminated_tasks` are terminal but not yet acknowledged by their framework. */
export function getTasks(agentState: AgentState): AgentResponseGetTasks {
  const { history } = agentState;
  const tasks = [...agentState.tasks.values()];
  const render = (predicate: (task: TaskRecord) => boolean) =>
    tasks.filter(predicate).map((task) => taskView(agentState, task));
  return {
    pending_tasks: [],
    queued_tasks: render(isQueued),
    launched_tasks: render((task) => !isQueued(task) && !isTerminal(task.state)),
    terminated_tasks: render(({ state }) => isTerminal(state)),
    completed_tasks: [
      ...[...agentState.containers.keys()].flatMap((id) => history.tasksOf(id)),
      ...allCompletedExecutors(agentState).flatMap((executor) => executor.tasks),
    ],
  };
}

/** Whether the task has neither started nor been delivered to its executor. */
export function isQueued({ state, delivered }: TaskRecord): boolean {
  return state === "TASK_STAGING" && !delivered;
}

export function taskView(agentState: AgentState, task: TaskRecord): Task {
  return toTask(task, agentState.agentId ?? "");
}

export function getExecutors(agentState: AgentState): AgentResponseGetExecutors {
  const live = [...agentState.frameworks.keys()].flatMap((id) => executorContainers(agentState, id));
  return {
    executors: live.map((container) => ({
      executor_info: executorInfoOf(container, tasksOf(agentState, container.containerId)),
    })),
    completed_executors: allCompletedExecutors(agentState).map(({ info }) => ({ executor_info: info })),
  };
}

/** Returns a container's live and completed tasks. */
export function tasksOf(agentState: AgentState, id: ContainerId): readonly Task[] {
  return [
    ...tasksWithin(agentState, id).map((task) => taskView(agentState, task)),
    ...agentState.history.tasksOf(id),
  ];
}

function allCompletedExecutors({ frameworks, history }: AgentState) {
  return [
    ...[...frameworks.keys()].flatMap((id) => history.executorsOf(id)),
    ...history.frameworks().flatMap(({ executors }) => executors),
  ];
}

export function getFrameworks({ frameworks, history }: AgentState): AgentResponseGetFrameworks {
  return {
    frameworks: [...frameworks.values()].map((framework_info) => ({ framework_info })),
    completed_frameworks: history.frameworks().map(({ info }) => ({ framework_info: info })),
  };
}

export function getAgent(agentState: AgentState): AgentResponseGetAgent {
  return { agent_info: agentInfo(agentState), ...drainFields(agentState) };
}

export function agentInfo({ settings, agentId }: AgentState): AgentInfo {
  const resources = (settings.info.resources ?? []).map(toRefinedFormat);
  return { ...settings.info, resources, ...(agentId === null ? {} : { id: { value: agentId } }) };
}

export function drainFields({
  drain,
  drainSinceMs,
}: AgentState): Pick<AgentResponseGetAgent, "drain_config" | "estimated_drain_start_time"> {
  if (drain === null) return {};
  const { maxGracePeriod, markGone } = drain;
  const nanoseconds = BigInt(Math.round(drainSinceMs)) * NANOSECONDS_PER_MS;
  return {
    drain_config: {
      ...(maxGracePeriod === undefined ? {} : { max_grace_period: maxGracePeriod }),
      mark_gone: markGone,
    },
    estimated_drain_start_time: { nanoseconds },
  };
}
