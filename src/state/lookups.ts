// Lookup helpers for the cluster state.
import { assert, present } from "../kernel/assert.ts";
import type { AgentId, ExecutorId, FrameworkId, Millis, TaskId } from "../kernel/ids.ts";
import type { Agent, ClusterState, Executor, Framework, Task } from "./model.ts";

/** For ids taken from an event. Throws if the framework does not exist. */
export function frameworkOf(state: ClusterState, frameworkId: FrameworkId): Framework {
  return present(state.frameworks.get(frameworkId), "event for an unknown framework", { frameworkId });
}

export function agentOf(state: ClusterState, agentId: AgentId): Agent {
  return present(state.agents.get(agentId), "event for an unknown agent", { agentId });
}

/** Finds a live or unreachable task. */
export function findTask(state: ClusterState, frameworkId: FrameworkId, taskId: TaskId): Task | undefined {
  const framework = state.frameworks.get(frameworkId);
  return framework?.tasks.get(taskId) ?? framework?.unreachableTasks.get(taskId);
}

export function taskOf(state: ClusterState, frameworkId: FrameworkId, taskId: TaskId): Task {
  return present(findTask(state, frameworkId, taskId), "event for an unknown task", { frameworkId, taskId });
}

export function findExecutor(
  framework: Framework,
  agentId: AgentId,
  executorId: ExecutorId,
): Executor | undefined {
  return framework.executors.get(agentId)?.get(executorId);
}

export function isConnected(party: { readonly connection: { readonly kind: string } } | undefined): boolean {
  return party?.connection.kind === "connected";
}

/** Adds a duration, saturating at Number.MAX_SAFE_INTEGER, which means "never". */
export function after(now: Millis, spanMs: number): Millis {
  assert(spanMs >= 0, "a duration is negative", { spanMs });
  return Math.min(now + spanMs, Number.MAX_SAFE_INTEGER) as Millis;
}
