// Resolves the relative ids, dependencies and secrets of definition files within a namespace.
import { isObject } from "../../../kernel/is-object.ts";
import { isScoped, type NamespaceFlags, qualifyJob, qualifyPath } from "../../flags/namespace-scope.ts";
import type { DefinitionItem, Fields } from "./definition-files.ts";

export function qualifyDefinition(item: DefinitionItem, flags: NamespaceFlags): DefinitionItem {
  if (!isScoped(flags)) return item;
  const qualify = (name: string) => qualifyPath(name, flags);
  const body = withSecrets(item.body, flags) as Fields;
  if (item.kind !== "group") return { ...item, body: mapFields(body, ["id", "dependencies"], qualify) };
  // A group's contents are relative to the group. Without an id, it is the namespace's group.
  const { id = "" } = body;
  const isNamespace = [flags.namespace, ...(flags.memberOf ?? [])].includes(String(id));
  return { ...item, body: isNamespace ? body : mapFields({ ...body, id }, ["id"], qualify) };
}

/** Accepts Metronome's and Chronos' formats. */
export function qualifyJobDefinition(body: Fields, flags: NamespaceFlags): Fields {
  if (!isScoped(flags)) return body;
  const fields = ["id", "dependencies", "name", "parents"];
  return mapFields(withSecrets(body, flags) as Fields, fields, (name) => qualifyJob(name, flags));
}

/** A field holds a name, or a list of names or of objects with an `id`. */
function mapFields(body: Fields, names: readonly string[], qualify: (name: string) => string): Fields {
  const qualified = (value: unknown): unknown => {
    if (typeof value === "string") return qualify(value);
    if (Array.isArray(value)) return value.map(qualified);
    return isObject(value) ? mapFields(value, ["id", "source"], qualify) : value;
  };
  return mapValues(body, (value, name) => (names.includes(name) ? qualified(value) : value));
}

function withSecrets(value: unknown, flags: NamespaceFlags): unknown {
  if (Array.isArray(value)) return value.map((each) => withSecrets(each, flags));
  if (!isObject(value)) return value;
  return mapValues(value, (field, name) =>
    name === "secrets" && isObject(field)
      ? mapFields(field, Object.keys(field), (source) => qualifyPath(source, flags))
      : withSecrets(field, flags),
  );
}

function mapValues(fields: Fields, map: (value: unknown, name: string) => unknown): Fields {
  return Object.fromEntries(Object.entries(fields).map(([name, value]) => [name, map(value, name)]));
}
