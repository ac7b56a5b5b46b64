// Finds the victims of a preemption that have not terminated yet.
import { NO_RESOURCES, type Resources, sum } from "../../../allocator/index.ts";
import type { AgentId } from "../../../kernel/ids.ts";
import { findExecutor } from "../../lookups.ts";
import type { ClusterState, Executor, Task } from "../../model.ts";
import type { Preemption, Victim } from "../model.ts";

export interface Remaining {
  readonly victim: Victim;
  readonly agentId: AgentId;
  readonly tasks: readonly Task[];
  readonly executor: Executor | undefined;
  readonly resources: Resources;
}

export function remainingVictims(state: ClusterState, preemption: Preemption): readonly Remaining[] {
  return preemption.victims.flatMap((victim) => {
    const tasks = remainingTasks(state, preemption, victim);
    const executor = remainingExecutor(state, preemption, victim, tasks);
    if (tasks.length === 0 && executor === undefined) return [];
    const resources = sum([...tasks.map((task) => task.resources), executor?.resources ?? NO_RESOURCES]);
    return [{ victim, agentId: victim.agentId ?? preemption.agentId, tasks, executor, resources }];
  });
}

/** A framework may reuse a victim's id for a new task, which is not a victim. */
function remainingTasks(state: ClusterState, { id, agentId }: Preemption, victim: Victim): readonly Task[] {
  const framework = state.frameworks.get(victim.frameworkId);
  return victim.taskIds
    .flatMap((taskId) => framework?.tasks.get(taskId) ?? [])
    .filter((task) => task.holdsResources && task.agentId === (victim.agentId ?? agentId))
    .filter((task) => (victim.reason === null ? task.kill !== null : task.preempted?.preemptionId === id));
}

/** An executor that has received another task is no longer a victim. */
function remainingExecutor(
  state: ClusterState,
  { agentId }: Preemption,
  { frameworkId, executorId }: Victim,
  victims: readonly Task[],
): Executor | undefined {
  const framework = state.frameworks.get(frameworkId);
  if (framework === undefined || executorId === null) return undefined;
  for (const taskId of state.agents.get(agentId)?.tasks.get(frameworkId)?.keys() ?? []) {
    const task = framework.tasks.get(taskId);
    if (task?.executorId === executorId && task.holdsResources && !victims.includes(task)) return undefined;
  }
  const executor = findExecutor(framework, agentId, executorId);
  return executor?.holdsResources === true ? executor : undefined;
}
