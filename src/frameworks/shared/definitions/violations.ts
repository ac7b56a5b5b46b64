// Building blocks for validation rules.
import { RE2JS } from "re2js";
import { detailsOf, type Violation } from "./combinators.ts";
import { createRejection, type Rejection } from "./rejection.ts";

export type Violations = Iterable<Violation>;

export function toRejection(violations: Violations): Rejection | undefined {
  const found = [...violations];
  return found.length === 0 ? undefined : createRejection(422, "Object is not valid", detailsOf(found));
}

export function* when(isViolated: boolean, path: string, error: string): Violations {
  if (isViolated) yield { path, error };
}

export function* within(path: string, violations: Violations): Violations {
  for (const violation of violations) yield { path: `${path}${violation.path}`, error: violation.error };
}

/** Validates each item of a list, under the paths `(0)`, `(1)`, … */
export function* each<Item>(
  items: readonly Item[] | undefined,
  rules: (item: Item, index: number) => Violations,
): Violations {
  for (const [index, item] of (items ?? []).entries()) yield* within(`(${index})`, rules(item, index));
}

/** Formats a number like a Scala Double. */
export function formatDouble(value: number): string {
  return Number.isInteger(value) ? value.toFixed(1) : String(value);
}

export function isValidRegex(text: string): boolean {
  try {
    return RE2JS.compile(text) !== null;
  } catch {
    return false;
  }
}
