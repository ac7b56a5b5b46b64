// Which service or job a task belongs to. The services put the path into the ids of tasks, executors and instances.
import type { AclObject } from "./actions.ts";
import { pathOfJob } from "./service-rules.ts";

export type Workloads = NonNullable<AclObject["workloads"]>;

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

/** Returns the ACL object for a task of the framework `owner`. */
export function taskAclObject(owner: AclObject, taskId: string): AclObject {
  const path = owner.workloads === undefined ? undefined : pathInId(owner.workloads, taskId);
  return path === undefined ? owner : { ...owner, path };
}

/**
 * A command task's executor has the task's id. A pod's executor has the id `instance-ID`, which, unlike the pod's task
 * ids, has no container suffix.
 */
export function executorAclObject(owner: AclObject, executorId: string): AclObject {
  const isPodExecutor = /^instance-.*-[0-9a-f]{12}$/.test(executorId);
  return taskAclObject(owner, isPodExecutor ? executorId.slice("instance-".length) : executorId);
}
