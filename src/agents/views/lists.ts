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
import { isTerminal, type TaskRecord } from "../records.ts";
import { refined } from "./amounts.ts";
import { executorInfoOf } from "./executor-info.ts";
import { type AgentFacts, executorsIn, tasksWithin } from "./facts.ts";
import { taskOf } from "./tasks.ts";

const NANOSECONDS_PER_MS = 1_000_000n;

export function getState(facts: AgentFacts): AgentResponseGetState {
  return {
    get_tasks: getTasks(facts),
    get_executors: getExecutors(facts),
    get_frameworks: getFrameworks(facts),
  };
}

/** `terminated_tasks` are terminal but not yet acknowledged by their framework. */
export function getTasks(facts: AgentFacts): AgentResponseGetTasks {
  const { history } = facts;
  const tasks = [...facts.tasks.values()];
  const shown = (isIn: (task: TaskRecord) => boolean) =>
    tasks.filter(isIn).map((task) => shownTask(facts, task));
  return {
    pending_tasks: [],
    queued_tasks: shown(isQueued),
    launched_tasks: shown((task) => !isQueued(task) && !isTerminal(task.state)),
    terminated_tasks: shown(({ state }) => isTerminal(state)),
    completed_tasks: [
      ...[...facts.containers.keys()].flatMap((id) => history.tasksOf(id)),
      ...allPastExecutors(facts).flatMap((executor) => executor.tasks),
    ],
  };
}

/** Whether the task has neither started nor been delivered to its executor. */
export function isQueued({ state, delivered }: TaskRecord): boolean {
  return state === "TASK_STAGING" && !delivered;
}

export function shownTask(facts: AgentFacts, task: TaskRecord): Task {
  return taskOf(task, facts.agentId ?? "");
}

export function getExecutors(facts: AgentFacts): AgentResponseGetExecutors {
  const live = [...facts.frameworks.keys()].flatMap((id) => executorsIn(facts, id));
  return {
    executors: live.map((container) => ({
      executor_info: executorInfoOf(container, tasksOf(facts, container.containerId)),
    })),
    completed_executors: allPastExecutors(facts).map(({ info }) => ({ executor_info: info })),
  };
}

/** Returns a container's live and completed tasks. */
export function tasksOf(facts: AgentFacts, id: ContainerId): readonly Task[] {
  return [...tasksWithin(facts, id).map((task) => shownTask(facts, task)), ...facts.history.tasksOf(id)];
}

function allPastExecutors({ frameworks, history }: AgentFacts) {
  return [
    ...[...frameworks.keys()].flatMap((id) => history.executorsOf(id)),
    ...history.frameworks().flatMap(({ executors }) => executors),
  ];
}

export function getFrameworks({ frameworks, history }: AgentFacts): AgentResponseGetFrameworks {
  return {
    frameworks: [...frameworks.values()].map((framework_info) => ({ framework_info })),
    completed_frameworks: history.frameworks().map(({ info }) => ({ framework_info: info })),
  };
}

export function getAgent(facts: AgentFacts): AgentResponseGetAgent {
  return { agent_info: agentInfo(facts), ...drainFields(facts) };
}

export function agentInfo({ settings, agentId }: AgentFacts): AgentInfo {
  const resources = (settings.info.resources ?? []).map(refined);
  return { ...settings.info, resources, ...(agentId === null ? {} : { id: { value: agentId } }) };
}

export function drainFields({
  drain,
  drainSinceMs,
}: AgentFacts): Pick<AgentResponseGetAgent, "drain_config" | "estimated_drain_start_time"> {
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
