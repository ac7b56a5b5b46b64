// Compares the shape of two JSON values: keys, types and enum values. Only the first element of a list is compared.
import type { Json } from "./recordings.ts";

/** Enum fields, which are compared by value. */
const ENUM_FIELDS: ReadonlySet<string> = new Set([
  "type",
  "state",
  "source",
  "reason",
  "protocol",
  "scheme",
  "status_update_state",
]);
/** Maps whose keys are data. */
const DATA_KEYED: ReadonlySet<string> = new Set(["flags", "attributes", "reserved_resources_full"]);

/**
 * Optional fields that frameworks and agents report about themselves. They are passed through and vary between tests.
 */
const SELF_REPORTED_FIELDS = [
  "hostname",
  "principal",
  "webui_url",
  "labels",
  "offer_filters",
  "capabilities",
  "role",
  "roles",
  "domain",
] as const;

/** One line per difference, such as `.offers.offers[0].domain: missing`. */
export function shapeDifferences(recorded: Json, actual: Json, path = ""): readonly string[] {
  const name = path.slice(path.lastIndexOf(".") + 1);
  if (kindOf(recorded) !== kindOf(actual))
    return [`${path}: ${kindOf(actual)} instead of ${kindOf(recorded)}`];
  if (Array.isArray(recorded)) return listDifferences(recorded, actual, path);
  if (kindOf(recorded) === "object")
    return DATA_KEYED.has(name) ? [] : fieldDifferences(recorded, actual, path);
  if (ENUM_FIELDS.has(name) && recorded !== actual) return [`${path}: ${actual} instead of ${recorded}`];
  return [];
}

function listDifferences(
  recorded: readonly Json[],
  actual: readonly Json[],
  path: string,
): readonly string[] {
  if (recorded.length > 0 && actual.length === 0) return [`${path}: empty`];
  if (recorded.length === 0 || actual.length === 0) return [];
  const name = path.slice(path.lastIndexOf(".") + 1);
  if (/(^|_)resources(_full)?$/.test(name)) {
    return byName(recorded, actual, path);
  }
  return shapeDifferences(recorded[0], actual[0], `${path}[0]`);
}

/** Resources are unordered, so they are paired by name. */
function byName(recorded: readonly Json[], actual: readonly Json[], path: string): readonly string[] {
  return recorded.flatMap((resource) => {
    const counterpart = actual.find(({ name }) => name === resource.name);
    return counterpart === undefined
      ? []
      : shapeDifferences(resource, counterpart, `${path}[${resource.name}]`);
  });
}

function fieldDifferences(recorded: Json, actual: Json, path: string): readonly string[] {
  const names = new Set([...Object.keys(recorded), ...Object.keys(actual)]);
  if (/\.((framework|agent)_info|\w*frameworks\[0\])$/.test(path))
    for (const name of SELF_REPORTED_FIELDS) names.delete(name);
  if (/resources$/.test(path)) names.delete("ports");
  return [...names].flatMap((name) => {
    if (!(name in actual)) return [`${path}.${name}: missing`];
    if (!(name in recorded)) return [`${path}.${name}: added`];
    return shapeDifferences(recorded[name], actual[name], `${path}.${name}`);
  });
}

function kindOf(value: Json): string {
  return Array.isArray(value) ? "list" : value === null ? "null" : typeof value;
}
