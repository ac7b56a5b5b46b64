// The paths in the ids of the services' and jobs' tasks. ACL rules by path apply where only the id is known, as in a sandbox's
// path or a status update.

import { isObject } from "../is-object.ts";
import type { Workloads } from "./frameworks.ts";

/** The job `shop.report` has the path `/shop/report`. */
export function pathOfJob(id: string): string {
  return `/${id.replaceAll(".", "/")}`;
}

/** A job's name in text: its path, unless that has an empty segment and so does not identify the job. */
export function jobName(id: string): string {
  return id.split(".").includes("") ? id : pathOfJob(id);
}

/** Accepts a job's id or its path, with or without the first slash. */
export function jobIdIn(name: string): string {
  return name.split("/").filter(Boolean).join(".") || name;
}

/** A run's id is a timestamp and five random characters. */
export function isRunId(text: string): boolean {
  return /^\d{14}[A-Za-z0-9]{5}$/.test(text);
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
