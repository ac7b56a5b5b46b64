// Compares the shape of two JSON values: keys, types and enum values. Only the first element of a list is compared.
import type { Json } from "./recordings.ts";

/** Enum fields, which are compared by value. */
const WORDS: ReadonlySet<string> = new Set([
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
const THEIR_OWN = [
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
export function shapeDifferences(recorded: Json, ours: Json, path = ""): readonly string[] {
  const name = path.slice(path.lastIndexOf(".") + 1);
  if (kindOf(recorded) !== kindOf(ours)) return [`${path}: ${kindOf(ours)} instead of ${kindOf(recorded)}`];
  if (Array.isArray(recorded)) return listDifferences(recorded, ours, path);
  if (kindOf(recorded) === "object")
    return DATA_KEYED.has(name) ? [] : fieldDifferences(recorded, ours, path);
  if (WORDS.has(name) && recorded !== ours) return [`${path}: ${ours} instead of ${recorded}`];
  return [];
}

function listDifferences(recorded: readonly Json[], ours: readonly Json[], path: string): readonly string[] {
  if (recorded.length > 0 && ours.length === 0) return [`${path}: empty`];
  if (recorded.length === 0 || ours.length === 0) return [];
  const name = path.slice(path.lastIndexOf(".") + 1);
  if (/(^|_)resources(_full)?$/.test(name)) {
    return byName(recorded, ours, path);
  }
  return shapeDifferences(recorded[0], ours[0], `${path}[0]`);
}

/** Resources are unordered, so they are paired by name. */
function byName(recorded: readonly Json[], ours: readonly Json[], path: string): readonly string[] {
  return recorded.flatMap((resource) => {
    const twin = ours.find(({ name }) => name === resource.name);
    return twin === undefined ? [] : shapeDifferences(resource, twin, `${path}[${resource.name}]`);
  });
}

function fieldDifferences(recorded: Json, ours: Json, path: string): readonly string[] {
  const names = new Set([...Object.keys(recorded), ...Object.keys(ours)]);
  if (/\.((framework|agent)_info|\w*frameworks\[0\])$/.test(path))
    for (const name of THEIR_OWN) names.delete(name);
  if (/resources$/.test(path)) names.delete("ports");
  return [...names].flatMap((name) => {
    if (!(name in ours)) return [`${path}.${name}: missing`];
    if (!(name in recorded)) return [`${path}.${name}: added`];
    return shapeDifferences(recorded[name], ours[name], `${path}.${name}`);
  });
}

function kindOf(value: Json): string {
  return Array.isArray(value) ? "list" : value === null ? "null" : typeof value;
}
