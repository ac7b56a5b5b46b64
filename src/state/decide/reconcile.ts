// Task reconciliation. It is read-only, and its status updates have no uuid. Unlike Mesos, a new leader knows every
// task, so there is no "recovered" state, and except after a restore every request gets a response.

import type { AgentId, Millis, TaskId, WallMillis } from "../../kernel/ids.ts";
import type { CommandOf, Context } from "../commands.ts";
import type { Effect } from "../effects.ts";
import { RECONCILED_AT_ONCE_MAX } from "../limits.ts";
import { frameworkOf } from "../lookups.ts";
import type { ClusterState, Framework, Task, TaskStatus } from "../model.ts";
import { isRestoring } from "../restore/model.ts";
import { withPreemptionReason } from "../scheduling/grants/status.ts";
import { masterStatus, orLost, sentState, statusOfTask } from "../statuses.ts";
import { type Decision, partiallyAccepted, responded } from "./decision.ts";

export function decideReconcile(
  state: ClusterState,
  command: CommandOf<"reconcile">,
  { wall }: Context,
): Decision {
  const framework = frameworkOf(state, command.frameworkId);
  const implicit = command.implicit === true || command.tasks.length === 0;
  const tasks = command.tasks.length === 0 ? allTasks(framework) : command.tasks;
  // After a restore, an agent may yet report an unknown task. Like Mesos after a failover, the master stays silent.
  const skipsUnknown = implicit || isRestoring(state);
  const effects = tasks
    .slice(0, RECONCILED_AT_ONCE_MAX)
    .filter(({ taskId }) => !skipsUnknown || framework.tasks.has(taskId))
    .map(({ taskId, agentId }) => reconcileTask(state, framework, taskId, agentId, wall));
  const rest = tasks.slice(RECONCILED_AT_ONCE_MAX);
  if (rest.length === 0) return responded(effects);
  return partiallyAccepted([], { ...command, tasks: rest, ...(implicit ? { implicit } : {}) }, effects);
}

function allTasks(framework: Framework): CommandOf<"reconcile">["tasks"] {
  return [...framework.tasks.values()].map(({ id, agentId }) => ({ taskId: id, agentId }));
}

/** Returns the reconciliation update for one task, which may be unknown. */
export function reconcileTask(
  state: ClusterState,
  framework: Framework,
  taskId: TaskId,
  agentId: AgentId | null,
  wall: WallMillis,
): Effect {
  const task = framework.tasks.get(taskId);
  if (task !== undefined) return latestUpdate(framework, task, wall);
  const unreachableTask = framework.unreachableTasks.get(taskId);
  const taskAgentId = unreachableTask?.agentId ?? agentId;
  const [taskState, message, unreachableSince] =
    unreachableTask === undefined
      ? endedStatus(framework, taskId, unknownStatus(state, taskAgentId))
      : unreachableStatus(state, unreachableTask);
  const status = masterStatus(
    {
      taskId,
      agentId: taskAgentId,
      state: orLost(framework, taskState),
      reason: "RECONCILIATION",
      message,
      unreachableSince,
    },
    wall,
  );
  return updateEffect(framework, { id: taskId, agentId: taskAgentId }, status);
}

/** Reports the last state sent to the framework, not the latest state known. */
function latestUpdate(framework: Framework, task: Task, wall: WallMillis): Effect {
  const message = "Reconciliation: Latest task state";
  const status = statusOfTask(task, { state: sentState(task), reason: "RECONCILIATION", message }, wall);
  return updateEffect(framework, task, withPreemptionReason(task, status), task.statuses.at(-1));
}

/** The agent may not be marked unreachable yet, because that takes several commands if it has many tasks. */
function unreachableStatus(state: ClusterState, task: Task): InferredStatus {
  const connection = state.agents.get(task.agentId)?.connection;
  const since = connection?.kind === "unreachable" ? connection.since : (task.statuses.at(-1)?.at ?? null);
  return ["TASK_UNREACHABLE", "Reconciliation: Task is unreachable", since];
}

type InferredStatus = readonly [
  "TASK_UNKNOWN" | "TASK_GONE" | "TASK_UNREACHABLE" | "TASK_GONE_BY_OPERATOR",
  string,
  Millis | null,
];

/**
 * Reports the end of a task whose volume was restored or set aside, although its agent is unreachable,
 * because its framework may have missed that update.
 */
function endedStatus(
  { completedTasks }: Framework,
  taskId: TaskId,
  inferred: InferredStatus,
): InferredStatus {
  const isGone =
    inferred[0] === "TASK_UNREACHABLE" &&
    completedTasks.findLast(({ id }) => id === taskId)?.state === "TASK_GONE_BY_OPERATOR";
  return isGone ? ["TASK_GONE_BY_OPERATOR", "Reconciliation: Task is gone", null] : inferred;
}

function unknownStatus(state: ClusterState, agentId: AgentId | null): InferredStatus {
  const unknown: InferredStatus = ["TASK_UNKNOWN", "Reconciliation: Task is unknown", null];
  if (agentId === null) return unknown;
  const agent = state.agents.get(agentId);
  if (agent?.connection.kind === "unreachable") {
    return ["TASK_UNREACHABLE", "Reconciliation: Task is unreachable", agent.connection.since];
  }
  if (agent !== undefined) return ["TASK_GONE", "Reconciliation: Task is unknown to the agent", null];
  if (state.goneAgents.get(agentId)?.cause !== "gone") return unknown;
  return ["TASK_GONE_BY_OPERATOR", "Reconciliation: Task is gone", null];
}

function updateEffect(
  framework: Framework,
  task: { readonly id: TaskId; readonly agentId: AgentId | null },
  status: TaskStatus,
  before?: TaskStatus,
): Effect {
  const previous = before === undefined ? {} : { before };
  const { id: taskId, agentId } = task;
  const event = { kind: "update", status, ...previous, taskId, agentId, reconciled: true } as const;
  return { to: "framework", frameworkId: framework.id, event };
}
