// Lists the possible victims on an agent.
import { add, sum } from "../../allocator/index.ts";
import type { Millis, TaskId } from "../../kernel/ids.ts";
import { groupBy } from "../../kernel/lists.ts";
import { findExecutor } from "../lookups.ts";
import type { Framework, Task } from "../model.ts";
import type { Claimant } from "./claimant.ts";
import type { Victim } from "./model.ts";

export interface Candidate extends Omit<Victim, "taskIds"> {
  readonly tasks: readonly Task[];
  /** The highest among the tasks. */
  readonly priority: number;
  readonly launchedAt: Millis;
}

/** Adds the framework's tasks and groups that the claimant has a reason to preempt, even if they are protected. */
export function addCandidates(
  candidates: Candidate[],
  claimant: Claimant,
  framework: Framework,
  taskIds: Iterable<TaskId>,
): void {
  const addUnit = (tasks: readonly Task[], isAlone: boolean) => {
    const candidate = candidateOf(claimant, framework, tasks, isAlone);
    if (candidate !== null) candidates.push(candidate);
  };
  const withExecutor: Task[] = [];
  for (const taskId of taskIds) {
    const task = framework.tasks.get(taskId);
    if (task?.holdsResources !== true) continue;
    if (task.executorId === null) addUnit([task], false);
    else withExecutor.push(task);
  }
  if (withExecutor.length === 0) return;
  for (const tasks of groupBy(withExecutor, (task) => task.executorId).values()) {
    const units = groupBy(tasks, (task) => task.group?.number ?? task.id);
    for (const unit of units.values()) addUnit(unit, units.size === 1);
  }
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
  const priority = tasks.reduce((max, task) => Math.max(max, task.priority ?? 0), first.priority ?? 0);
  if (reason.kind === "priority" && priority >= reason.priority) return null;
  if (tasks.some((task) => task.preempted !== undefined || claimant.ledger.victims.has(task))) return null;
  const { role, agentId, executorId, launchedAt } = first;
  const executor = isAlone && executorId !== null ? findExecutor(framework, agentId, executorId) : undefined;
  const isFreed = executor?.holdsResources === true && executor.role === role;
  const resources = tasks.length === 1 ? first.resources : sum(tasks.map((task) => task.resources));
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
