// Evaluates placement constraints against an agent's hostname, region, zone and attributes, and against the placement
// of other instances.
import { RE2JS } from "re2js";
import { minOf } from "../../../kernel/lists.ts";
import type { AppConstraint, Constraint, VolumeConstraint } from "../definitions/types.ts";
import { type Counts, fieldValueOf, PeerCounter, type Peers } from "./peer-counts.ts";
import type { Place } from "./place.ts";

export class Constraints {
  /** Compiled regular expressions, by constraint. */
  readonly #expressions = new WeakMap<object, RE2JS | null>();
  readonly #counter = new PeerCounter();

  areMet(constraints: readonly (Constraint | AppConstraint)[], place: Place, peers: Peers): boolean {
    return constraints.every((constraint) => this.isMet(constraint, place, peers));
  }

  /** Evaluates a volume constraint. Only LIKE and UNLIKE on the disk's `path` are supported. */
  isPathMet(constraint: VolumeConstraint, path: string): boolean {
    const [field, operator, value = ""] = constraint;
    const isLike = this.#expression(constraint, value)?.testExact(path);
    return field === "path" && isLike === (operator === "LIKE");
  }

  isMet(constraint: Constraint | AppConstraint, place: Place, peers: Peers): boolean {
    const [field = "", operator, value = ""] = partsOf(constraint);
    const agentValue = fieldValueOf(place, field);
    if (agentValue === undefined) return operator === "UNLIKE";
    const counts = () => this.#counter.counts(peers, field);
    switch (operator) {
      case "IS":
        return agentValue === value;
      case "LIKE":
        return this.#expression(constraint, value)?.testExact(agentValue) === true;
      case "UNLIKE":
        return this.#expression(constraint, value)?.testExact(agentValue) === false;
      case "UNIQUE":
        return !counts().has(agentValue);
      case "CLUSTER":
        return value === ""
          ? [...counts().keys()].every((other) => other === agentValue)
          : agentValue === value;
      case "MAX_PER":
        return (counts().get(agentValue) ?? 0) < Number(value);
      case "GROUP_BY":
        return isBalanced(counts(), agentValue, Number(value));
      default:
        return false;
    }
  }

  /** Returns null for an invalid expression, which satisfies neither LIKE nor UNLIKE. */
  #expression(constraint: object, text: string): RE2JS | null {
    const cached = this.#expressions.get(constraint);
    if (cached !== undefined) return cached;
    const compiled = compile(text);
    this.#expressions.set(constraint, compiled);
    return compiled;
  }
}

export function partsOf(constraint: Constraint | AppConstraint): readonly (string | undefined)[] {
  return "fieldName" in constraint
    ? [constraint.fieldName, constraint.operator, constraint.value]
    : constraint;
}

/**
 * The GROUP_BY rule: a new group always matches. An existing group matches if it is among the smallest and the
 * requested number of groups exists.
 */
function isBalanced(counts: Counts, agentValue: string, groups: number): boolean {
  const count = counts.get(agentValue);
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
