// The placement constraints of an app or a pod.
import type { AppConstraint, Constraint } from "../../shared/definitions/types.ts";
import { partsOf } from "../../shared/placement/constraints.ts";
import type { RunSpec } from "../model.ts";

/** Run specs without a region constraint run only in the masters' region. */
export function hasRegionConstraint(spec: RunSpec): boolean {
  return constraintsOf(spec).some((constraint) => partsOf(constraint)[0] === "@region");
}

/** The fields of the constraints that have one of these operators. */
export function fieldsWith(spec: RunSpec, operators: readonly string[]): readonly string[] {
  return constraintsOf(spec)
    .map(partsOf)
    .flatMap(([field = "", operator = ""]) => (operators.includes(operator) ? field : []));
}

export function constraintsOf({ kind, definition }: RunSpec): readonly (Constraint | AppConstraint)[] {
  const constraints = kind === "app" ? definition.constraints : definition.scheduling?.placement?.constraints;
  return constraints ?? [];
}
