// The tasks that an admission check is about, and what they declare.
import { PLACEMENT_LABEL } from "../../kernel/declarations/placement.ts";
import { readTaskLabel } from "../../kernel/declarations/task-labels.ts";
import { findTask } from "../lookups.ts";
import type { ClusterState, Task } from "../model.ts";
import type { VolumeUser } from "../named-volumes/types.ts";

/** A task that should start: one that has run before, or one that a framework describes. */
export type PlannedTask = Pick<Task, "id" | "frameworkId" | "role" | "resources" | "wire"> &
  Partial<Pick<Task, "agentId" | "executorId" | "group">>;

/** A task that has ended counts for as long as its framework's list of completed tasks has it. */
export function tasksOfUsers(state: ClusterState, users: readonly VolumeUser[]): readonly Task[] {
  const tasks = users.flatMap(
    ({ frameworkId, taskId }) =>
      findTask(state, frameworkId, taskId) ??
      state.frameworks.get(frameworkId)?.completedTasks.findLast(({ id }) => id === taskId) ??
      [],
  );
  return [...new Set(tasks)];
}

export function placementLabelOf({ wire }: PlannedTask): string {
  return readTaskLabel(wire, PLACEMENT_LABEL) ?? "{}";
}

export function isSameTask(a: PlannedTask, b: PlannedTask): boolean {
  return a.id === b.id && a.frameworkId === b.frameworkId;
}
