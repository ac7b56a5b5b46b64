// Combinators for the schemas of stored records. They check types only, and the compiler ties them to the record's type:
// a field or a constant that the schema lacks is an error.
import { bool, double, fail, type Issues, type Schema, text } from "../../../contract/schema/combinators.ts";
import { isObject } from "../../../kernel/is-object.ts";

export { nullable } from "../../../contract/schema/requests.ts";

/** `accepts` is never set. It keeps a schema of fewer values from passing for one of `Value`. */
export interface Exact<Value> extends Schema<Value> {
  readonly accepts?: (value: Value) => void;
}

type RequiredNames<Type> = {
  [Name in keyof Type]-?: undefined extends Type[Name] ? never : Name;
}[keyof Type];
type SchemasOf<Type, Names extends keyof Type> = {
  readonly [Name in Names]-?: Exact<Exclude<Type[Name], undefined>>;
};
type OptionalNames<Type> = Exclude<keyof Type, RequiredNames<Type>>;
export type RequiredFields<Type> = SchemasOf<Type, RequiredNames<Type>>;
export type OptionalFields<Type> = SchemasOf<Type, OptionalNames<Type>>;
type AnyFields = Readonly<Record<string, Schema<unknown>>>;

export const string: Exact<string> = text();
export const number: Exact<number> = double();
export const boolean: Exact<boolean> = bool;
export const flag: Exact<true> = constant(true);
export const strings: Exact<readonly string[]> = list(string);
export const stringMap: Exact<Readonly<Record<string, string>>> = dictionary(string);
export const anyObject: Exact<object> = record<object>({}, {});

export function constant<const Values extends readonly (string | number | boolean)[]>(
  ...values: Values
): Exact<NoInfer<Values[number]>> {
  const error = `must be ${values.map((each) => JSON.stringify(each)).join(" or ")}`;
  return { read: (json, path, issues) => values.find((each) => each === json) ?? fail(issues, path, error) };
}

/** A code from an open set, such as one that agents or executors report. */
export function code<Value extends string>(): Exact<Value> {
  return string as Schema<Value>;
}

/** Data of another program, which Tepui has stored without checking it. */
export function unchecked<Value>(): Exact<Value> {
  return { read: (json) => json as Value };
}

/** Every write is validated, so this and `dictionary` copy nothing, and build a path only for an invalid item. */
export function list<Item>(item: Schema<Item>): Schema<readonly Item[]> {
  return {
    read(json, path, issues) {
      if (!Array.isArray(json)) return fail(issues, path, "error.expected.jsarray");
      const at = json.findIndex((each) => !isValid(item, each, issues));
      return at < 0 ? json : report(item, json[at], `${path}(${at})`, issues);
    },
  };
}

export function dictionary<Value>(value: Schema<Value>): Schema<Readonly<Record<string, Value>>> {
  return {
    read(json, path, issues) {
      if (!isObject(json)) return fail(issues, path, "error.expected.jsobject");
      for (const name in json)
        if (!isValid(value, json[name], issues)) return report(value, json[name], `${path}/${name}`, issues);
      return json as Record<string, Value>;
    },
  };
}

function isValid(schema: Schema<unknown>, json: unknown, issues: Issues): boolean {
  const before = issues.violations.length;
  if (schema.read(json, "", issues) !== undefined) return true;
  issues.violations.length = before;
  return false;
}

function report(schema: Schema<unknown>, json: unknown, path: string, issues: Issues): undefined {
  schema.read(json, path, issues);
  return undefined;
}

/** An object. Its unknown fields are kept, because a later release may have added them. */
export function record<Type extends object>(
  required: NoInfer<RequiredFields<Type>>,
  optional: NoInfer<OptionalFields<Type>>,
): Exact<Type> {
  const requiredNames = Object.keys(required);
  const fields = new Map(
    Object.entries({ ...required, ...optional } as AnyFields).map(([name, schema]) => [
      name,
      { schema, isRequired: name in required },
    ]),
  );
  return {
    read(json, path, issues) {
      if (!isObject(json)) return fail(issues, path, "error.expected.jsobject");
      let missing = requiredNames.length;
      // Most optional fields are absent, and looking each of them up would be slow.
      for (const name in json) {
        const field = fields.get(name);
        const value = json[name];
        if (field === undefined || value === undefined) continue;
        if (!isValid(field.schema, value, issues))
          return report(field.schema, value, `${path}/${name}`, issues);
        if (field.isRequired) missing--;
      }
      if (missing === 0) return json as Type;
      return fail(issues, `${path}/${requiredNames.find((name) => json[name] === undefined)}`, "is missing");
    },
  };
}

/** A union that is discriminated on `kind`. */
export function variants<Type extends { readonly kind: string }>(
  schemas: NoInfer<{ readonly [Each in Type as Each["kind"]]: Exact<Omit<Each, "kind">> }>,
): Exact<Type> {
  const byKind = new Map<unknown, Schema<unknown>>(Object.entries(schemas as AnyFields));
  return {
    read(json, path, issues) {
      if (!isObject(json)) return fail(issues, path, "error.expected.jsobject");
      const schema = byKind.get(json.kind);
      if (schema !== undefined) return schema.read(json, path, issues) as Type | undefined;
      return fail(issues, `${path}/kind`, `must be ${[...byKind.keys()].join(" or ")}`);
    },
  };
}

/**
 * A user's definition, checked with the schema of its request.
 * @param filledIn the fields that a request may omit, but a stored definition may not
 */
export function definition<Type extends object>(
  schema: Schema<Type>,
  filledIn: readonly NoInfer<RequiredNames<Type> & string>[],
): Exact<Type> {
  return {
    read(json, path, issues) {
      const missing = isObject(json) ? filledIn.find((name) => json[name] === undefined) : undefined;
      return missing === undefined
        ? schema.read(json, path, issues)
        : fail(issues, `${path}/${missing}`, "is missing");
    },
  };
}
