// Periodically measures the disk usage of running containers and reports those that exceed their allocation. Containers
// are measured one at a time, to keep the load on the agent low.
import { parseExecutorLabels } from "../../contract/executor-labels.ts";
import type { Resource } from "../../contract/types.ts";
import type { ContainerId } from "../../kernel/ids.ts";
import type { Clock, Logger } from "../../kernel/ports.ts";
import { type ContainerRecord, isTerminal, kindOf } from "../checkpoints/records.ts";
import type { Runtime } from "../runtime.ts";
import type { Core } from "../supervisor/core.ts";
import { tasksWithin } from "../views/agent-state.ts";

export const MEBIBYTE = 1024 * 1024;

export interface DiskWatchOptions {
  readonly runtime: Runtime;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Pause between two rounds. */
  readonly intervalMs: number;
  readonly onExceeded: (id: ContainerId) => void;
}

/** @returns a function that stops the watch */
export function watchDisks(core: Core, options: DiskWatchOptions): () => void {
  let isStopped = false;
  const round = async () => {
    for (const container of [...core.containers.values()]) {
      if (isStopped) return;
      if (await isExceeded(core, container, options)) options.onExceeded(container.containerId);
    }
    next();
  };
  const next = () => {
    if (!isStopped) timer = options.clock.after(options.intervalMs, () => void round());
  };
  let timer = options.clock.after(options.intervalMs, () => void round());
  return () => {
    isStopped = true;
    timer.cancel();
  };
}

async function isExceeded(core: Core, container: ContainerRecord, options: DiskWatchOptions) {
  const megabytes = allocatedDiskMb(core, container);
  const { runtime, logger } = options;
  if (container.phase !== "running" || container.ending !== null || megabytes === 0) return false;
  try {
    const bytes = (await runtime.diskUsage?.(container.spec)) ?? 0;
    if (bytes <= megabytes * MEBIBYTE) return false;
    logger.warn("disk limit exceeded", { id: container.containerId, bytes, megabytes });
    return true;
  } catch (error) {
    logger.warn("failed to measure disk usage", { id: container.containerId, error });
    return false;
  }
}

/**
 * Returns the disk allocated to a container's sandbox, in megabytes, or 0 if none is. Tasks in a pod share the pod's
 * total, because their sandboxes are inside the pod's.
 */
export function allocatedDiskMb(core: Core, container: ContainerRecord): number {
  const pod = kindOf(container) === "member" ? container.parent : undefined;
  const { containerId, executor } = (pod === undefined ? undefined : core.containers.get(pod)) ?? container;
  const tasks = tasksWithin(core, containerId).filter(({ state }) => !isTerminal(state));
  // An executor that manages its own cgroups, such as a Kubernetes node, also enforces the limits of its tasks.
  if (parseExecutorLabels(executor).delegatesCgroup) return 0;
  const resources = [...(executor?.resources ?? []), ...tasks.flatMap(({ info }) => info.resources ?? [])];
  return resources.filter(isSandboxDisk).reduce((sum, { scalar }) => sum + (scalar?.value ?? 0), 0);
}

/** Persistent volumes and dedicated disks do not count toward the sandbox. */
function isSandboxDisk({ name, disk }: Resource): boolean {
  return name === "disk" && disk?.persistence === undefined && disk?.source === undefined;
}
