// Schema combinators for parsed JSON. Like Marathon, they report all violations at once. Unknown fields are recorded
// and ignored.

import { pushAll } from "../../../kernel/lists.ts";
import type { Detail } from "./refusal.ts";

export interface Reader<Value> {
  /** Returns undefined after adding at least one violation to `issues`. */
  readonly read: (json: unknown, path: string, notes: Notes) => Value | undefined;
}

export interface Notes {
  readonly faults: Fault[];
  readonly unknown: Unknown[];
}

export interface Fault {
  readonly path: string;
  readonly error: string;
}

/** A field that has no effect. It is unknown, unless `reason` gives another cause. */
export interface Unknown {
  readonly path: string;
  readonly name: string;
  readonly known: readonly string[];
  readonly reason?: string;
}

export const NULL_NUMBER = "is null: give a number, or leave the field out";

export function newNotes(): Notes {
  return { faults: [], unknown: [] };
}

/**
 * Groups violations by path, in the order in which they were found.
 * @param root how to print the empty path
 */
export function detailsOf(faults: readonly Fault[], root: "" | "/" = "/"): readonly Detail[] {
  const errors = new Map<string, Set<string>>();
  for (const { path, error } of faults) {
    const found = errors.get(path) ?? new Set();
    errors.set(path, found.add(error));
  }
  return [...errors].map(([path, found]) => ({ path: path || root, errors: [...found] }));
}

export function fail(notes: Notes, path: string, error: string): undefined {
  notes.faults.push({ path, error });
  return undefined;
}

export interface TextRules {
  readonly minLength?: number;
  readonly maxLength?: number;
  readonly matches?: (value: string) => boolean;
}

export function text(rules: TextRules = {}): Reader<string> {
  return {
    read(json, path, notes) {
      if (typeof json !== "string") return fail(notes, path, "error.expected.jsstring");
      const before = notes.faults.length;
      if (json.length < (rules.minLength ?? 0)) fail(notes, path, "error.minLength");
      if (json.length > (rules.maxLength ?? Number.POSITIVE_INFINITY)) fail(notes, path, "error.maxLength");
      if (rules.matches?.(json) === false) fail(notes, path, "error.pattern");
      return notes.faults.length === before ? json : undefined;
    },
  };
}

/** Ignores case, as Marathon does. */
export function oneOf<const Name extends string>(...names: readonly Name[]): Reader<Name> {
  return {
    read(json, path, notes) {
      if (typeof json !== "string") return fail(notes, path, "error.expected.jsstring");
      const given = json.toLowerCase();
      return (
        names.find((name) => name.toLowerCase() === given) ?? fail(notes, path, "error.unknown.enum.literal")
      );
    },
  };
}

export interface NumberRules {
  readonly min?: number;
  readonly max?: number;
}

export function real(rules: NumberRules = {}): Reader<number> {
  return {
    read(json, path, notes) {
      // JSON has no NaN or Infinity: they would be sent or stored as null, which means the default.
      if (typeof json !== "number" || !Number.isFinite(json))
        return fail(notes, path, "error.expected.jsnumber");
      return within(json, rules, path, notes);
    },
  };
}

/** A 32-bit integer, or with `long` any safe integer. */
export function whole(rules: NumberRules & { readonly long?: boolean } = {}): Reader<number> {
  return {
    read(json, path, notes) {
      if (typeof json !== "number") return fail(notes, path, "error.expected.jsnumber");
      if (rules.long === true) {
        if (!Number.isSafeInteger(json)) return fail(notes, path, "error.expected.long");
      } else if (json !== Math.trunc(json) || Math.abs(json + 0.5) > 2 ** 31) {
        return fail(notes, path, "error.expected.int");
      }
      return within(json, rules, path, notes);
    },
  };
}

function within(value: number, { min, max }: NumberRules, path: string, notes: Notes): number | undefined {
  if (min !== undefined && value < min) return fail(notes, path, "error.min");
  if (max !== undefined && value > max) return fail(notes, path, "error.max");
  return value;
}

export const flag: Reader<boolean> = {
  read: (json, path, notes) =>
    typeof json === "boolean" ? json : fail(notes, path, "error.expected.jsboolean"),
};

const rfc3339 = /^\d{4}-\d\d-\d\dT\d\d:\d\d(:\d\d(\.\d+)?)?(Z|[+-]\d\d:\d\d)$/;

/** An RFC 3339 timestamp, normalized to the format of versions: UTC with milliseconds. */
export const moment: Reader<string> = {
  read(json, path, notes) {
    if (typeof json !== "string") return fail(notes, path, "error.expected.date");
    const at = rfc3339.test(json) ? Date.parse(json) : Number.NaN;
    return Number.isNaN(at) ? fail(notes, path, "error.expected.date.isoformat") : new Date(at).toISOString();
  },
};

/** With `unique`, duplicates are dropped. */
export function list<Item>(
  item: Reader<Item>,
  rules: { readonly min?: number; readonly unique?: boolean } = {},
): Reader<readonly Item[]> {
  return {
    read(json, path, notes) {
      if (!Array.isArray(json)) return fail(notes, path, "error.expected.jsarray");
      if (json.length < (rules.min ?? 0)) return fail(notes, path, "error.minLength");
      const items = json.map((each: unknown, index) => item.read(each, `${path}(${index})`, notes));
      const read = items.filter((each) => each !== undefined);
      if (read.length < items.length) return undefined;
      return rules.unique === true ? withoutTwins(read) : read;
    },
  };
}

function withoutTwins<Item>(items: readonly Item[]): readonly Item[] {
  return [...new Map(items.map((item) => [JSON.stringify(item), item])).values()];
}

export function dictionary<Value>(
  value: Reader<Value>,
  key: RegExp = /^/,
): Reader<Readonly<Record<string, Value>>> {
  return {
    read(json, path, notes) {
      if (!isObject(json)) return fail(notes, path, "error.expected.jsobject");
      const before = notes.faults.length;
      const entries = Object.entries(json).map(([name, each]) => {
        if (!key.test(name)) fail(notes, `${path}/${name}`, "error.pattern");
        return [name, value.read(each, `${path}/${name}`, notes)] as const;
      });
      return notes.faults.length === before ? ownEntries(entries) : undefined;
    },
  };
}

/** `Object.fromEntries` treats `__proto__` as an ordinary key. */
function ownEntries<Value>(
  entries: readonly (readonly [string, Value | undefined])[],
): Readonly<Record<string, Value>> {
  return Object.fromEntries(entries.filter((entry): entry is [string, Value] => entry[1] !== undefined));
}

export type Field<Value> = { readonly reader: Reader<Value> } & (
  | { readonly kind: "required" | "optional" | "unless-empty" }
  | { readonly kind: "default"; readonly value: Value }
);

export function required<Value>(reader: Reader<Value>): Field<Value> {
  return { kind: "required", reader };
}

export function optional<Value>(reader: Reader<Value>): Field<Value> {
  return { kind: "optional", reader };
}

/** An optional list or map that is dropped when empty, except in a partial update, where it clears the field. */
export function unlessEmpty<Value extends object>(reader: Reader<Value>): Field<Value> {
  return { kind: "unless-empty", reader };
}

export function withDefault<Value>(reader: Reader<Value>, value: NoInfer<Value>): Field<Value> {
  return { kind: "default", reader, value };
}

/** One entry per field of the type, in output order. */
export type Fields<Type> = { readonly [Name in keyof Type]-?: Field<Exclude<Type[Name], undefined>> };

export interface ObjectRules {
  /** For partial updates: no field is required and no defaults are applied. */
  readonly partial?: boolean;
  /** Marathon uses different error messages for types whose fields have no constraints. */
  readonly plain?: boolean;
}

export function object<Type extends object>(fields: Fields<Type>, rules?: ObjectRules): Reader<Type>;
export function object(
  fields: Readonly<Record<string, Field<unknown>>>,
  rules: ObjectRules = {},
): Reader<object> {
  const known = Object.keys(fields);
  const entries = Object.entries(fields);
  const needs = rules.partial === true ? [] : known.filter((name) => fields[name]?.kind === "required");
  return {
    read(json, path, notes) {
      if (!isObject(json)) return notAnObject(json, path, notes, rules.plain === true ? [] : needs);
      const before = notes.faults.length;
      for (const name of Object.keys(json)) {
        if (!Object.hasOwn(fields, name)) notes.unknown.push({ path, name, known });
      }
      const value: Record<string, unknown> = {};
      for (const [name, field] of entries) {
        const found = readField(json, name, field, path, notes, rules);
        if (found !== undefined) value[name] = found;
      }
      return notes.faults.length === before ? value : undefined;
    },
  };
}

function notAnObject(json: unknown, path: string, notes: Notes, needs: readonly string[]): undefined {
  if (needs.length === 0) return fail(notes, path, "error.expected.jsobject");
  for (const name of needs) fail(notes, `${path}/${name}`, `${JSON.stringify(json)} is not an object`);
  return undefined;
}

function readField(
  json: Readonly<Record<string, unknown>>,
  name: string,
  field: Field<unknown>,
  path: string,
  notes: Notes,
  rules: ObjectRules,
): unknown {
  const value = Object.hasOwn(json, name) ? json[name] : undefined;
  const isNeeded = field.kind === "required" && rules.partial !== true;
  if (value === undefined && isNeeded) {
    const undefinedOn = `'${name}' is undefined on object: ${JSON.stringify(json)}`;
    return fail(notes, `${path}/${name}`, rules.plain === true ? "error.path.missing" : undefinedOn);
  }
  if (value === null && field.kind === "default" && typeof field.value === "number")
    notes.unknown.push({ path, name, known: [], reason: NULL_NUMBER });
  if (value === undefined || (value === null && !isNeeded)) {
    return field.kind === "default" && rules.partial !== true ? field.value : undefined;
  }
  const read = field.reader.read(value, `${path}/${name}`, notes);
  const isLeftOut = field.kind === "unless-empty" && rules.partial !== true && isEmpty(read);
  return isLeftOut ? undefined : read;
}

function isEmpty(value: unknown): boolean {
  return typeof value === "object" && value !== null && Object.keys(value).length === 0;
}

/** Uses the first alternative that matches. If none does, reports the violations of the last one. */
export function union<Types extends readonly unknown[]>(
  ...readers: { readonly [Index in keyof Types]: Reader<Types[Index]> }
): Reader<Types[number]> {
  return {
    read(json, path, notes) {
      let last = newNotes();
      const earlier: Fault[] = [];
      for (const reader of readers) {
        for (const fault of last.faults) earlier.push(fault);
        last = newNotes();
        const value = reader.read(json, path, last);
        if (value === undefined) continue;
        // An invalid persistent volume must not pass as an ephemeral one with an unknown field.
        const hidden = earlier.filter((fault) => last.unknown.some((field) => isInside(fault, field)));
        for (const fault of hidden) notes.faults.push(fault);
        if (hidden.length > 0) return undefined;
        pushAll(notes.unknown, last.unknown);
        return value;
      }
      pushAll(notes.faults, last.faults);
      return undefined;
    },
  };
}

function isInside(fault: Fault, { path, name }: Unknown): boolean {
  return fault.path.startsWith(`${path}/${name}/`) && !fault.error.startsWith("null ");
}

export function isObject(json: unknown): json is Readonly<Record<string, unknown>> {
  return typeof json === "object" && json !== null && !Array.isArray(json);
}
