// Lookup helpers for the cluster state.

import type { AgentRef } from "../kernel/agents/name.ts";
import { agentNames, shownName } from "../kernel/agents/name.ts";
import { assert, assertDefined } from "../kernel/assert.ts";
import type { AgentId, ExecutorId, FrameworkId, Millis, TaskId } from "../kernel/ids.ts";
import { asId } from "../kernel/ids.ts";
import type { Agent, ClusterState, Executor, Framework, Offer, Task } from "./model.ts";

/** For ids taken from an event. Throws if the framework does not exist. */
export function frameworkOf(state: ClusterState, frameworkId: FrameworkId): Framework {
  return assertDefined(state.frameworks.get(frameworkId), "event for an unknown framework", { frameworkId });
}

export function agentOf(state: ClusterState, agentId: AgentId): Agent {
  return assertDefined(state.agents.get(agentId), "event for an unknown agent", { agentId });
}

/** @param hostname the recorded one, for an agent that is gone */
export function agentRefOf(
  { agents }: Pick<ClusterState, "agents">,
  agentId: string,
  hostname = agentId,
): AgentRef {
  return { agentId, ...agentNames(agents.get(asId(agentId))?.spec, hostname) };
}

/** The name for a sentence. An agent that is gone has its recorded hostname, or else its id. */
export function nameOfAgent(state: Pick<ClusterState, "agents">, agent: AgentRef | string): string {
  return shownName(
    typeof agent === "string" ? agentRefOf(state, agent) : agentRefOf(state, agent.agentId, agent.hostname),
  );
}

/** Finds a live or unreachable task. */
export function findTask(state: ClusterState, frameworkId: FrameworkId, taskId: TaskId): Task | undefined {
  const framework = state.frameworks.get(frameworkId);
  return framework?.tasks.get(taskId) ?? framework?.unreachableTasks.get(taskId);
}

/** The live, the unreachable and the completed ones. */
export function retainedTasks({ tasks, unreachableTasks, completedTasks }: Framework): readonly Task[] {
  return [...tasks.values(), ...unreachableTasks.values(), ...completedTasks];
}

export function taskOf(state: ClusterState, frameworkId: FrameworkId, taskId: TaskId): Task {
  return assertDefined(findTask(state, frameworkId, taskId), "event for an unknown task", {
    frameworkId,
    taskId,
  });
}

/** The agent's live and unreachable tasks. Not for a filtered state, whose agents also list hidden tasks. */
export function* tasksOn(state: ClusterState, agent: Agent): Generator<Task> {
  for (const [frameworkId, taskIds] of agent.tasks)
    for (const taskId of taskIds.keys()) yield taskOf(state, frameworkId, taskId);
}

/** The outstanding offers of an agent or of a framework. */
export function offersOf({ offers }: ClusterState, holder: Agent | Framework): readonly Offer[] {
  return [...holder.offers.keys()].flatMap((id) => offers.get(id) ?? []);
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
