// Reconciles a registering agent's tasks and executors with the cluster state, producing events and corrections for the
// agent. A register message is complete, and no message from an older connection arrives after it, so anything it omits
// is not on the agent.

import { NO_RESOURCES, type Resources } from "../../../allocator/index.ts";
import type { ExecutorId, FrameworkId, TaskId, WallMillis } from "../../../kernel/ids.ts";
import { agentTotal, agentTotalWith } from "../../agent-resources.ts";
import type { RegisterAgent } from "../../commands.ts";
import { withKillReason } from "../../declarations/kills.ts";
import type { AgentCorrections, Event, ExecutorRef, TaskRef } from "../../events.ts";
import { executorsOn } from "../../evolve/executors.ts";
import { frameworkOf, taskOf, tasksOn } from "../../lookups.ts";
import type { Agent, ClusterState, Framework, Task, TaskStateName } from "../../model.ts";
import { pairsOf, setPair } from "../../pairs.ts";
import { mayBeLost } from "../../restore/model.ts";
import {
  isTerminal,
  type MasterReason,
  masterUpdate,
  orLost,
  sentState,
  statusOfTask,
  taskRef,
} from "../../statuses.ts";
import { subtractUses } from "../../usage.ts";
import { type UndeliveredGroup, undeliveredGroups } from "./undelivered-groups.ts";

export interface AgentReconciliation extends AgentCorrections {
  /** Applied after the registration event. */
  readonly events: readonly Event[];
}

interface Draft {
  /** The agent accepts no new tasks. */
  readonly isDraining: boolean;
  readonly run: TaskRef[];
  readonly kill: TaskRef[];
  readonly shutdownFrameworks: Set<FrameworkId>;
  readonly events: Event[];
  /** Executors that the agent's tasks need, whether or not it has started them yet. */
  readonly needed: Map<FrameworkId, Map<ExecutorId, true>>;
  readonly groups: ReadonlyMap<number, UndeliveredGroup>;
}

type Reported = Map<FrameworkId, Map<TaskId, TaskStateName>>;

/** @param agent null if the agent is new to the cluster */
export function reconcileAgent(
  state: ClusterState,
  agent: Agent | null,
  command: RegisterAgent,
  wall: WallMillis,
): AgentReconciliation {
  const isDraining = (agent?.deactivation?.drain ?? null) !== null;
  const reported: Reported = new Map();
  for (const { frameworkId, taskId, state: taskState } of command.tasks) {
    setPair(reported, frameworkId, taskId, taskState);
  }
  const draft: Draft = {
    isDraining,
    run: [],
    kill: [],
    shutdownFrameworks: new Set(),
    events: [],
    needed: new Map(),
    groups: agent === null ? new Map() : undeliveredGroups(state, agent, reported),
  };
  if (agent !== null) reconcileKnownTasks(state, agent, reported, draft, wall);
  for (const [frameworkId, taskId, taskState] of pairsOf(reported)) {
    if (agent?.tasks.get(frameworkId)?.has(taskId) === true) continue;
    if (mayBeLost(state, agent, frameworkId)) continue;
    if (!state.frameworks.has(frameworkId)) draft.shutdownFrameworks.add(frameworkId);
    else if (!isTerminal(taskState)) draft.kill.push({ frameworkId, taskId });
  }
  const shutdownExecutors = findUnknownExecutors(state, agent, command, draft);
  const lost = agent === null ? [] : lostExecutors(agent, command, draft);
  const { run, kill, shutdownFrameworks } = draft;
  const events = agent === null ? [] : dropUnrecoverable(state, agent, command, lost, draft, wall);
  return {
    lostExecutors: lost,
    corrections: { run, kill, shutdownExecutors, shutdownFrameworks: [...shutdownFrameworks] },
    events,
  };
}

function reconcileKnownTasks(
  state: ClusterState,
  agent: Agent,
  reported: Reported,
  draft: Draft,
  wall: WallMillis,
): void {
  for (const [frameworkId, taskId] of pairsOf(agent.tasks)) {
    const framework = frameworkOf(state, frameworkId);
    const task = taskOf(state, frameworkId, taskId);
    const taskState = reported.get(frameworkId)?.get(taskId);
    if (taskState === undefined) reconcileMissingTask(framework, task, draft, wall);
    else reconcilePresentTask(framework, task, taskState, draft, wall);
  }
}

function reconcilePresentTask(
  framework: Framework,
  task: Task,
  taskState: TaskStateName,
  draft: Draft,
  wall: WallMillis,
): void {
  if (framework.unreachableTasks.has(task.id)) {
    const parts = {
      state: taskState,
      reason: "AGENT_REREGISTERED",
      message: "Unreachable agent re-registered",
    } as const;
    const status = statusOfTask(task, parts, wall);
    draft.events.push({ kind: "TaskRecovered", ...taskRef(framework, task), status });
  }
  if (isTerminal(taskState)) return;
  requireExecutor(draft, framework, task);
  if (task.kill !== null) draft.kill.push({ frameworkId: framework.id, taskId: task.id });
}

/**
 * Returns the draft's events, but kills recovered tasks whose resources are no longer free. This happens when an agent
 * reports a task as running after it reported it terminal and the resources were reallocated.
 */
function dropUnrecoverable(
  state: ClusterState,
  agent: Agent,
  { spec }: RegisterAgent,
  lost: readonly ExecutorRef[],
  draft: Draft,
  wall: WallMillis,
): readonly Event[] {
  if (!draft.events.some(({ kind }) => kind === "TaskRecovered")) return draft.events;
  // Some events may be applied before the agent's new resources are, so the tasks must fit both totals.
  const totals = [agentTotal(agent), agentTotalWith(agent, spec.resources) ?? NO_RESOURCES];
  let remaining = totals.map(
    (total) => subtractUses(total, heldAfterReregistration(state, agent, lost)) ?? NO_RESOURCES,
  );
  const terminations: Event[] = [];
  const events = draft.events.filter((event) => {
    if (event.kind !== "TaskRecovered" || isTerminal(event.status.state)) return true;
    const { frameworkId, taskId } = event;
    const task = taskOf(state, frameworkId, taskId);
    const rest = remaining.map((each) => subtractUses(each, [task.resources]));
    if (rest.every((each) => each !== null)) {
      remaining = rest;
      return true;
    }
    draft.kill.push({ frameworkId, taskId });
    terminations.push(taskGoneEvent(frameworkOf(state, frameworkId), task, wall));
    return false;
  });
  return [...events, ...terminations];
}

function taskGoneEvent(framework: Framework, task: Task, wall: WallMillis): Event {
  const taskState = orLost(framework, "TASK_GONE");
  const message = "Task was reported as terminated, and its resources are now in use by other tasks";
  const status = statusOfTask(task, { state: taskState, reason: "AGENT_REREGISTERED", message }, wall);
  return masterUpdate(task, status);
}

/** Yields the resources already held on the agent, and those its executors will hold once it has reregistered. */
function* heldAfterReregistration(
  state: ClusterState,
  agent: Agent,
  lost: readonly ExecutorRef[],
): Generator<Resources> {
  for (const task of tasksOn(state, agent)) if (task.holdsResources) yield task.resources;
  const gone = new Map<FrameworkId, Map<ExecutorId, true>>();
  for (const { frameworkId, executorId } of lost) setPair(gone, frameworkId, executorId, true);
  for (const [framework, executor] of executorsOn(state, agent)) {
    if (gone.get(framework.id)?.has(executor.id) !== true) yield executor.resources;
  }
}

/** A terminal state already sent to the framework stands; its acknowledgement completes the task. */
function reconcileMissingTask(framework: Framework, task: Task, draft: Draft, wall: WallMillis): void {
  const unreachable = framework.unreachableTasks.has(task.id);
  if (!unreachable && isTerminal(sentState(task))) return;
  const group = task.group === undefined ? null : draft.groups.get(task.group.number);
  if (!unreachable && task.state === "TASK_STAGING" && group !== undefined) {
    reconcileUndeliveredTask(framework, task, group, draft, wall);
    return;
  }
  const message = "Task is unknown to the agent that re-registered";
  terminateTask(task, orLost(framework, "TASK_GONE"), "AGENT_REREGISTERED", message, draft, wall);
}

/**
 * Handles a task that never reached the agent.
 * @param group null if the task is not in a group
 */
function reconcileUndeliveredTask(
  framework: Framework,
  task: Task,
  group: UndeliveredGroup | null,
  draft: Draft,
  wall: WallMillis,
): void {
  if (task.kill !== null || group?.isKilled === true) {
    const message = "Killed before delivery to the agent";
    terminateTask(task, "TASK_KILLED", "TASK_KILLED_DURING_LAUNCH", message, draft, wall);
  } else if (draft.isDraining) {
    const message = "Task was received while agent was already draining";
    terminateTask(task, orLost(framework, "TASK_DROPPED"), "AGENT_DRAINING", message, draft, wall);
  } else if (group !== null && group.error !== null) {
    const { reason, message } = group.error;
    terminateTask(task, orLost(framework, "TASK_DROPPED"), reason, message, draft, wall);
  } else {
    requireExecutor(draft, framework, task);
    if (group === null || group.first === task.id)
      draft.run.push({ frameworkId: framework.id, taskId: task.id });
  }
}

function terminateTask(
  task: Task,
  taskState: TaskStateName,
  reason: MasterReason,
  message: string,
  draft: Draft,
  wall: WallMillis,
): void {
  const status = withKillReason(task, statusOfTask(task, { state: taskState, reason, message }, wall));
  draft.events.push(masterUpdate(task, status));
}

function requireExecutor(draft: Draft, framework: Framework, task: Task): void {
  if (task.executorId !== null) setPair(draft.needed, framework.id, task.executorId, true);
}

function lostExecutors(agent: Agent, command: RegisterAgent, { needed }: Draft): readonly ExecutorRef[] {
  const alive = new Map<FrameworkId, Map<ExecutorId, true>>();
  for (const { frameworkId, executorId } of command.executors) setPair(alive, frameworkId, executorId, true);
  const lost: ExecutorRef[] = [];
  for (const [frameworkId, executorId] of pairsOf(agent.executors)) {
    if (alive.get(frameworkId)?.has(executorId) === true) continue;
    if (needed.get(frameworkId)?.has(executorId) === true) continue;
    lost.push({ frameworkId, executorId });
  }
  return lost;
}

/**
 * Returns the reported executors that the cluster does not know. Executors of removed frameworks are shut down with
 * their framework.
 */
function findUnknownExecutors(
  state: ClusterState,
  agent: Agent | null,
  command: RegisterAgent,
  draft: Draft,
): readonly ExecutorRef[] {
  const unknown: ExecutorRef[] = [];
  for (const { frameworkId, executorId } of command.executors) {
    if (mayBeLost(state, agent, frameworkId)) continue;
    if (!state.frameworks.has(frameworkId)) draft.shutdownFrameworks.add(frameworkId);
    else if (agent?.executors.get(frameworkId)?.has(executorId) !== true) {
      unknown.push({ frameworkId, executorId });
    }
  }
  return unknown;
}
