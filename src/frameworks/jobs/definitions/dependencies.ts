// Whether the dependencies of a job start its runs.
import type { JobDependency } from "./types.ts";

export function hasDisabledDependency(dependencies: readonly JobDependency[]): boolean {
  return dependencies.some(({ enabled }) => enabled === false);
}
