// What of an offer the parts of an instance take: its task, or its executor and containers.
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

/** Of the task of an app, and of its executor if it brings one; or of a pod's executor, then of each container. */
export function needsOf({ kind, definition }: RunSpec): readonly Need[] {
  if (kind === "pod") {
    return [definition.executorResources, ...definition.containers.map(({ resources }) => resources)];
  }
  return hasOwnExecutor(definition) ? [definition, definition.executorResources ?? {}] : [definition];
}

/** `//cmd` is the agent's own, as is none. */
export function hasOwnExecutor({ executor }: AppDefinition): boolean {
  return executor !== "" && executor !== "//cmd";
}

/** For each need its resources, in the same order, or what there is too little of. */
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
