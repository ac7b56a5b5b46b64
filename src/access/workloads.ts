// Which namespace, service or job a task belongs to. The services put the path into the ids of tasks, executors and instances.
import type { AclObject } from "./actions.ts";
import { namespaceNameOf } from "./namespaces.ts";
import type { Principal } from "./principal.ts";
import { pathOfJob } from "./service-rules.ts";

export type Workloads = NonNullable<AclObject["workloads"]>;

/** The name of the built-in Docker framework and of its store. Users may have their own with this name. */
export const DOCKER_FRAMEWORK = "docker";

/** @param name the name of a framework or of its store */
export function workloadsOf(name: string): Pick<AclObject, "workloads"> {
  if (name === "marathon") return { workloads: "services" };
  return name === "jobs" ? { workloads: "jobs" } : {};
}

/**
 * Extracts the path from ids such as `shop_web.instance-UUID…` and `shop.report_RUN.0.1`. Returns undefined for any
 * other id.
 */
export function pathInId(workloads: Workloads, id: string): string | undefined {
  if (workloads === "jobs") {
    const [, job] = /^(.+)_\d{14}[A-Za-z0-9]{5}\.\d+\.\d+$/.exec(id) ?? [];
    return job === undefined ? undefined : pathOfJob(job);
  }
  const [, name] = /^(.+)\.(?:instance|marathon)-[0-9a-f]{8}-/.exec(id) ?? [];
  return name === undefined ? undefined : `/${name.replaceAll("_", "/")}`;
}

/** Whether the principal has no rights outside its namespaces. */
export function isMember(principal: Principal | null | undefined): boolean {
  return principal?.role === "member";
}

/**
 * A framework belongs to a namespace if all of its roles do. The services and jobs belong to none, even while they run
 * the work of only one.
 */
export function frameworkScope(
  name: string,
  roles: readonly string[],
): Pick<AclObject, "workloads" | "namespace"> {
  const builtIn = workloadsOf(name);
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

/**
 * A command task's executor has the task's id. A pod's executor has the id `instance-ID`, which, unlike the pod's task
 * ids, has no container suffix.
 */
export function executorAclObject(owner: AclObject, executorId: string, role?: string): AclObject {
  const isPodExecutor = /^instance-.*-[0-9a-f]{12}$/.test(executorId);
  return taskAclObject(owner, isPodExecutor ? executorId.slice("instance-".length) : executorId, role);
}
