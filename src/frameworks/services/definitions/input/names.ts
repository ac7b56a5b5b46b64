// Rewrites the ids, dependencies and secret sources of a definition, to resolve them within a namespace.
import { isObject } from "../../../../kernel/is-object.ts";
import { mapValues } from "./text-fields.ts";

type Fields = Readonly<Record<string, unknown>>;

/** A field holds a name, or a list of names or of objects with an `id`. */
export function mapFields(body: Fields, names: readonly string[], qualify: (name: string) => string): Fields {
  const qualified = (value: unknown): unknown => {
    if (typeof value === "string") return qualify(value);
    if (Array.isArray(value)) return value.map(qualified);
    return isObject(value) ? mapFields(value, ["id", "source"], qualify) : value;
  };
  return mapValues(body, (value, name) => (names.includes(name) ? qualified(value) : value));
}

export function withSecrets(value: unknown, qualify: (source: string) => string): unknown {
  if (Array.isArray(value)) return value.map((each) => withSecrets(each, qualify));
  if (!isObject(value)) return value;
  return mapValues(value, (field, name) =>
    name === "secrets" && isObject(field)
      ? mapFields(field, Object.keys(field), qualify)
      : name === "labels" && isObject(field)
        ? mapFields(field, ["TEPUI_CERTIFICATE"], qualify)
        : withSecrets(field, qualify),
  );
}
