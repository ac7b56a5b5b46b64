// Applies task events: launched, updated, acknowledged, unreachable, recovered, completed.

import { allocateTo, recoverResources } from "../../allocator/index.ts";
import type { WallMillis } from "../../kernel/ids.ts";
import { chargeTask, stopChargingTask } from "../accounting/accounts.ts";
import { chargeAdoptedTask } from "../accounting/outages.ts";
import type { EventOf, TaskGroupLaunched, TaskLaunched, TaskStatusUpdated } from "../events.ts";
import { COMPLETED_TASKS_MAX, STATUSES_MAX, UNREACHABLE_TASKS_MAX } from "../limits.ts";
import { agentOf, frameworkOf, taskOf } from "../lookups.ts";
import type { Agent, ClusterState, Framework, Task, TaskGroup, TaskStatus } from "../model.ts";
import { countTask } from "../namespaces/held.ts";
import { deletePair, setPair } from "../pairs.ts";
import { creationTime } from "../restore/model.ts";
import { applyTerms, startTimeLimit } from "../scheduling/demand/terms.ts";
import { hasDemand, reduceDemand } from "../scheduling/log/evolve.ts";
import { indexTask } from "../scheduling/shares/task-index.ts";
import { isTerminal } from "../statuses.ts";
import { launchesOf } from "../task-groups.ts";
import { startExecutor } from "./executors.ts";

export function taskGroupLaunched(state: ClusterState, event: TaskGroupLaunched, wall: WallMillis): void {
  const group = { number: state.eventCount, size: event.tasks.length };
  const launches = launchesOf(event);
  for (const launch of launches) taskLaunched(state, launch, wall, group);
  if (hasDemand(state, event.frameworkId)) reduceDemand(state, launches);
}

/** @param group the task's group, if any */
export function taskLaunched(
  state: ClusterState,
  event: TaskLaunched,
  wall: WallMillis,
  group?: TaskGroup,
): void {
  const framework = frameworkOf(state, event.frameworkId);
  const agent = agentOf(state, event.agentId);
  startExecutor(state, framework, event);
  allocateTo(state.allocator, framework.id, event.role, agent.id, event.resources);
  addTask(state, framework, agent, event, creationTime(state, agent, wall), group);
  if (group === undefined && hasDemand(state, framework.id)) reduceDemand(state, [event]);
}

/** The task's resources must be allocated already. */
export function addTask(
  state: ClusterState,
  framework: Framework,
  agent: Agent,
  event: TaskLaunched,
  wall: WallMillis,
  group?: TaskGroup,
): void {
  const task = group === undefined ? newTask(event, wall) : withGroup(newTask(event, wall), group);
  framework.tasks.set(task.id, task);
  setPair(agent.tasks, framework.id, task.id, true);
  countTask(state, task, 1);
  chargeTask(state, framework, task);
  if (event.priority !== undefined) task.priority = event.priority;
  if (event.terms !== undefined) applyTerms(task, event.terms, state.time);
  indexTask(framework, task);
}

export function taskStatusUpdated(state: ClusterState, event: TaskStatusUpdated): void {
  const framework = frameworkOf(state, event.frameworkId);
  const task = taskOf(state, event.frameworkId, event.taskId);
  if (!isTerminal(task.state) || isTerminal(event.latestState)) task.state = event.latestState;
  if (task.statuses.length === 0) chargeAdoptedTask(state, framework, task, event.status);
  if (task.deadline !== undefined && task.state === "TASK_RUNNING") startTimeLimit(task, state.time);
  recordStatus(task, event.status);
  if (event.status.uuid !== null) task.unacknowledged = event.status;
  if (isTerminal(task.state)) releaseTask(state, framework, task);
  if (event.status.uuid === null && isTerminal(event.status.state)) completeTask(state, framework, task);
}

export function taskStatusAcknowledged(state: ClusterState, event: EventOf<"TaskStatusAcknowledged">): void {
  const framework = frameworkOf(state, event.frameworkId);
  const task = taskOf(state, event.frameworkId, event.taskId);
  const acknowledgedState = task.unacknowledged?.state;
  task.acknowledgedUuid = event.uuid;
  task.unacknowledged = null;
  if (acknowledgedState !== undefined && isTerminal(acknowledgedState)) completeTask(state, framework, task);
}

export function taskUnreachable(state: ClusterState, event: EventOf<"TaskUnreachable">): void {
  const framework = frameworkOf(state, event.frameworkId);
  const task = taskOf(state, event.frameworkId, event.taskId);
  releaseTask(state, framework, task);
  // A task that had terminated no longer holds its virtual addresses and networks, which may be gone already.
  if (task.network !== undefined && isTerminal(task.state)) delete task.network;
  task.state = event.status.state;
  recordStatus(task, event.status);
  framework.tasks.delete(task.id);
  framework.unreachableTasks.set(task.id, task);
  if (framework.unreachableTasks.size <= UNREACHABLE_TASKS_MAX) return;
  for (const oldest of framework.unreachableTasks.values()) {
    completeTask(state, framework, oldest);
    return;
  }
}

export function taskRecovered(state: ClusterState, event: EventOf<"TaskRecovered">): void {
  const framework = frameworkOf(state, event.frameworkId);
  const task = taskOf(state, event.frameworkId, event.taskId);
  framework.unreachableTasks.delete(task.id);
  framework.tasks.set(task.id, task);
  indexTask(framework, task);
  task.state = event.status.state;
  recordStatus(task, event.status);
  if (isTerminal(task.state)) return;
  task.holdsResources = true;
  countTask(state, task, 1);
  chargeTask(state, framework, task);
  allocateTo(state.allocator, framework.id, task.role, task.agentId, task.resources);
}

export function taskKillRequested(state: ClusterState, event: EventOf<"TaskKillRequested">): void {
  const task = taskOf(state, event.frameworkId, event.taskId);
  const { policy, reason = task.kill?.reason } = event;
  task.kill = reason === undefined ? { policy } : { policy, reason };
}

/** Frees the task's resources. Idempotent. */
export function releaseTask(state: ClusterState, framework: Framework, task: Task): void {
  if (!task.holdsResources) return;
  task.holdsResources = false;
  countTask(state, task, -1);
  stopChargingTask(state, framework, task);
  recoverResources(state.allocator, framework.id, task.role, task.agentId, task.resources);
}

/** Moves the task to the framework's completed tasks. Later updates and acknowledgements are ignored. */
export function completeTask(state: ClusterState, framework: Framework, task: Task): void {
  releaseTask(state, framework, task);
  framework.tasks.delete(task.id);
  framework.unreachableTasks.delete(task.id);
  const agent = state.agents.get(task.agentId);
  if (agent !== undefined) deletePair(agent.tasks, framework.id, task.id);
  task.unacknowledged = null;
  task.kill = null;
  framework.completedTasks.push(task);
  if (framework.completedTasks.length > COMPLETED_TASKS_MAX) framework.completedTasks.shift();
}

/** Appends to the task's status history. A repeated state replaces the previous status. */
export function recordStatus(task: Task, status: TaskStatus): void {
  const history = withoutData(status);
  const { statuses } = task;
  if (statuses.at(-1)?.state === status.state) statuses[statuses.length - 1] = history;
  else statuses.push(history);
  if (statuses.length > STATUSES_MAX) statuses.shift();
}

/** Avoids spread syntax, with which V8 would add the fields one by one at every launch. */
export function newTask(event: TaskLaunched, wall: WallMillis): Task {
  return {
    id: event.taskId,
    frameworkId: event.frameworkId,
    agentId: event.agentId,
    executorId: event.executor?.executorId ?? null,
    role: event.role,
    resources: event.resources,
    wire: event.wire,
    launchedAt: wall,
    state: "TASK_STAGING",
    statuses: [],
    unacknowledged: null,
    acknowledgedUuid: null,
    kill: null,
    holdsResources: true,
  };
}

/** Snapshots store the fields in this order. */
function withGroup({ id, frameworkId, agentId, executorId, ...rest }: Task, group: TaskGroup): Task {
  return { id, frameworkId, agentId, executorId, group, ...rest };
}

function withoutData(status: TaskStatus): TaskStatus {
  const { state, uuid, at, wire, data } = status;
  if (data !== undefined) return { state, uuid, at, wire };
  if (typeof wire === "string" || wire instanceof Uint8Array || !("data" in wire)) return status;
  const { data: _data, ...rest } = wire;
  return { state, uuid, at, wire: rest };
}
