// Tracks custom executors, which hold their own resources from their first task's launch until they exit.

import { allocateTo, recoverResources } from "../../allocator/index.ts";
import type { AgentId, ExecutorId } from "../../kernel/ids.ts";
import { chargeExecutor, forgetExecutor, stopChargingExecutor } from "../accounting/accounts.ts";
import type { ExecutorExited, TaskLaunched } from "../events.ts";
import { agentOf, findExecutor, frameworkOf } from "../lookups.ts";
import type { Agent, ClusterState, Executor, Framework } from "../model.ts";
import { countExecutor } from "../namespaces/held.ts";
import { deletePair, pairsOf, setPair } from "../pairs.ts";

/** Returns undefined if the launch starts no executor. */
export function startExecutor(
  state: ClusterState,
  framework: Framework,
  event: Pick<TaskLaunched, "agentId" | "role" | "executor">,
): Executor | undefined {
  const starts = event.executor?.starts ?? null;
  if (event.executor === null || starts === null) return undefined;
  const executor: Executor = {
    id: event.executor.executorId,
    agentId: event.agentId,
    role: event.role,
    resources: starts.resources,
    wire: starts.wire,
    ...(starts.limitsEachTask === true ? { limitsEachTask: true } : {}),
    holdsResources: true,
  };
  setPair(framework.executors, executor.agentId, executor.id, executor);
  setPair(agentOf(state, executor.agentId).executors, framework.id, executor.id, true);
  allocateTo(state.allocator, framework.id, executor.role, executor.agentId, executor.resources);
  countExecutor(state, executor, 1);
  chargeExecutor(state, framework, executor);
  return executor;
}

export function executorExited(state: ClusterState, event: ExecutorExited): void {
  removeExecutor(state, frameworkOf(state, event.frameworkId), event.agentId, event.executorId);
}

export function removeExecutor(
  state: ClusterState,
  framework: Framework,
  agentId: AgentId,
  executorId: ExecutorId,
): void {
  const executor = findExecutor(framework, agentId, executorId);
  if (executor === undefined) return;
  releaseExecutor(state, framework, executor);
  forgetExecutor(state, framework, executor);
  deletePair(framework.executors, agentId, executorId);
  const agent = state.agents.get(agentId);
  if (agent !== undefined) deletePair(agent.executors, framework.id, executorId);
}

/** Frees the executors' resources when the agent becomes unreachable. The executors may return. */
export function releaseExecutors(state: ClusterState, agent: Agent): void {
  for (const [framework, executor] of executorsOn(state, agent)) releaseExecutor(state, framework, executor);
}

/** Reallocates the executors' resources when the agent reregisters. */
export function reallocateExecutors(state: ClusterState, agent: Agent): void {
  for (const [framework, executor] of executorsOn(state, agent)) {
    if (executor.holdsResources) continue;
    executor.holdsResources = true;
    countExecutor(state, executor, 1);
    chargeExecutor(state, framework, executor);
    allocateTo(state.allocator, framework.id, executor.role, agent.id, executor.resources);
  }
}

function releaseExecutor(state: ClusterState, framework: Framework, executor: Executor): void {
  if (!executor.holdsResources) return;
  executor.holdsResources = false;
  countExecutor(state, executor, -1);
  stopChargingExecutor(state, framework, executor);
  recoverResources(state.allocator, framework.id, executor.role, executor.agentId, executor.resources);
}

export function* executorsOn(state: ClusterState, agent: Agent): Generator<[Framework, Executor]> {
  for (const [frameworkId, executorId] of pairsOf(agent.executors)) {
    const framework = frameworkOf(state, frameworkId);
    const executor = findExecutor(framework, agent.id, executorId);
    if (executor !== undefined) yield [framework, executor];
  }
}
