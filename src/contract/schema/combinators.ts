// Schema combinators for parsed JSON. Like Marathon, they report all violations at once. Unknown fields are recorded
// and ignored.

import { isObject } from "../../kernel/is-object.ts";
import { pushAll } from "../../kernel/lists.ts";

export interface Schema<Value> {
  /** Returns undefined after adding at least one violation to `issues`. */
  readonly read: (json: unknown, path: string, issues: Issues) => Value | undefined;
}

export interface Issues {
  readonly violations: Violation[];
  readonly ignoredFields: IgnoredField[];
  /**
   * The value comes from a store, so only its types are checked: the release that accepted it may have had other limits.
   * The reader keeps the value as it is, and no violation may quote it.
   */
  readonly isStored?: boolean;
}

export interface Violation {
  readonly path: string;
  readonly error: string;
}

/** A field that has no effect. It is unknown, unless `reason` gives another cause. */
export interface IgnoredField {
  readonly path: string;
  readonly name: string;
  readonly known: readonly string[];
  readonly reason?: string;
}

export const NULL_NUMBER = "is null: give a number, or leave the field out";

export function newIssues(isStored = false): Issues {
  return { violations: [], ignoredFields: [], isStored };
}

export function fail(issues: Issues, path: string, error: string): undefined {
  issues.violations.push({ path, error });
  return undefined;
}

export interface TextRules {
  readonly minLength?: number;
  readonly maxLength?: number;
  readonly matches?: (value: string) => boolean;
}

export function text(rules: TextRules = {}): Schema<string> {
  return {
    read(json, path, issues) {
      if (typeof json !== "string") return fail(issues, path, "error.expected.jsstring");
      if (issues.isStored) return json;
      const before = issues.violations.length;
      if (json.length < (rules.minLength ?? 0)) fail(issues, path, "error.minLength");
      if (json.length > (rules.maxLength ?? Number.POSITIVE_INFINITY)) fail(issues, path, "error.maxLength");
      if (rules.matches?.(json) === false) fail(issues, path, "error.pattern");
      return issues.violations.length === before ? json : undefined;
    },
  };
}

/** Ignores case, as Marathon does. */
export function oneOf<const Name extends string>(...names: readonly Name[]): Schema<Name> {
  return {
    read(json, path, issues) {
      if (typeof json !== "string") return fail(issues, path, "error.expected.jsstring");
      const lowerCased = json.toLowerCase();
      return (
        names.find((name) => name.toLowerCase() === lowerCased) ??
        fail(issues, path, "error.unknown.enum.literal")
      );
    },
  };
}

export interface NumberRules {
  readonly min?: number;
  readonly max?: number;
}

export function double(rules: NumberRules = {}): Schema<number> {
  return {
    read(json, path, issues) {
      // A release that accepted 1e999 has stored null.
      if (issues.isStored && (json === null || typeof json === "number")) return json ?? 0;
      // JSON has no NaN or Infinity: they would be sent or stored as null, which means the default.
      if (typeof json !== "number" || !Number.isFinite(json))
        return fail(issues, path, "error.expected.jsnumber");
      return checkRange(json, rules, path, issues);
    },
  };
}

/** A 32-bit integer, or with `long` any safe integer. */
export function integer(rules: NumberRules & { readonly long?: boolean } = {}): Schema<number> {
  return {
    read(json, path, issues) {
      if (typeof json !== "number") return fail(issues, path, "error.expected.jsnumber");
      if (issues.isStored) return json;
      if (rules.long === true) {
        if (!Number.isSafeInteger(json)) return fail(issues, path, "error.expected.long");
      } else if (json !== Math.trunc(json) || Math.abs(json + 0.5) > 2 ** 31) {
        return fail(issues, path, "error.expected.int");
      }
      return checkRange(json, rules, path, issues);
    },
  };
}

function checkRange(
  value: number,
  { min, max }: NumberRules,
  path: string,
  issues: Issues,
): number | undefined {
  if (min !== undefined && value < min) return fail(issues, path, "error.min");
  if (max !== undefined && value > max) return fail(issues, path, "error.max");
  return value;
}

export const bool: Schema<boolean> = {
  read: (json, path, issues) =>
    typeof json === "boolean" ? json : fail(issues, path, "error.expected.jsboolean"),
};

const rfc3339 = /^\d{4}-\d\d-\d\dT\d\d:\d\d(:\d\d(\.\d+)?)?(Z|[+-]\d\d:\d\d)$/;

/** An RFC 3339 timestamp, normalized to the format of versions: UTC with milliseconds. */
export const timestamp: Schema<string> = {
  read(json, path, issues) {
    if (typeof json !== "string") return fail(issues, path, "error.expected.date");
    if (issues.isStored) return json;
    const at = rfc3339.test(json) ? Date.parse(json) : Number.NaN;
    return Number.isNaN(at)
      ? fail(issues, path, "error.expected.date.isoformat")
      : new Date(at).toISOString();
  },
};

/** With `unique`, duplicates are dropped. */
export function list<Item>(
  item: Schema<Item>,
  rules: { readonly min?: number; readonly unique?: boolean } = {},
): Schema<readonly Item[]> {
  return {
    read(json, path, issues) {
      if (!Array.isArray(json)) return fail(issues, path, "error.expected.jsarray");
      if (!issues.isStored && json.length < (rules.min ?? 0)) return fail(issues, path, "error.minLength");
      const items = json.map((each: unknown, index) => item.read(each, `${path}(${index})`, issues));
      const read = items.filter((each) => each !== undefined);
      if (read.length < items.length) return undefined;
      return rules.unique === true ? deduplicate(read) : read;
    },
  };
}

function deduplicate<Item>(items: readonly Item[]): readonly Item[] {
  return [...new Map(items.map((item) => [JSON.stringify(item), item])).values()];
}

export function dictionary<Value>(
  value: Schema<Value>,
  key: RegExp = /^/,
): Schema<Readonly<Record<string, Value>>> {
  return {
    read(json, path, issues) {
      if (!isObject(json)) return fail(issues, path, "error.expected.jsobject");
      const before = issues.violations.length;
      const entries = Object.entries(json).map(([name, each]) => {
        if (!issues.isStored && !key.test(name)) fail(issues, `${path}/${name}`, "error.pattern");
        return [name, value.read(each, `${path}/${name}`, issues)] as const;
      });
      return issues.violations.length === before ? ownEntries(entries) : undefined;
    },
  };
}

/** `Object.fromEntries` treats `__proto__` as an ordinary key. */
function ownEntries<Value>(
  entries: readonly (readonly [string, Value | undefined])[],
): Readonly<Record<string, Value>> {
  return Object.fromEntries(entries.filter((entry): entry is [string, Value] => entry[1] !== undefined));
}

export type Field<Value> = { readonly schema: Schema<Value> } & (
  | { readonly kind: "required" | "optional" | "unless-empty" }
  | { readonly kind: "default"; readonly value: Value }
);

export function required<Value>(schema: Schema<Value>): Field<Value> {
  return { kind: "required", schema };
}

export function optional<Value>(schema: Schema<Value>): Field<Value> {
  return { kind: "optional", schema };
}

/** An optional list or map that is dropped when empty, except in a partial update, where it clears the field. */
export function omitIfEmpty<Value extends object>(schema: Schema<Value>): Field<Value> {
  return { kind: "unless-empty", schema };
}

export function withDefault<Value>(schema: Schema<Value>, value: NoInfer<Value>): Field<Value> {
  return { kind: "default", schema, value };
}

/** One entry per field of the type, in output order. */
export type Fields<Type> = { readonly [Name in keyof Type]-?: Field<Exclude<Type[Name], undefined>> };

export interface ObjectRules {
  /** Unknown fields that must not be ignored if they are true, with their errors. */
  readonly refused?: ReadonlyMap<string, string>;
  /** For partial updates: no field is required and no defaults are applied. */
  readonly partial?: boolean;
  /** Marathon uses different error messages for types whose fields have no constraints. */
  readonly terseErrors?: boolean;
  /** A field's schema also reads null and, if the field is required, a missing value. */
  readonly exact?: boolean;
}

export function object<Type extends object>(fields: Fields<Type>, rules?: ObjectRules): Schema<Type>;
export function object(
  fields: Readonly<Record<string, Field<unknown>>>,
  rules: ObjectRules = {},
): Schema<object> {
  const known = Object.keys(fields);
  const entries = Object.entries(fields);
  const requiredNames =
    rules.partial === true ? [] : known.filter((name) => fields[name]?.kind === "required");
  return {
    read(json, path, issues) {
      if (!isObject(json))
        return notAnObject(
          json,
          path,
          issues,
          rules.terseErrors === true || issues.isStored ? [] : requiredNames,
        );
      const before = issues.violations.length;
      for (const name of Object.keys(json)) {
        if (Object.hasOwn(fields, name)) continue;
        const refusal = json[name] === true ? rules.refused?.get(name) : undefined;
        if (refusal === undefined) issues.ignoredFields.push({ path, name, known });
        else fail(issues, `${path}/${name}`, refusal);
      }
      const value: Record<string, unknown> = {};
      for (const [name, field] of entries) {
        const found = readField(json, name, field, path, issues, rules);
        if (found !== undefined) value[name] = found;
      }
      return issues.violations.length === before ? value : undefined;
    },
  };
}

function notAnObject(
  json: unknown,
  path: string,
  issues: Issues,
  requiredNames: readonly string[],
): undefined {
  if (requiredNames.length === 0) return fail(issues, path, "error.expected.jsobject");
  for (const name of requiredNames)
    fail(issues, `${path}/${name}`, `${JSON.stringify(json)} is not an object`);
  return undefined;
}

function readField(
  json: Readonly<Record<string, unknown>>,
  name: string,
  field: Field<unknown>,
  path: string,
  issues: Issues,
  rules: ObjectRules,
): unknown {
  const value = Object.hasOwn(json, name) ? json[name] : undefined;
  const isRequired = field.kind === "required" && rules.partial !== true;
  if ((rules.exact === true || issues.isStored) && (value !== undefined || isRequired))
    return field.schema.read(value, `${path}/${name}`, issues);
  if (value === undefined && isRequired) {
    const undefinedOn = `'${name}' is undefined on object: ${JSON.stringify(json)}`;
    return fail(issues, `${path}/${name}`, rules.terseErrors === true ? "error.path.missing" : undefinedOn);
  }
  if (value === null && field.kind === "default" && typeof field.value === "number")
    issues.ignoredFields.push({ path, name, known: [], reason: NULL_NUMBER });
  if (value === undefined || (value === null && !isRequired)) {
    return field.kind === "default" && rules.partial !== true ? field.value : undefined;
  }
  const read = field.schema.read(value, `${path}/${name}`, issues);
  const isOmitted = field.kind === "unless-empty" && rules.partial !== true && isEmpty(read);
  return isOmitted ? undefined : read;
}

function isEmpty(value: unknown): boolean {
  return typeof value === "object" && value !== null && Object.keys(value).length === 0;
}

/** Uses the first alternative that matches. If none does, reports the violations of the last one. */
export function union<Types extends readonly unknown[]>(
  ...schemas: { readonly [Index in keyof Types]: Schema<Types[Index]> }
): Schema<Types[number]> {
  return {
    read(json, path, issues) {
      let last = newIssues();
      const earlier: Violation[] = [];
      for (const schema of schemas) {
        for (const violation of last.violations) earlier.push(violation);
        last = newIssues(issues.isStored);
        const value = schema.read(json, path, last);
        if (value === undefined) continue;
        // An invalid persistent volume must not pass as an ephemeral one with an unknown field.
        const hidden = earlier.filter((violation) =>
          last.ignoredFields.some((field) => isInside(violation, field)),
        );
        for (const violation of hidden) issues.violations.push(violation);
        if (hidden.length > 0) return undefined;
        pushAll(issues.ignoredFields, last.ignoredFields);
        return value;
      }
      pushAll(issues.violations, last.violations);
      return undefined;
    },
  };
}

function isInside(violation: Violation, { path, name }: IgnoredField): boolean {
  return violation.path.startsWith(`${path}/${name}/`) && !violation.error.startsWith("null ");
}
