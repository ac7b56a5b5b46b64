// Resolves the relative ids, dependencies and secrets of definition files within a namespace.
import { mapFields, withSecrets } from "../../frameworks/services/definitions/input/names.ts";
import type { DefinitionItem, Fields } from "./definition-files.ts";
import type { NamespaceFlags } from "./namespace-scope.ts";
import { isScoped, qualifyJob, qualifyPath } from "./namespace-scope.ts";

export function qualifyDefinition(item: DefinitionItem, flags: NamespaceFlags): DefinitionItem {
  if (!isScoped(flags)) return item;
  const qualify = (name: string) => qualifyPath(name, flags);
  const body = withSecrets(item.body, qualify) as Fields;
  if (item.kind !== "group") return { ...item, body: mapFields(body, ["id", "dependencies"], qualify) };
  // A group's contents are relative to the group. Without an id, it is the namespace's group.
  const { id = "" } = body;
  const isNamespace = [flags.namespace, ...(flags.memberOf ?? [])].includes(String(id));
  return { ...item, body: isNamespace ? body : mapFields({ ...body, id }, ["id"], qualify) };
}

/** Accepts Metronome's and Chronos' formats. */
export function qualifyJobDefinition(body: Fields, flags: NamespaceFlags): Fields {
  const qualified = withSecrets(body, (source) => qualifyPath(source, flags)) as Fields;
  const fields = ["id", "dependencies", "name", "parents"];
  return mapFields(qualified, fields, (name) => qualifyJob(name, flags));
}
