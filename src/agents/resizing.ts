// Resizes the containers of executors and pods as their tasks are added and terminate.
import { type Core, childrenIn, perform, saveContainer, tasksIn } from "./core.ts";
import { followGpus } from "./gpus.ts";
import { limitsOfExecutor, limitsOfPod, sharesMemory } from "./limits-of-tasks.ts";
import { type ContainerRecord, isTerminal, kindOf } from "./records.ts";
import type { ContainerLimits } from "./runtime.ts";
import { tasksWithin } from "./views/facts.ts";

/** Call when a task is added or terminates, and when its container starts running. */
export function resizeExecutor(core: Core, container: ContainerRecord): void {
  const pod = podOf(core, container);
  if (pod !== undefined) resizePod(core, pod);
  else if (kindOf(container) === "executor") {
    follow(core, container, limitsOfExecutor);
    followGpus(core, container);
  }
}

/** Returns the container itself if it is a pod, or its parent if it is a pod member. */
function podOf(core: Core, container: ContainerRecord): ContainerRecord | undefined {
  if (kindOf(container) === "pod") return container;
  if (kindOf(container) !== "member" || container.parent === undefined) return undefined;
  return core.containers.get(container.parent);
}

function resizePod(core: Core, pod: ContainerRecord): void {
  if (!isBounded(pod)) return;
  follow(core, pod, limitsOfPod);
  const { memoryBytes } = limitsNow(pod);
  for (const member of childrenIn(core, pod.containerId)) {
    const isSharing = tasksIn(core, member.containerId).some(({ info }) => sharesMemory(info));
    if (isSharing) resize(core, member, { ...limitsNow(member), memoryBytes });
  }
}

/** Older agents created pods without limits. */
export function isBounded({ spec }: ContainerRecord): boolean {
  return spec.limits.cpuMillis > 0;
}

function follow(core: Core, container: ContainerRecord, limitsOf: typeof limitsOfExecutor): void {
  const tasks = tasksWithin(core, container.containerId).filter(({ state }) => !isTerminal(state));
  const infos = tasks.map(({ info }) => info);
  const wished = limitsOf(container.executor ?? {}, infos);
  resize(core, container, withoutShrinking(wished, limitsNow(container)));
}

function resize(core: Core, container: ContainerRecord, limits: ContainerLimits): void {
  if (container.phase !== "running" || isSame(limits, limitsNow(container))) return;
  container.limits = limits;
  saveContainer(core, container);
  perform(core, { do: "resize", id: container.containerId, pid: container.pid, limits });
}

function limitsNow({ limits, spec }: ContainerRecord): ContainerLimits {
  return limits ?? spec.limits;
}

/**
 * The hard memory limit never shrinks: a finished task's memory may still be in use, and the executor would be
 * OOM-killed. A container without a limit stays unlimited.
 */
function withoutShrinking(wished: ContainerLimits, before: ContainerLimits): ContainerLimits {
  const isLifted = before.memoryBytes === 0 || wished.memoryBytes === 0;
  const { pids } = before;
  return {
    ...wished,
    memoryBytes: isLifted ? 0 : Math.max(before.memoryBytes, wished.memoryBytes),
    softMemoryBytes: softOf(wished),
    ...(pids === undefined ? {} : { pids }),
  };
}

function softOf({ memoryBytes, softMemoryBytes }: ContainerLimits): number {
  return softMemoryBytes ?? memoryBytes;
}

function isSame(one: ContainerLimits, other: ContainerLimits): boolean {
  const keys = ["cpuMillis", "cpuHard", "cpuQuotaMillis", "memoryBytes"] as const;
  return keys.every((key) => one[key] === other[key]) && softOf(one) === softOf(other);
}
