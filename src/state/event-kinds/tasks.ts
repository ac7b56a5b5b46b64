// Task events.

import { formatResources, sum } from "../../allocator/index.ts";
import { killText } from "../../kernel/declarations/kill-cause.ts";
import type { FrameworkId } from "../../kernel/ids.ts";
import type { CopyOnWrite } from "../checkpoint/copy-on-write.ts";
import type { AgentMessage, Effect } from "../effects.ts";
import type { EventOf, TaskGroupLaunched, TaskLaunched } from "../events.ts";
import {
  taskGroupLaunched,
  taskKillRequested,
  taskLaunched,
  taskRecovered,
  taskStatusAcknowledged,
  taskStatusUpdated,
  taskUnreachable,
} from "../evolve/tasks.ts";
import { UNREACHABLE_TASKS_MAX } from "../limits.ts";
import { findExecutor, findTask, frameworkOf } from "../lookups.ts";
import type { ClusterState, Framework, Opaque, Task, TaskStatus } from "../model.ts";
import { runLimitMsOf } from "../scheduling/demand/terms.ts";
import { isTerminal } from "../statuses.ts";
import { changesNothing, type EventKinds, preserveNothing } from "./event-kind.ts";
import { NO_EFFECTS, toAgent, toFramework, toUpdateEvent } from "./receivers.ts";
import { quote } from "./texts.ts";

export const TASK_EVENTS = {
  TaskLaunched: {
    since: 1,
    evolve: (state, event, wall) => taskLaunched(state, event, wall),
    preserve: preserveLaunched,
    effects: launchedEffects,
    text: (e) => `${taskText(e)} with ${formatResources(e.resources)}${executorText(e)}`,
  },
  TaskGroupLaunched: {
    since: 5,
    evolve: taskGroupLaunched,
    preserve: preserveLaunched,
    effects: groupLaunchedEffects,
    text: ({ tasks, ...e }) => {
      const taskId = tasks.map((task) => task.taskId).join(", ");
      const all = sum(tasks.map(({ resources }) => resources));
      return `${taskText({ ...e, taskId })} with ${formatResources(all)}${executorText(e)}`;
    },
  },
  TaskRefused: {
    since: 1,
    evolve: changesNothing,
    preserve: preserveNothing,
    effects: (event, state) => toFramework(state, event.frameworkId, toUpdateEvent(event)),
    text: (e) => `${taskText(e)} ${statusText(e.status)}`,
  },
  TaskStatusUpdated: {
    since: 1,
    evolve: taskStatusUpdated,
    preserve: (cow, { frameworkId, taskId, status, latestState }) => {
      preserveTask(cow, frameworkId, taskId, (framework, task) => {
        if (isTerminal(task.state) || isTerminal(latestState)) cow.released(task);
        if (status.uuid === null && isTerminal(status.state)) cow.completed(framework, task);
      });
    },
    effects: statusEffects,
    text: (e) =>
      `${taskText(e)} ${statusText(e.status)}${e.latestState === e.status.state ? "" : `, latest ${e.latestState}`}`,
  },
  TaskUnreachable: {
    since: 1,
    evolve: taskUnreachable,
    preserve: (cow, { frameworkId, taskId }) => {
      preserveTask(cow, frameworkId, taskId, (framework, task) => {
        cow.released(task);
        cow.tasksOf(framework);
        cow.unreachableTasksOf(framework);
        if (framework.unreachableTasks.size < UNREACHABLE_TASKS_MAX) return;
        for (const oldest of framework.unreachableTasks.values()) {
          cow.completed(framework, oldest);
          return;
        }
      });
    },
    effects: statusEffects,
    text: (e) => `${taskText(e)} ${statusText(e.status)}`,
  },
  TaskRecovered: {
    since: 1,
    evolve: taskRecovered,
    preserve: (cow, { frameworkId, taskId }) => {
      preserveTask(cow, frameworkId, taskId, (framework, task) => {
        cow.released(task);
        cow.tasksOf(framework);
        cow.unreachableTasksOf(framework);
      });
    },
    effects: statusEffects,
    text: (e) => `${taskText(e)} ${statusText(e.status)}`,
  },
  TaskStatusAcknowledged: {
    since: 1,
    evolve: taskStatusAcknowledged,
    preserve: (cow, { frameworkId, taskId }) => {
      preserveTask(cow, frameworkId, taskId, (framework, task) => {
        const sentState = task.unacknowledged?.state;
        if (sentState !== undefined && isTerminal(sentState)) cow.completed(framework, task);
      });
    },
    effects: acknowledgedEffects,
    text: (e) => `${taskText(e)} update ${e.uuid}`,
  },
  TaskKillRequested: {
    since: 1,
    evolve: taskKillRequested,
    preserve: (cow, { frameworkId, taskId }) => preserveTask(cow, frameworkId, taskId),
    effects: killRequestedEffects,
    text: (e) => `${taskText(e)}${e.reason === undefined ? "" : `, because ${killText(e.reason)}`}`,
  },
} satisfies Partial<EventKinds>;

function launchedEffects(event: TaskLaunched, state: ClusterState): readonly Effect[] {
  const { frameworkId, taskId, agentId } = event;
  const task = findTask(state, frameworkId, taskId);
  if (task === undefined) return NO_EFFECTS;
  return [...toAgent(state, agentId, toRunMessage(frameworkOf(state, frameworkId), task)), taskAdded(task)];
}

function taskAdded(task: Task): Effect {
  const { frameworkId, id, agentId, executorId, role, resources, wire, state } = task;
  const view = { agentId, executorId, role, resources, wire, state };
  return { to: "operators", event: { kind: "task-added", frameworkId, taskId: id, task: view } };
}

function groupLaunchedEffects(event: TaskGroupLaunched, state: ClusterState): readonly Effect[] {
  const { frameworkId, agentId, role, executor } = event;
  const tasks = event.tasks.flatMap(({ taskId }) => findTask(state, frameworkId, taskId) ?? []);
  const message: AgentMessage = {
    kind: "run-group",
    frameworkId,
    framework: frameworkOf(state, frameworkId).spec,
    executor: executor.wire,
    joinsExecutor: executor.starts === null,
    tasks: tasks.map(({ wire }) => wire),
    role,
  };
  return [...toAgent(state, agentId, message), ...tasks.map(taskAdded)];
}

/** Repeated at each registration, because the agent may have missed the message. */
export function extensionEffects(state: ClusterState, task: Task | undefined): readonly Effect[] {
  if (task?.terms?.isExtended !== true) return NO_EFFECTS;
  const { frameworkId, id: taskId, agentId } = task;
  return toAgent(state, agentId, { kind: "extend", frameworkId, taskId, timeLimitMs: runLimitMsOf(task) });
}

export function toRunMessage(framework: Framework, task: Task): AgentMessage {
  const { id: taskId, wire, role } = task;
  return { kind: "run", frameworkId: framework.id, framework: framework.spec, taskId, task: wire, role };
}

/**
 * Resends a group to an agent that received none of its tasks. The agent knows whether the executor is already running.
 */
export function toRunGroupMessages(framework: Framework, tasks: readonly Task[]): readonly AgentMessage[] {
  const [first] = tasks;
  if (first === undefined || first.executorId === null) return [];
  const executor = findExecutor(framework, first.agentId, first.executorId);
  if (executor === undefined) return [];
  return [
    {
      kind: "run-group",
      frameworkId: framework.id,
      framework: framework.spec,
      executor: executor.wire,
      joinsExecutor: false,
      tasks: tasks.map(({ wire }) => wire),
      role: first.role,
    },
  ];
}

function statusEffects(
  event: EventOf<"TaskStatusUpdated"> | EventOf<"TaskUnreachable"> | EventOf<"TaskRecovered">,
  state: ClusterState,
): readonly Effect[] {
  const { frameworkId, taskId, agentId, status } = event;
  const taskState = findTask(state, frameworkId, taskId)?.state ?? status.state;
  const updated = { kind: "task-updated", frameworkId, taskId, agentId, status, state: taskState } as const;
  return [...toFramework(state, frameworkId, toUpdateEvent(event)), { to: "operators", event: updated }];
}

function acknowledgedEffects(
  event: EventOf<"TaskStatusAcknowledged">,
  state: ClusterState,
): readonly Effect[] {
  const { agentId, frameworkId, taskId, uuid } = event;
  return toAgent(state, agentId, { kind: "acknowledge", frameworkId, taskId, uuid });
}

function killRequestedEffects(event: EventOf<"TaskKillRequested">, state: ClusterState): readonly Effect[] {
  const { agentId, frameworkId, taskId, policy } = event;
  return toAgent(state, agentId, { kind: "kill", frameworkId, taskId, policy });
}

function preserveLaunched(cow: CopyOnWrite, event: TaskLaunched | TaskGroupLaunched): void {
  const { frameworkId, agentId, role, executor } = event;
  const framework = cow.state.frameworks.get(frameworkId);
  const agent = cow.state.agents.get(agentId);
  if (framework === undefined || agent === undefined) return;
  if (executor !== null && executor.starts !== null) cow.executors(framework, agent);
  cow.allocator.allocation(frameworkId, role, agentId);
  cow.tasksOf(framework);
  cow.tasksOn(agent);
  cow.preemption();
  for (const { taskId } of event.kind === "TaskLaunched" ? [event] : event.tasks)
    cow.launched(framework, taskId);
}

export function preserveTask(
  cow: CopyOnWrite,
  frameworkId: FrameworkId,
  taskId: Task["id"],
  preserveMore?: (framework: Framework, task: Task) => void,
): void {
  const framework = cow.state.frameworks.get(frameworkId);
  const task = findTask(cow.state, frameworkId, taskId);
  if (framework === undefined || task === undefined) return;
  cow.task(framework, task);
  preserveMore?.(framework, task);
}

function taskText(event: {
  readonly taskId: string;
  readonly frameworkId: string;
  readonly agentId: string;
}): string {
  return `${event.taskId} of ${event.frameworkId} on ${event.agentId}`;
}

function statusText({ state, uuid, wire }: TaskStatus): string {
  const { reason, message } = fieldsOf(wire);
  const why = typeof reason === "string" ? ` ${reason}` : "";
  const quoted = typeof message === "string" && message !== "" ? ` ${quote(message)}` : "";
  return `${state}${why}${quoted}${uuid === null ? " (by the master)" : ""}`;
}

/** Returns no fields for an encoded status. Decode it first to include them in the description. */
function fieldsOf(wire: TaskStatus["wire"]): Opaque {
  return typeof wire === "string" || wire instanceof Uint8Array ? {} : wire;
}

function executorText({
  executor,
}: Pick<EventOf<"TaskLaunched"> | EventOf<"TaskGroupLaunched">, "executor">): string {
  if (executor === null) return "";
  return executor.starts === null
    ? `, executor ${executor.executorId}`
    : `, starts executor ${executor.executorId} with ${formatResources(executor.starts.resources)}`;
}
