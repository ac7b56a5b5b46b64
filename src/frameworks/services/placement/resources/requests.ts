// The scalar resources that an instance requests for its executor and tasks.

import type { AppDefinition } from "../../definitions/types.ts";
import type { RunSpec } from "../../model.ts";

const SCALARS = ["cpus", "mem", "disk", "gpus"] as const;

type ResourceRequest = { readonly [Name in (typeof SCALARS)[number]]?: number };

/** Rounds each request to thousandths, as its launch does. */
export function totalOf(requests: readonly ResourceRequest[]): Required<ResourceRequest> {
  const total = { cpus: 0, mem: 0, disk: 0, gpus: 0 };
  for (const name of SCALARS)
    total[name] =
      requests.reduce((sum, request) => sum + Math.round((request[name] ?? 0) * 1_000), 0) / 1_000;
  return total;
}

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
