// Building blocks for validation rules.

import { RE2JS } from "re2js";
import { CONSTRAINT_REGEX_CHARACTERS_MAX } from "../../../placement/constraints/limits.ts";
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

/** Validates each item of a list, under the paths `PATH(0)`, `PATH(1)`, … */
export function* each<Item>(
  path: string,
  items: readonly Item[] | undefined,
  rules: (item: Item, index: number) => Violations,
): Violations {
  for (const [index, item] of (items ?? []).entries()) yield* within(`${path}(${index})`, rules(item, index));
}

/** Formats a number like a Scala Double. */
export function formatDouble(value: number): string {
  return Number.isInteger(value) ? value.toFixed(1) : String(value);
}

/** @param limit the constant, as in `{ PORTS_MAX }` */
export function* atMost(
  count: number,
  path: string,
  what: string,
  limit: Readonly<Record<string, number>>,
): Violations {
  for (const [name, maximum] of Object.entries(limit))
    yield* when(count > maximum, path, `got ${count} ${what}, but the limit is ${maximum} (${name})`);
}

/** Undefined if the expression is short enough to be compiled. */
export function regexLengthError({ length }: string): string | undefined {
  const [violation] = atMost(length, "", "characters in a regular expression", {
    CONSTRAINT_REGEX_CHARACTERS_MAX,
  });
  return violation?.error;
}

export function isValidRegex(text: string): boolean {
  try {
    return RE2JS.compile(text) !== null;
  } catch {
    return false;
  }
}
