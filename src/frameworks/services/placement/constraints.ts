// Whether an agent is where an app or a pod wants its instances: about its host name, region, zone or an attribute, also beside
// where the others are.
import { RE2JS } from "re2js";
import { minOf } from "../../../kernel/lists.ts";
import type { AppConstraint, Constraint, VolumeConstraint } from "../definitions/types.ts";
import type { Place, RunSpec } from "../model.ts";
import { type Counts, type Neighbours, valueAt, Whereabouts } from "./whereabouts.ts";

export class Constraints {
  /** Compiled once for each definition. */
  readonly #expressions = new WeakMap<object, RE2JS | null>();
  readonly #whereabouts = new Whereabouts();

  areMet(spec: RunSpec, place: Place, neighbours: Neighbours): boolean {
    return constraintsOf(spec).every((constraint) => this.#isMet(constraint, place, neighbours));
  }

  /** Of a disk for a volume: only its path can be asked for, by an expression. */
  isPathMet(constraint: VolumeConstraint, path: string): boolean {
    const [field, operator, value = ""] = constraint;
    const isLike = this.#expression(constraint, value)?.testExact(path);
    return field === "path" && isLike === (operator === "LIKE");
  }

  #isMet(constraint: Constraint | AppConstraint, place: Place, neighbours: Neighbours): boolean {
    const [field = "", operator, value = ""] = partsOf(constraint);
    const here = valueAt(place, field);
    if (here === undefined) return operator === "UNLIKE";
    const counts = () => this.#whereabouts.counts(neighbours, field);
    switch (operator) {
      case "IS":
        return here === value;
      case "LIKE":
        return this.#expression(constraint, value)?.testExact(here) === true;
      case "UNLIKE":
        return this.#expression(constraint, value)?.testExact(here) === false;
      case "UNIQUE":
        return !counts().has(here);
      case "CLUSTER":
        return value === "" ? [...counts().keys()].every((other) => other === here) : here === value;
      case "MAX_PER":
        return (counts().get(here) ?? 0) < Number(value);
      case "GROUP_BY":
        return isEven(counts(), here, Number(value));
      default:
        return false;
    }
  }

  /** Null for one that cannot be read: nothing is like it, and nothing unlike. */
  #expression(constraint: object, text: string): RE2JS | null {
    const known = this.#expressions.get(constraint);
    if (known !== undefined) return known;
    const compiled = compile(text);
    this.#expressions.set(constraint, compiled);
    return compiled;
  }
}

/** Others stay in the region of the masters. */
export function asksForRegions(spec: RunSpec): boolean {
  return constraintsOf(spec).some((constraint) => partsOf(constraint)[0] === "@region");
}

/** The fields of the constraints that have one of these operators. */
export function fieldsWith(spec: RunSpec, operators: readonly string[]): readonly string[] {
  return constraintsOf(spec)
    .map(partsOf)
    .flatMap(([field = "", operator = ""]) => (operators.includes(operator) ? field : []));
}

function constraintsOf({ kind, definition }: RunSpec): readonly (Constraint | AppConstraint)[] {
  const constraints = kind === "app" ? definition.constraints : definition.scheduling?.placement?.constraints;
  return constraints ?? [];
}

function partsOf(constraint: Constraint | AppConstraint): readonly (string | undefined)[] {
  return "fieldName" in constraint
    ? [constraint.fieldName, constraint.operator, constraint.value]
    : constraint;
}

/** A new group is always well; one that there is must be among the smallest, and only when there are as many as were said. */
function isEven(counts: Counts, here: string, groups: number): boolean {
  const count = counts.get(here);
  if (count === undefined) return true;
  return counts.size >= (groups || 0) && count === minOf(counts.values());
}

function compile(text: string): RE2JS | null {
  try {
    return RE2JS.compile(text);
  } catch {
    return null;
  }
}
