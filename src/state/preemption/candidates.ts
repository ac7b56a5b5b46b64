// Lists the possible victims on an agent.
import { add, sum } from "../../allocator/index.ts";
import type { Millis } from "../../kernel/ids.ts";
import { groupBy, maxOf, pushAll } from "../../kernel/lists.ts";
import { findExecutor, frameworkOf } from "../lookups.ts";
import type { Agent, Framework, Task } from "../model.ts";
import type { Claimant } from "./claimant.ts";
import type { Victim } from "./model.ts";

export interface Candidate extends Omit<Victim, "taskIds"> {
  readonly tasks: readonly Task[];
  /** The highest among the tasks. */
  readonly priority: number;
  readonly launchedAt: Millis;
}

/** Returns the tasks and groups that the claimant has a reason to preempt, whether or not they are protected. */
export function candidatesOn(claimant: Claimant, agent: Agent): Candidate[] {
  const { ledger } = claimant;
  const candidates: Candidate[] = [];
  for (const [frameworkId, taskIds] of agent.tasks) {
    const framework = frameworkOf(ledger.state, frameworkId);
    const tasks: Task[] = [];
    for (const taskId of taskIds.keys()) {
      const task = framework.tasks.get(taskId);
      if (task?.holdsResources === true) tasks.push(task);
    }
    for (const [executorId, ofExecutor] of groupBy(tasks, (task) => task.executorId)) {
      const units =
        executorId === null
          ? ofExecutor.map((task) => [task])
          : [...groupBy(ofExecutor, (task) => task.group?.number ?? task.id).values()];
      pushAll(
        candidates,
        units.flatMap((unit) => candidateOf(claimant, framework, unit, units.length === 1) ?? []),
      );
    }
  }
  return candidates;
}

/** @param isAlone whether the tasks' executor has no other tasks */
function candidateOf(
  claimant: Claimant,
  framework: Framework,
  tasks: readonly Task[],
  isAlone: boolean,
): Candidate | null {
  const [first] = tasks;
  const reason = first === undefined ? null : claimant.reasonAgainst(first.role);
  if (first === undefined || reason === null) return null;
  const priority = maxOf(tasks.map((task) => task.priority ?? 0));
  if (reason.kind === "priority" && priority >= reason.priority) return null;
  if (tasks.some((task) => task.preempted !== undefined || claimant.ledger.victims.has(task))) return null;
  const { role, agentId, executorId, launchedAt } = first;
  const executor = isAlone && executorId !== null ? findExecutor(framework, agentId, executorId) : undefined;
  const isFreed = executor?.holdsResources === true && executor.role === role;
  const resources = sum(tasks.map((task) => task.resources));
  return {
    frameworkId: framework.id,
    role,
    tasks,
    executorId: isFreed ? executor.id : null,
    resources: isFreed ? add(resources, executor.resources) : resources,
    reason: tasks.every((task) => task.kill !== null) ? null : reason,
    priority,
    launchedAt,
  };
}

export function toVictim({ frameworkId, role, tasks, executorId, resources, reason }: Candidate): Victim {
  return { frameworkId, role, taskIds: tasks.map(({ id }) => id), executorId, resources, reason };
}
