// Decodes a request body by a table of its fields. As in Go, keys are case-insensitive, and null or a zero value means
// that a field is unset. The result has the table's spelling of the keys and omits unset fields.
import { isObject } from "../../../../kernel/is-object.ts";
import { invalid } from "../../http/errors.ts";

export type Warn = (warning: string) => void;

export interface JsonType {
  /** What Go's encoder writes for an unset field; undefined if it omits the field. */
  readonly zero: unknown;
  /** A zero value other than null differs from an unset field, as for a pointer in Go. */
  readonly keepsZero?: true;
  decode(value: unknown, path: string, warn: Warn): unknown;
}

export type Field =
  | { readonly use: "honored"; readonly type: JsonType }
  | {
      readonly use: "warning" | "refused";
      readonly type: JsonType;
      readonly reason: string;
      /** The values that describe what happens anyway. */
      readonly except: readonly unknown[];
    };

export type Fields = Readonly<Record<string, Field>>;

export function honored(type: JsonType): Field {
  return { use: "honored", type };
}

/** The field has no effect, but the container works without it. It is kept, because clients compare it with inspect. */
export function warning(type: JsonType, reason: string, ...except: readonly unknown[]): Field {
  return { use: "warning", type, reason, except };
}

/** The request fails, because the container would behave differently or be less confined without the field. */
export function refused(type: JsonType, reason: string, ...except: readonly unknown[]): Field {
  return { use: "refused", type, reason, except };
}

function mismatch(path: string, expected: string): never {
  throw invalid(`invalid JSON: ${path} must be ${expected}`);
}

export const text: JsonType = {
  zero: "",
  decode(value, path) {
    if (typeof value !== "string") return mismatch(path, "a string");
    return value.includes("\0") ? mismatch(path, "a string without NUL characters") : value;
  },
};

export const flag: JsonType = {
  zero: false,
  decode: (value, path) => (typeof value === "boolean" ? value : mismatch(path, "true or false")),
};

export const integer: JsonType = {
  zero: 0,
  decode: (value, path) =>
    Number.isInteger(value) && Math.abs(Number(value)) <= 2 ** 63 ? value : mismatch(path, "an integer"),
};

/** A value that is not decoded here. */
export const opaque: JsonType = { zero: null, decode: (value) => value };

export function listOf(item: JsonType): JsonType {
  return {
    zero: null,
    decode(value, path, warn) {
      if (!Array.isArray(value)) return mismatch(path, "an array");
      return value.map((each, index) => item.decode(each ?? item.zero ?? {}, `${path}[${index}]`, warn));
    },
  };
}

export function mapOf(item: JsonType): JsonType {
  return {
    zero: null,
    decode(value, path, warn) {
      if (!isObject(value)) return mismatch(path, "an object");
      const entries = Object.entries(value).map(([key, each]) => [
        text.decode(key, `a key of ${path}`, warn),
        each === null ? (item.zero ?? null) : item.decode(each, `${path}[${JSON.stringify(key)}]`, warn),
      ]);
      return Object.fromEntries(entries);
    },
  };
}

export const texts = listOf(text);
export const textMap = mapOf(text);
/** An array of strings, or a single one. */
export const words: JsonType = {
  zero: null,
  decode: (value, path, warn) => texts.decode(typeof value === "string" ? [value] : value, path, warn),
};
/** An object of which only the keys matter. */
export const keySet = mapOf({ zero: {}, decode: () => ({}) });

export function omitted(type: JsonType): JsonType {
  return { ...type, zero: undefined };
}

export function keepingZero(type: JsonType): JsonType {
  return { ...type, keepsZero: true };
}

/** A pointer to a struct in Go: an empty object differs from none. */
export function optional(fields: Fields): Field {
  return honored(keepingZero(objectOf(fields)));
}

export function objectOf(fields: Fields): JsonType {
  const byKey = new Map(Object.entries(fields).map((entry) => [entry[0].toLowerCase(), entry]));
  return {
    zero: undefined,
    decode(value, path, warn) {
      if (!isObject(value)) return mismatch(path, "an object");
      const result: Record<string, unknown> = {};
      const prefix = path === "" ? "" : `${path}.`;
      for (const [key, given] of Object.entries(value)) {
        const [name = key, field] = byKey.get(key.toLowerCase()) ?? [];
        if (field === undefined && !isDeepZero(given))
          warn(`${prefix}${name} is ignored: the field is unknown`);
        const decoded = field && given !== null ? decodeField(field, given, prefix + name, warn) : undefined;
        if (decoded !== undefined) result[name] = decoded;
      }
      return result;
    },
  };
}

function decodeField(field: Field, given: unknown, path: string, warn: Warn): unknown {
  const value = field.type.decode(given, path, warn);
  if (field.type.keepsZero !== true && isZero(value)) return undefined;
  if (field.use === "honored" || field.except.includes(value)) return value;
  if (field.use === "refused") throw invalid(`${path} is not supported: ${field.reason}`);
  warn(`${path} is ignored: ${field.reason}`);
  return value;
}

function isZero(value: unknown): boolean {
  return typeof value === "object" && value !== null ? Object.keys(value).length === 0 : !value;
}

/** Go sends an unset struct as an object of zero values. */
export function isDeepZero(value: unknown): boolean {
  return isZero(value) || (isObject(value) && Object.values(value).every(isZero));
}

/** The fields that Go's encoder writes even if they are unset. */
export function zerosOf(fields: Fields): Readonly<Record<string, unknown>> {
  const entries = Object.entries(fields).map(([name, { type }]) => [name, type.zero] as const);
  return Object.fromEntries(entries.filter(([, zero]) => zero !== undefined));
}
