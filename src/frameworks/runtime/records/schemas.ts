// Combinators for the schemas of stored records. They check types only, and the compiler ties them to the record's type:
// a field or a constant that the schema lacks is an error.
import {
  bool,
  dictionary,
  double,
  fail,
  list,
  type Schema,
  text,
} from "../../../contract/schema/combinators.ts";
import { isObject } from "../../../kernel/is-object.ts";

export { nullable } from "../../../contract/schema/requests.ts";
export { dictionary, list };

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

/** An object. Its unknown fields are kept, because a later release may have added them. */
export function record<Type extends object>(
  required: NoInfer<RequiredFields<Type>>,
  optional: NoInfer<OptionalFields<Type>>,
): Exact<Type> {
  const fields = Object.entries({ ...required, ...optional } as AnyFields).map(([name, schema]) => ({
    name,
    schema,
    suffix: `/${name}`,
    isRequired: name in required,
  }));
  return {
    read(json, path, issues) {
      if (!isObject(json)) return fail(issues, path, "error.expected.jsobject");
      for (const { name, schema, suffix, isRequired } of fields) {
        const value = json[name];
        if (value === undefined) {
          if (isRequired) return fail(issues, path + suffix, "is missing");
        } else if (schema.read(value, path + suffix, issues) === undefined) return undefined;
      }
      return json as Type;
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
