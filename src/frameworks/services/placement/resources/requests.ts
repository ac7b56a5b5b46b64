// The scalar resources that an instance requests for its executor and tasks.

import type { ResourceRequest } from "../../../shared/placement/scalars.ts";
import type { AppDefinition } from "../../definitions/types.ts";
import type { RunSpec } from "../../model.ts";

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
