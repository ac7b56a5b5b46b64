// The names and task ids of the built-in frameworks. This directory is the only part of the masters and agents that knows
// them. It serves tasks and store entries without declarations, and the names that ACLs and clients rely on.

import type { Workload } from "../declarations/workload.ts";
import { isObject } from "../is-object.ts";

/** The frameworks whose tasks have a path in their id, so that ACL rules by path can apply to them. */
export type Workloads = "services" | "jobs";

/**
 * The principal of the built-in frameworks on a secured cluster. Its stores take precedence over other stores with the
 * same name.
 */
export const BUILT_IN_PRINCIPAL = "services";

/** The framework that runs whenever a services process is the leader. Each framework's store has the framework's name. */
export const SERVICES_FRAMEWORK = "marathon";
export const JOBS_FRAMEWORK = "jobs";
/** Users may have their own framework with this name. */
export const DOCKER_FRAMEWORK = "docker";
/** On the task of a Docker container: the principal that created the container. */
export const CREATED_BY_LABEL = "tepui.docker.created-by";

/** @param name the name of a framework or of its store */
export function workloadsOf(name: string): { readonly workloads?: Workloads } {
  if (name === SERVICES_FRAMEWORK) return { workloads: "services" };
  return name === JOBS_FRAMEWORK ? { workloads: "jobs" } : {};
}

/** Whether a services process from before log format 11 acquires the lease. Later ones always use the store's reserve. */
export function isOlderLeaseWrite(change: {
  readonly store: { readonly name: string };
  readonly put: readonly { readonly key: string }[];
  readonly usesReserve?: boolean;
}): boolean {
  const { store, put, usesReserve } = change;
  return usesReserve !== true && store.name === SERVICES_FRAMEWORK && put.some(({ key }) => key === "lease");
}

export function isKubernetes(frameworkName: string): boolean {
  return frameworkName.startsWith("kubernetes-");
}

export function isBuiltInName(name: string): boolean {
  return workloadsOf(name).workloads !== undefined || name === DOCKER_FRAMEWORK || isKubernetes(name);
}

/** Whether this is the store behind a Kubernetes cluster's etcd API. Its values are encoded and change often. */
export function holdsKubernetesObjects({ name }: { readonly name: string }): boolean {
  return isKubernetes(name) && name.endsWith(".data");
}

/** The job `shop.report` has the path `/shop/report`. */
export function pathOfJob(id: string): string {
  return `/${id.replaceAll(".", "/")}`;
}

export function jobIdOf(path: string): string {
  return path.slice(1).replaceAll("/", ".");
}

/** The services and jobs name their demand after the service's path or the job's id. */
export function pathOfDemand(workloads: Workloads, name: string): string {
  return workloads === "jobs" ? pathOfJob(name) : name;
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

/** The service whose instance a reservation's label names. */
export function pathOfReservations(reservations: readonly unknown[]): string | undefined {
  const labels = reservations.flatMap((each) =>
    isObject(each) && isObject(each.labels) ? each.labels.labels : [],
  );
  const label = labels.filter(isObject).find(({ key }) => key === "marathon_task_id");
  return typeof label?.value === "string" ? pathInId("services", label.value) : undefined;
}

/**
 * A command task's executor has the task's id. A pod's executor has the id `instance-ID`, which, unlike the pod's task
 * ids, has no container suffix.
 */
export function withoutExecutorPrefix(executorId: string): string {
  return /^instance-.*-[0-9a-f]{12}$/.test(executorId) ? executorId.slice("instance-".length) : executorId;
}

/** The service or job that the id of a built-in framework's task names. */
export function workloadInId(
  frameworkName: string,
  taskId: string,
): (Workload & { readonly kind: "service" | "job" }) | undefined {
  const { workloads } = workloadsOf(frameworkName);
  const path = workloads && pathInId(workloads, taskId);
  return path === undefined ? undefined : { kind: workloads === "jobs" ? "job" : "service", path };
}
