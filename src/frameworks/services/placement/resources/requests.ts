// The scalar resources that an instance requests for its executor and tasks.
import type { Resource } from "../../../../contract/types.ts";
import { pushAll } from "../../../../kernel/lists.ts";
import type { AppDefinition, ExecutorResources } from "../../definitions/types.ts";
import type { RejectReason, RunSpec } from "../../model.ts";
import type { ResourcePool } from "./resource-pool.ts";

export interface ResourceRequest extends ExecutorResources {
  readonly gpus?: number;
}

const REASONS = [
  ["cpus", "InsufficientCpus"],
  ["mem", "InsufficientMemory"],
  ["disk", "InsufficientDisk"],
  ["gpus", "InsufficientGpus"],
] as const satisfies readonly (readonly [keyof ResourceRequest, RejectReason])[];

/**
 * For an app, returns the task's request and then that of its custom executor, if any. For a pod, returns the
 * executor's and then each container's.
 */
export function resourceRequestsOf({ kind, definition }: RunSpec): readonly ResourceRequest[] {
  if (kind === "pod") {
    return [definition.executorResources, ...definition.containers.map(({ resources }) => resources)];
  }
  return hasCustomExecutor(definition) ? [definition, definition.executorResources ?? {}] : [definition];
}

/** An empty string and `//cmd` both mean the default command executor. */
export function hasCustomExecutor({ executor }: AppDefinition): boolean {
  return executor !== "" && executor !== "//cmd";
}

/** Returns the resources for each request in order, or the reject reason if a resource is insufficient. */
export function takeScalars(
  pool: ResourcePool,
  requests: readonly ResourceRequest[],
): readonly (readonly Resource[])[] | RejectReason {
  const taken: Resource[][] = requests.map(() => []);
  for (const [name, reason] of REASONS) {
    for (const [at, request] of requests.entries()) {
      const parts = pool.take(name, request[name] ?? 0);
      if (parts === null) return reason;
      pushAll(taken[at] ?? [], parts);
    }
  }
  return taken;
}
