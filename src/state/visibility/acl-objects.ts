// The ACL objects of the frameworks and tasks in the cluster's state.
import type { AclObject } from "../../access/actions.ts";
import { frameworkScope } from "../../access/workloads.ts";
import { asId } from "../../kernel/ids.ts";
import type { ClusterState, Framework } from "../model.ts";

export function frameworkAclObject({ id, spec }: Framework): AclObject {
  return {
    id,
    user: spec.user,
    ...(spec.principal === null ? {} : { principal: spec.principal }),
    ...frameworkScope(spec, spec.roles),
  };
}

/** Finds an active or completed framework. */
export function findAnyFramework(
  { frameworks, completedFrameworks }: Pick<ClusterState, "frameworks" | "completedFrameworks">,
  id: string,
): Framework | undefined {
  return frameworks.get(asId(id)) ?? completedFrameworks.get(asId(id));
}

/** Returns undefined if the framework no longer retains the task. */
export function roleOfTask(framework: Framework | undefined, taskId: string): string | undefined {
  const task =
    framework?.tasks.get(asId(taskId)) ??
    framework?.unreachableTasks.get(asId(taskId)) ??
    framework?.completedTasks.findLast(({ id }) => id === taskId);
  return task?.role;
}
