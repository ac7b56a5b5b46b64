// Further combinators, for the bodies of Tepui's own endpoints. These report the first violation, as a sentence.

import { isObject } from "../../kernel/is-object.ts";
import { err, ok, type Result } from "../../kernel/result.ts";
import { type Fields, fail, newIssues, object, type Schema } from "./combinators.ts";

export function readRequest<Value>(schema: Schema<Value>, json: unknown): Result<Value, string> {
  const issues = newIssues();
  const value = schema.read(json, "", issues);
  return value === undefined ? err(issues.violations[0]?.error ?? "") : ok(value);
}

/** Replaces the schema's errors with a message. */
export function explained<Value>(schema: Schema<Value>, message: string): Schema<Value> {
  return {
    read(json, path, issues) {
      const value = schema.read(json, path, newIssues());
      return value === undefined ? fail(issues, path, message) : value;
    },
  };
}

/** @param convert returns undefined to refuse the value */
export function converted<From, To>(
  schema: Schema<From>,
  convert: (value: From) => To | undefined,
  message = "error.invalid",
): Schema<To> {
  return {
    read(json, path, issues) {
      const value = schema.read(json, path, issues);
      if (value === undefined) return undefined;
      const result = convert(value);
      return result === undefined ? fail(issues, path, message) : result;
    },
  };
}

export function where<Value>(
  schema: Schema<Value>,
  isValid: (value: Value) => boolean,
  message?: string,
): Schema<Value> {
  return converted(schema, (value) => (isValid(value) ? value : undefined), message);
}

export function nullable<Value>(schema: Schema<Value>): Schema<Value | null> {
  return { read: (json, path, issues) => (json === null ? null : schema.read(json, path, issues)) };
}

/** Any JSON value. A missing one is null. */
export const anyValue: Schema<unknown> = { read: (json) => json ?? null };

/** A number, or a number as text. */
export const numeric: Schema<number> = converted(anyValue, (json) =>
  typeof json === "number" || typeof json === "string" ? Number(json) : undefined,
);

export interface ShapeRules {
  /** The message for a value that is not an object. */
  readonly expected?: string;
  /** The message for an unknown field. Without it, such fields are ignored. */
  readonly unknown?: (name: string, known: readonly string[]) => string;
}

export function unknownField(name: string, known: readonly string[]): string {
  return `Unknown field "${name}"; expecting ${known.join(", ")}`;
}

/** An object in which null is a value like any other. */
export function shape<Type extends object>(fields: Fields<Type>, rules: ShapeRules = {}): Schema<Type> {
  const { expected = "error.expected.jsobject", unknown } = rules;
  const known = Object.keys(fields);
  const schema = object<Type>(fields, { exact: true });
  return {
    read(json, path, issues) {
      if (!isObject(json)) return fail(issues, path, expected);
      const other = Object.keys(json).find((name) => !known.includes(name));
      return unknown === undefined || other === undefined
        ? schema.read(json, path, issues)
        : fail(issues, path, unknown(other, known));
    },
  };
}
