// The ACL objects of frameworks, tasks and executors.
import type { Named } from "../kernel/built-in/frameworks.ts";
import { workloadsOf } from "../kernel/built-in/frameworks.ts";
import { pathInId, withoutExecutorPrefix } from "../kernel/built-in/task-ids.ts";
import type { AclObject } from "./actions.ts";
import { namespaceNameOf } from "./namespaces.ts";
import type { Principal } from "./principal.ts";

/** Whether the principal has no rights outside its namespaces. */
export function isMember(principal: Principal | null | undefined): boolean {
  return principal?.role === "member";
}

/**
 * A framework belongs to a namespace if all of its roles do. The services and jobs belong to none, even while they run
 * the work of only one.
 */
export function frameworkScope(
  framework: Named,
  roles: readonly string[],
): Pick<AclObject, "workloads" | "namespace"> {
  const builtIn = workloadsOf(framework);
  const [namespace, ...others] = new Set(roles.map(namespaceNameOf));
  return builtIn.workloads !== undefined || namespace === undefined || others.length > 0
    ? builtIn
    : { namespace };
}

/**
 * Returns the ACL object for a task of the framework `owner`. Its namespace follows from its own role or its path,
 * because the framework may have changed roles since the launch.
 * @param role undefined if unknown, which puts the task in no namespace
 */
export function taskAclObject(framework: AclObject, taskId: string, role?: string): AclObject {
  const path = framework.workloads === undefined ? undefined : pathInId(framework.workloads, taskId);
  return { ...inRole(framework, role), ...(path === undefined ? {} : { path }) };
}

/** Replaces the object's namespace with that of the role. */
export function inRole({ namespace: _namespace, ...object }: AclObject, role: string | undefined): AclObject {
  return role === undefined ? object : { ...object, namespace: namespaceNameOf(role) };
}

export function executorAclObject(owner: AclObject, executorId: string, role?: string): AclObject {
  return taskAclObject(owner, withoutExecutorPrefix(executorId), role);
}
