// Commands about existing tasks: kill, acknowledge, status updates and executor exits.

import type { Millis } from "../../kernel/ids.ts";
import { pushAll } from "../../kernel/lists.ts";
import { PlannedStops, takesHealthy } from "../budgets/planned-stops.ts";
import type { CommandOf, Context, StatusUpdate } from "../commands.ts";
import { withKillReason } from "../declarations/kills.ts";
import type { Effect } from "../effects.ts";
import type { Event } from "../events.ts";
import { findExecutor, findTask, frameworkOf, isConnected } from "../lookups.ts";
import type { ClusterState, Task } from "../model.ts";
import { initializedVolumes } from "../named-volumes/launch.ts";
import { liftTaskFence } from "../network/fences.ts";
import { isRestoring, mayBeLost } from "../restore/model.ts";
import { launchFailure } from "../scheduling/demand/failed-launches.ts";
import { withPreemptionReason } from "../scheduling/grants/status.ts";
import { isTerminal } from "../statuses.ts";
import { accepted, type Decision, dropped, rejected, responded } from "./decision.ts";
import { reconcileTask } from "./reconcile.ts";

/**
 * As in Mesos, killing an unknown task triggers reconciliation, and a wrong agent id drops the call. The kill is stored
 * with the task and resent when its agent reregisters, even after it was unreachable.
 */
export function decideKill(
  state: ClusterState,
  { frameworkId, taskId, agentId, policy, reason }: CommandOf<"kill">,
  { wall }: Context,
): Decision {
  const framework = frameworkOf(state, frameworkId);
  const task = findTask(state, frameworkId, taskId);
  if (task === undefined && isRestoring(state)) return dropped();
  if (task === undefined) return responded([reconcileTask(state, framework, taskId, agentId, wall)]);
  if (agentId !== null && agentId !== task.agentId) return dropped();
  const unreachable = framework.unreachableTasks.has(taskId);
  if (!unreachable && isTerminal(task.state)) return dropped();
  // Drop an update's kill that would break a budget, because the framework may not know yet that a drain or a
  // move is stopping another instance. It repeats the call.
  if (reason?.cause === "update" && new PlannedStops(state).shortfalls([task]).some(takesHealthy))
    return dropped();
  const event = { kind: "TaskKillRequested", frameworkId, taskId, agentId: task.agentId, policy } as const;
  const effects = unreachable ? [reconcileTask(state, framework, taskId, agentId, wall)] : [];
  // An earlier call, a preemption or the agent may have begun the kill for another reason.
  const isFirst = task.kill === null && task.state !== "TASK_KILLING";
  const hasReason = reason !== undefined && isFirst;
  return { ...accepted([hasReason ? { ...event, reason } : event]), effects };
}

/**
 * Only the pending update can be acknowledged; other acknowledgements are dropped. If the agent is disconnected, it
 * gets the acknowledgement when it retries the update.
 */
export function decideAcknowledge(
  state: ClusterState,
  { frameworkId, agentId, taskId, uuid }: CommandOf<"acknowledge">,
): Decision {
  const task = findTask(state, frameworkId, taskId);
  if (task === undefined || task.agentId !== agentId || task.unacknowledged?.uuid !== uuid) return dropped();
  return accepted([{ kind: "TaskStatusAcknowledged", frameworkId, taskId, agentId, uuid }]);
}

export function decideUpdateStatus(
  state: ClusterState,
  command: CommandOf<"update-status">,
  now: Millis,
): Decision {
  const { agentId, frameworkId, taskId, status, latestState } = command;
  const agent = state.agents.get(agentId);
  if (agent === undefined || agent.connection.kind === "unreachable") {
    return rejected("agent-unknown", "The agent is not registered");
  }
  const framework = state.frameworks.get(frameworkId);
  if (framework === undefined) {
    if (mayBeLost(state, agent, frameworkId)) return responded(acknowledgement(command));
    return responded([{ to: "agent", agentId, message: { kind: "shutdown-framework", frameworkId } }]);
  }
  if (framework.unreachableTasks.has(taskId)) {
    return rejected("agent-unknown", "The task is unreachable until its agent registers again");
  }
  const task = findTask(state, frameworkId, taskId);
  if (task === undefined || task.agentId !== agentId || isRepeated(task, status.uuid)) {
    const lifted = isTerminal(latestState) ? liftTaskFence(state, agentId, command) : [];
    return { ...accepted(lifted), effects: acknowledgement(command) };
  }
  const { unacknowledged } = task;
  const becomesTerminal = isTerminal(latestState) && !isTerminal(task.state);
  if (status.uuid !== null && unacknowledged?.uuid === status.uuid && !becomesTerminal) {
    const repeatedUpdate = {
      kind: "update",
      status: unacknowledged,
      taskId,
      agentId,
      repeated: true,
    } as const;
    if (!isConnected(state.frameworks.get(frameworkId))) return dropped();
    return responded([{ to: "framework", frameworkId, event: repeatedUpdate }]);
  }
  return accepted([
    ...initializedVolumes(state, task, status.state),
    ...healthChange(task, command.healthy),
    ...(becomesTerminal ? launchFailure(state, task, latestState, now) : []),
    {
      kind: "TaskStatusUpdated",
      frameworkId,
      taskId,
      agentId,
      status: withKillReason(task, withPreemptionReason(task, status)),
      latestState,
    },
  ]);
}

function healthChange(task: Task, healthy: boolean | undefined): readonly Event[] {
  if (healthy === undefined || healthy === (task.isUnhealthy !== true)) return [];
  return [
    { kind: "TaskHealthChanged", frameworkId: task.frameworkId, taskId: task.id, isUnhealthy: !healthy },
  ];
}

/**
 * Decides each task's last update independently, against the state before the first. An agent has one update per task
 * in flight, so an earlier one is a retry: it is either the same update or already acknowledged.
 */
export function decideUpdateStatuses(
  state: ClusterState,
  { agentId, updates }: CommandOf<"update-statuses">,
  now: Millis,
): Decision {
  const events: Event[] = [];
  const effects: Effect[] = [];
  const lastByTask = new Map<string, StatusUpdate>();
  for (const update of updates) lastByTask.set(`${update.frameworkId} ${update.taskId}`, update);
  for (const update of lastByTask.values()) {
    const decision = decideUpdateStatus(state, { kind: "update-status", agentId, ...update }, now);
    if (decision.kind === "rejected") return decision;
    pushAll(events, decision.events);
    pushAll(effects, decision.effects);
  }
  return { ...accepted(events), effects };
}

function isRepeated(task: Task, uuid: string | null): boolean {
  return uuid !== null && task.acknowledgedUuid === uuid;
}

/** Acknowledges the update so that the agent stops retrying it. */
function acknowledgement({
  agentId,
  frameworkId,
  taskId,
  status,
}: CommandOf<"update-status">): readonly Effect[] {
  if (status.uuid === null) return [];
  return [{ to: "agent", agentId, message: { kind: "acknowledge", frameworkId, taskId, uuid: status.uuid } }];
}

/** The agent reports the executor's tasks separately. */
export function decideExecutorExited(
  state: ClusterState,
  { agentId, frameworkId, executorId, waitStatus }: CommandOf<"executor-exited">,
): Decision {
  const framework = state.frameworks.get(frameworkId);
  if (framework === undefined || findExecutor(framework, agentId, executorId) === undefined) return dropped();
  return accepted([{ kind: "ExecutorExited", frameworkId, agentId, executorId, waitStatus }]);
}
