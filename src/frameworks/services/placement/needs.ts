// The scalar resources that an instance requests for its executor and tasks.
import type { Resource } from "../../../contract/types.ts";
import { pushAll } from "../../../kernel/lists.ts";
import type { AppDefinition, ExecutorResources } from "../definitions/types.ts";
import type { RejectReason, RunSpec } from "../model.ts";
import type { Rest } from "./rest.ts";

export interface Need extends ExecutorResources {
  readonly gpus?: number;
}

const REASONS = [
  ["cpus", "InsufficientCpus"],
  ["mem", "InsufficientMemory"],
  ["disk", "InsufficientDisk"],
  ["gpus", "InsufficientGpus"],
] as const satisfies readonly (readonly [keyof Need, RejectReason])[];

/**
 * For an app, returns the task's request and then that of its custom executor, if any. For a pod, returns the
 * executor's and then each container's.
 */
export function needsOf({ kind, definition }: RunSpec): readonly Need[] {
  if (kind === "pod") {
    return [definition.executorResources, ...definition.containers.map(({ resources }) => resources)];
  }
  return hasOwnExecutor(definition) ? [definition, definition.executorResources ?? {}] : [definition];
}

/** An empty string and `//cmd` both mean the default command executor. */
export function hasOwnExecutor({ executor }: AppDefinition): boolean {
  return executor !== "" && executor !== "//cmd";
}

/** Returns the resources for each request in order, or the reject reason if a resource is insufficient. */
export function takeNeeds(
  rest: Rest,
  needs: readonly Need[],
): readonly (readonly Resource[])[] | RejectReason {
  const taken: Resource[][] = needs.map(() => []);
  for (const [name, reason] of REASONS) {
    for (const [at, need] of needs.entries()) {
      const parts = rest.take(name, need[name] ?? 0);
      if (parts === null) return reason;
      pushAll(taken[at] ?? [], parts);
    }
  }
  return taken;
}
