// The schema combinators for definitions, whose violations are reported in Marathon's format.

import type { Violation } from "../../../contract/schema/combinators.ts";
import type { Detail } from "./rejection.ts";

export * from "../../../contract/schema/combinators.ts";

/**
 * Groups violations by path, in the order in which they were found.
 * @param root how to print the empty path
 */
export function detailsOf(violations: readonly Violation[], root: "" | "/" = "/"): readonly Detail[] {
  const errors = new Map<string, Set<string>>();
  for (const { path, error } of violations) {
    const found = errors.get(path) ?? new Set();
    errors.set(path, found.add(error));
  }
  return [...errors].map(([path, found]) => ({ path: path || root, errors: [...found] }));
}
