// Resource usage on an agent. Uses are subtracted one by one, because a union would hide a port that is used twice.

import { contains, hasResource, type Resources, withoutExclusive } from "../allocator/index.ts";
import type { FrameworkId, TaskId } from "../kernel/ids.ts";
import { withoutRevocable } from "../placement/resources/revocable.ts";
import { executorsOn } from "./evolve/executors.ts";
import { frameworkOf, taskOf } from "./lookups.ts";
import type { Agent, ClusterState } from "./model.ts";
import { pairsOf } from "./pairs.ts";

/**
 * Yields the resources that tasks and executors hold on the agent, or will hold when it returns. Offers are excluded.
 * @param willReturn selects the unreachable tasks to count; all by default
 */
export function* usesOf(
  state: ClusterState,
  agent: Agent,
  willReturn: (frameworkId: FrameworkId, taskId: TaskId) => boolean = () => true,
): Generator<Resources> {
  for (const [frameworkId, taskId] of pairsOf(agent.tasks)) {
    const task = taskOf(state, frameworkId, taskId);
    const isUnreachable = frameworkOf(state, frameworkId).unreachableTasks.has(taskId);
    if (task.holdsResources || (isUnreachable && willReturn(frameworkId, taskId))) yield task.resources;
  }
  for (const [, executor] of executorsOn(state, agent)) yield executor.resources;
}

/** Returns true if a task or an executor holds any of the resources. */
export function isInUse(uses: Iterable<Resources>, resources: Resources): boolean {
  for (const use of uses) if (resources.some((resource) => hasResource(use, resource))) return true;
  return false;
}

/**
 * Returns the total minus the uses, or null if they do not fit. Shared resources are not subtracted. Neither are revocable
 * ones, which tasks keep after the agent has stopped offering them.
 */
export function subtractUses(total: Resources, uses: Iterable<Resources>): Resources | null {
  let remaining = total;
  for (const each of uses) {
    const use = withoutRevocable(each);
    if (!contains(remaining, use)) return null;
    remaining = withoutExclusive(remaining, use);
  }
  return remaining;
}
