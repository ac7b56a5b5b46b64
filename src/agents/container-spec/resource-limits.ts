// Computes a container's cgroup limits. Resource requests become CPU shares and reserved memory; `TaskInfo.limits`
// become hard limits. An executor gets the sum of its own and its tasks' resources.
import type { ExecutorInfo, Resource, TaskInfo } from "../../contract/types.ts";
import type { ContainerLimits } from "../runtime.ts";

const BYTES_PER_MB = 1024 * 1024;

type ResourceRequest = Pick<TaskInfo, "resources" | "limits">;

export function taskLimits(task: ResourceRequest): ContainerLimits {
  return combinedLimits([task]);
}

export function executorLimits(
  executor: Pick<ExecutorInfo, "resources">,
  tasks: readonly ResourceRequest[],
): ContainerLimits {
  const { resources = [] } = executor;
  // An executor has no CPU limit of its own, which must not remove its tasks' limit.
  const limits = tasks.length === 0 ? {} : { limits: { cpus: { value: totalOf(resources, "cpus") } } };
  return combinedLimits([...tasks, { resources, ...limits }]);
}

/** Returns the limits that a pod's containers share. CPU quota and process count are limited per container. */
export function podLimits(
  executor: Pick<ExecutorInfo, "resources">,
  tasks: readonly ResourceRequest[],
): ContainerLimits {
  const { cpuQuotaMillis: _, ...limits } = executorLimits(executor, tasks);
  return { ...limits, cpuHard: false, pids: 0 };
}

/** By default, each task in a pod may use all of the pod's memory. */
export function sharesMemory({ container, limits }: Pick<TaskInfo, "container" | "limits">): boolean {
  return container?.linux_info?.share_cgroups !== false && limits?.mem === undefined;
}

export function podMemberLimits(task: TaskInfo, pod: ContainerLimits): ContainerLimits {
  const own = taskLimits(task);
  if (!sharesMemory(task) || own.memoryBytes === 0) return own;
  return { ...own, memoryBytes: pod.memoryBytes, softMemoryBytes: own.memoryBytes };
}

/** A limit of `Infinity` on any part removes that limit for the total. */
function combinedLimits(parts: readonly ResourceRequest[]): ContainerLimits {
  const sum = (amount: (part: ResourceRequest) => number) =>
    parts.reduce((total, part) => total + amount(part), 0);
  const cpus = sum(({ limits }) => limits?.cpus?.value ?? Number.POSITIVE_INFINITY);
  const request = memoryBytes(sum(({ resources }) => totalOf(resources, "mem")));
  const limit = memoryBytes(sum(({ limits, resources }) => limits?.mem?.value ?? totalOf(resources, "mem")));
  return {
    cpuMillis: toMillicpus(sum(({ resources }) => totalOf(resources, "cpus"))),
    cpuHard: Number.isFinite(cpus),
    ...(Number.isFinite(cpus) ? { cpuQuotaMillis: toMillicpus(cpus) } : {}),
    memoryBytes: limit,
    ...(limit === request ? {} : { softMemoryBytes: request }),
    ...(parts.some(isRevocable) && { revocable: true }),
  };
}

function isRevocable({ resources = [] }: ResourceRequest): boolean {
  return resources.some(({ revocable }) => revocable !== undefined);
}

function toMillicpus(cpus: number): number {
  return Math.round(cpus * 1000);
}

function memoryBytes(megabytes: number): number {
  return Number.isFinite(megabytes) ? Math.round(megabytes * BYTES_PER_MB) : 0;
}

function totalOf(resources: readonly Resource[] | undefined, name: string): number {
  const amounts = (resources ?? []).filter((resource) => resource.name === name);
  return amounts.reduce((sum, resource) => sum + (resource.scalar?.value ?? 0), 0);
}
