// Pods (task groups): tasks that are launched atomically on one agent and share a network and a sandbox.
import type { MessageInit } from "../../../contract/message-init.ts";
import type { ExecutorInfo, OfferOperation, Resource, TaskInfo } from "../../../contract/types.ts";

/** Options of a pod's executor. */
export interface PodOptions {
  /** The executor id. Default: a random id. To add a group to a running pod, pass its id and identical options. */
  readonly id?: string;
  /** CPUs for the executor, in addition to those of the tasks. Default: 0.01. */
  readonly cpus?: number;
  /** Memory for the executor, in MB. Default: 32. */
  readonly mem?: number;
  /** Disk space for the executor, in MB. Default: 1. */
  readonly disk?: number;
  /** Additional ExecutorInfo fields, such as the `container` whose networks the tasks share. */
  readonly info?: Partial<ExecutorInfo>;
}

/**
 * Builds a LAUNCH_GROUP operation for `Framework.accept`. If one task fails or is killed, the rest of its group is
 * killed.
 */
export function launchGroup(tasks: readonly TaskInfo[], options?: PodOptions): OfferOperation;
export function launchGroup(
  tasks: readonly MessageInit<TaskInfo>[],
  options?: PodOptions,
): MessageInit<OfferOperation>;
export function launchGroup(
  tasks: readonly MessageInit<TaskInfo>[],
  options: PodOptions = {},
): MessageInit<OfferOperation> {
  const { id = `pod-${crypto.randomUUID()}`, cpus = 0.01, mem = 32, disk = 1, info } = options;
  const resources = [scalar("cpus", cpus), scalar("mem", mem), scalar("disk", disk)];
  const executor: ExecutorInfo = { type: "DEFAULT", executor_id: { value: id }, resources, ...info };
  return { type: "LAUNCH_GROUP", launch_group: { executor, task_group: { tasks } } };
}

function scalar(name: string, value: number): Resource {
  return { name, type: "SCALAR", scalar: { value } };
}
