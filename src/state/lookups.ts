// Lookup helpers for the cluster state.
import { assert, assertDefined } from "../kernel/assert.ts";
import type { AgentId, ExecutorId, FrameworkId, Millis, TaskId } from "../kernel/ids.ts";
import type { Agent, ClusterState, Executor, Framework, Task } from "./model.ts";

/** For ids taken from an event. Throws if the framework does not exist. */
export function frameworkOf(state: ClusterState, frameworkId: FrameworkId): Framework {
  return assertDefined(state.frameworks.get(frameworkId), "event for an unknown framework", { frameworkId });
}

export function agentOf(state: ClusterState, agentId: AgentId): Agent {
  return assertDefined(state.agents.get(agentId), "event for an unknown agent", { agentId });
}

/** Finds a live or unreachable task. */
export function findTask(state: ClusterState, frameworkId: FrameworkId, taskId: TaskId): Task | undefined {
  const framework = state.frameworks.get(frameworkId);
  return framework?.tasks.get(taskId) ?? framework?.unreachableTasks.get(taskId);
}

export function taskOf(state: ClusterState, frameworkId: FrameworkId, taskId: TaskId): Task {
  return assertDefined(findTask(state, frameworkId, taskId), "event for an unknown task", {
    frameworkId,
    taskId,
  });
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
export function after(now: Millis, durationMs: number): Millis {
  assert(durationMs >= 0, "a duration is negative", { durationMs });
  return Math.min(now + durationMs, Number.MAX_SAFE_INTEGER) as Millis;
}
