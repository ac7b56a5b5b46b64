// Permanent removal of an agent that unregisters, is marked gone, or whose machine goes down. Builds the task status
// updates in the right order and limits them to what fits in one entry.

import type { WallMillis } from "../../../kernel/ids.ts";
import type { Context } from "../../commands.ts";
import type { AgentRemoved, Event, EventOf } from "../../events.ts";
import { TASKS_AT_ONCE_MAX } from "../../limits.ts";
import { after, frameworkOf, offersOf } from "../../lookups.ts";
import type { Agent, ClusterState, Framework, Task } from "../../model.ts";
import { fenceAgent } from "../../network/fences.ts";
import { countPairs, pairsOf } from "../../pairs.ts";
import {
  isTerminal,
  type MasterStatus,
  masterUpdate,
  orLost,
  sentState,
  statusOfTask,
} from "../../statuses.ts";
import { rescind } from "../offers/rescind.ts";

export interface RemovalNotice {
  readonly cause: AgentRemoved["cause"];
  /** The status message sent to frameworks. */
  readonly message: string;
}

export interface AgentRemoval {
  /** In the order recorded from Mesos: status updates, rescinds, failure. */
  readonly events: readonly Event[];
  /**
   * False if the entry had no room for all of the agent's tasks. The agent then still exists and must not be offered.
   */
  readonly isComplete: boolean;
}

/**
 * @param connectionId the connection to send the shutdown to, if any
 * @param maxEvents the limit on task events; up to two more events may follow
 */
export function planAgentRemoval(
  state: ClusterState,
  agent: Agent,
  notice: RemovalNotice,
  connectionId: string | null,
  maxEvents: number,
  wall: WallMillis,
): AgentRemoval {
  // An agent that is told to shut down for maintenance lets its tasks finish their requests.
  const mayStillRun =
    notice.cause === "maintenance" ? connectionId === null : notice.cause !== "unregistered";
  const fence = mayStillRun ? fenceAgent(state, agent) : [];
  const losses: Event[] = [];
  for (const [frameworkId, taskId] of pairsOf(agent.tasks)) {
    const framework = frameworkOf(state, frameworkId);
    const task = findTaskToTerminate(framework, taskId, notice);
    if (task === undefined) continue;
    if (losses.length >= maxEvents) return { events: [...fence, ...losses], isComplete: false };
    losses.push(masterUpdate(task, statusOfTask(task, lostTaskStatus(framework, notice), wall)));
  }
  if (countTasksAndExecutors(agent) - losses.length > TASKS_AT_ONCE_MAX) {
    const partial = losses.length > 0 ? losses : [pruneHistoryEvent(agent, TASKS_AT_ONCE_MAX)];
    return { events: [...fence, ...partial], isComplete: false };
  }
  const connection = connectionId === null ? {} : { connectionId };
  const removed: Event = { kind: "AgentRemoved", agentId: agent.id, cause: notice.cause, ...connection };
  return {
    events: [...fence, ...losses, ...rescissionEvents(state, agent, "agent-removed"), removed],
    isComplete: true,
  };
}

/** When an agent unregisters, its unreachable tasks get no further status update. */
function findTaskToTerminate(
  framework: Framework,
  taskId: Task["id"],
  { cause }: RemovalNotice,
): Task | undefined {
  const task = framework.tasks.get(taskId);
  if (task !== undefined) return isTerminal(sentState(task)) ? undefined : task;
  return cause === "unregistered" ? undefined : framework.unreachableTasks.get(taskId);
}

/** If the agent unregistered, even partition-aware frameworks get TASK_LOST, as recorded from Mesos. */
function lostTaskStatus(
  framework: Framework,
  { cause, message }: RemovalNotice,
): Pick<MasterStatus, "state" | "reason" | "message" | "cause"> {
  const state = cause === "unregistered" ? "TASK_LOST" : orLost(framework, "TASK_GONE_BY_OPERATOR");
  const reason = state === "TASK_LOST" ? "AGENT_REMOVED" : "AGENT_REMOVED_BY_OPERATOR";
  return { state, reason, message, ...(cause !== "gone" && { cause: "agent-drained" }) };
}

/** Counts the agent's tasks and executors. */
export function countTasksAndExecutors({ tasks, executors }: Agent): number {
  return countPairs(tasks) + countPairs(executors);
}

export function pruneHistoryEvent({ id, tasks, executors }: Agent, maxEvents: number): Event {
  const taskCount = Math.min(maxEvents, countPairs(tasks));
  const executorCount = Math.min(maxEvents - taskCount, countPairs(executors));
  return { kind: "AgentHistoryForgotten", agentId: id, tasks: taskCount, executors: executorCount };
}

/** Rescinds the agent's offers and marks it disconnected, so that nothing more is launched on it. */
export function disconnectionEvents(
  state: ClusterState,
  agent: Agent,
  connectionId: string,
  cause: EventOf<"OffersRescinded">["cause"],
  { now, settings }: Context,
): readonly Event[] {
  if (agent.connection.kind === "disconnected") return [];
  const deadline = after(now, settings.agentReconnectMs);
  return [
    ...rescissionEvents(state, agent, cause),
    { kind: "AgentDisconnected", agentId: agent.id, connectionId, deadline },
  ];
}

/** Rescinds all offers and inverse offers for the agent. */
export function rescissionEvents(
  state: ClusterState,
  agent: Agent,
  cause: EventOf<"OffersRescinded">["cause"],
): readonly Event[] {
  const inverseOffers = [];
  for (const [frameworkId, { offerId }] of state.maintenance.inverse.get(agent.id) ?? []) {
    if (offerId !== null) inverseOffers.push({ offerId, frameworkId, agentId: agent.id });
  }
  return [
    ...rescind(offersOf(state, agent), cause),
    ...(inverseOffers.length === 0
      ? []
      : [{ kind: "InverseOffersRescinded", offers: inverseOffers } as const]),
  ];
}
