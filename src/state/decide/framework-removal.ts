// Framework removal. One event normally terminates all of the framework's tasks. With very many tasks, most are
// terminated in earlier entries, so that no replica blocks its event loop; no other command runs in between. If
// leadership is lost midway, the framework is left disconnected with some tasks terminated, and agents kill those when
// they reregister.

import type { AgentId, Millis, WallMillis } from "../../kernel/ids.ts";
import { maxEventBytes } from "../codec.ts";
import type { Context } from "../commands.ts";
import { statusInBytes } from "../compact-statuses.ts";
import type { Effect } from "../effects.ts";
import type { Event, FrameworkRemoved } from "../events.ts";
import { TASKS_AT_ONCE_MAX, TERMINATIONS_BYTES_MAX } from "../limits.ts";
import { after, isConnected } from "../lookups.ts";
import type { ClusterState, Framework, Task } from "../model.ts";
import { isTerminal, masterUpdate, statusOfTask } from "../statuses.ts";
import { type Accepted, accepted, partiallyAccepted } from "./decision.ts";
import { storeRemovals } from "./stores.ts";

type Cause = FrameworkRemoved["cause"];

export function decideFrameworkRemoval(
  state: ClusterState,
  framework: Framework,
  cause: Cause,
  context: Context,
): Accepted {
  if (taskCount(framework) <= TASKS_AT_ONCE_MAX)
    return accepted(frameworkRemovalEvents(state, framework, cause));
  return partiallyAccepted(
    [...disconnection(framework, context.now), ...terminationBatch(framework, context.wall)],
    { kind: "teardown", frameworkId: framework.id, cause },
    [...closeStream(framework), ...shutdowns(state, framework)],
  );
}

/** Counts the tasks that removing the framework terminates. */
export function taskCount({ tasks, unreachableTasks }: Framework): number {
  return tasks.size + unreachableTasks.size;
}

export function frameworkRemovalEvents(
  state: ClusterState,
  framework: Framework,
  cause: Cause,
): readonly Event[] {
  const agentIds = new Set(framework.executors.keys());
  for (const task of framework.tasks.values()) agentIds.add(task.agentId);
  for (const task of framework.unreachableTasks.values()) agentIds.add(task.agentId);
  const { id, connection } = framework;
  const streamId = connection.kind === "connected" ? connection.streamId : null;
  return [
    ...storeRemovals(state, framework),
    { kind: "FrameworkRemoved", frameworkId: id, cause, streamId, agentIds: [...agentIds] },
  ];
}

/**
 * Disconnects the framework, so that it gets no updates for these tasks and its normal failover timeout finishes an
 * interrupted removal.
 */
function disconnection({ id, connection, spec }: Framework, now: Millis): readonly Event[] {
  if (connection.kind !== "connected") return [];
  const { streamId } = connection;
  const deadline = after(now, spec.failoverTimeoutMs);
  return [{ kind: "FrameworkDisconnected", frameworkId: id, streamId, deadline }];
}

function closeStream({ connection }: Framework): readonly Effect[] {
  return connection.kind === "connected"
    ? [{ to: "stream", streamId: connection.streamId, error: null }]
    : [];
}

function shutdowns(state: ClusterState, framework: Framework): readonly Effect[] {
  const agentIds = new Set<AgentId>();
  for (const task of firstTasks(framework)) agentIds.add(task.agentId);
  const message = { kind: "shutdown-framework", frameworkId: framework.id } as const;
  return [...agentIds]
    .filter((agentId) => isConnected(state.agents.get(agentId)))
    .map((agentId) => ({ to: "agent", agentId, message }));
}

/** Terminates as many tasks as fit in one entry, but at least one. A task that is already terminal keeps its state. */
function terminationBatch(framework: Framework, wall: WallMillis): readonly Event[] {
  const events: Event[] = [];
  let bytes = 0;
  for (const task of firstTasks(framework)) {
    const event = terminationEvent(task, wall);
    bytes += maxEventBytes([event]);
    if (bytes > TERMINATIONS_BYTES_MAX && events.length > 0) break;
    events.push(event);
  }
  return events;
}

function terminationEvent(task: Task, wall: WallMillis): Event {
  const message = "Framework has been removed";
  const state = isTerminal(task.state) ? task.state : "TASK_KILLED";
  const lastSent = task.unacknowledged ?? task.statuses.at(-1);
  const status =
    lastSent?.state === state
      ? { ...statusInBytes(lastSent), uuid: null }
      : statusOfTask(task, { state, reason: "FRAMEWORK_REMOVED", message }, wall);
  return masterUpdate(task, status);
}

function firstTasks({ tasks, unreachableTasks }: Framework): readonly Task[] {
  const all = [tasks, unreachableTasks].values().flatMap((group) => group.values());
  return all.take(TASKS_AT_ONCE_MAX).toArray();
}
