// Compares a response with the recorded one. Generated ids, timestamps, hosts and ports differ in every run, so
// recorded ids are mapped to the observed ones for use in later requests.
import { type Exchange, headerOf, type RecordedResponse } from "./recordings.ts";

const VOLATILE =
  /\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(?:\.\d+)?(?:Z|[+-]\d\d:?\d\d)?|[0-9a-f]{8}[-_][0-9a-f]{4}[-_][0-9a-f]{4}[-_][0-9a-f]{4}[-_][0-9a-f]{12}(?:-S?\d+)?/g;
const ADDRESS = /\b[\w.-]+:\d{4,5}\b/g;
/** Fields that are compared by type only, at any depth. */
const TYPE_ONLY_FIELDS: ReadonlySet<string> = new Set([
  ...["host", "hostname", "slaveId", "agentId", "agentHostname", "frameworkId", "leader", "addr", "uri"],
  ...["ipAddress", "ipAddresses", "hostPorts", "allocatedHostPort", "remoteAddress", "timeLeftSeconds"],
  ...["processedOffersCount", "unusedOffersCount", "processed", "declined", "delaySeconds"],
  ...["averageSeconds", "medianSeconds", "totalSummary"],
]);
const PORTS: ReadonlySet<string> = new Set(["port", "ports", "servicePort"]);
/** Ports from this number up are assigned by the server. */
const CHOSEN_PORT_MIN = 10_000;
const HEADERS = ["content-type", "location", "marathon-deployment-id", "allow"];

type Fields = Readonly<Record<string, unknown>>;

export class Comparison {
  /** Maps each recorded id to the id in this run. */
  readonly #known: Map<string, string> = new Map();

  /** Replaces the recorded ids with those of this run. */
  withCurrentIds(text: string): string {
    return text.replaceAll(VOLATILE, (id) => this.#known.get(id) ?? id);
  }

  differences({ request, response: recorded }: Exchange, actual: RecordedResponse): readonly string[] {
    if (recorded.status !== actual.status)
      return [`${recorded.status} expected, ${actual.status} seen: ${abbreviate(actual.body)}`];
    const headers = HEADERS.filter(
      (name) => (headerOf(recorded, name) === "") !== (headerOf(actual, name) === ""),
    );
    const [type, seen] = [recorded, actual].map(
      (response) => headerOf(response, "content-type").split(";")[0],
    );
    return [
      ...headers.map((name) => `header ${name} is present in only one response`),
      ...(type === seen ? [] : [`${type} expected, ${seen} seen`]),
      ...this.#inBody(request.path.split("?")[0] ?? "", recorded.body, actual.body),
    ];
  }

  #inBody(path: string, recorded: unknown, actual: unknown): readonly string[] {
    // The set of loggers differs, and the number of versions depends on earlier deployments.
    if (path === "/logging" || path === "/v2/groups/versions") return [];
    if (path === "/metrics" || path === "/v2/info") {
      const missing = Object.keys(recorded as Fields).filter(
        (name) => !Object.hasOwn(actual as Fields, name),
      );
      return missing.map((name) => `.${name} is missing`);
    }
    return this.#between(recorded, actual, "", "");
  }

  #between(recorded: unknown, actual: unknown, path: string, key: string): readonly string[] {
    if (kindOf(recorded) !== kindOf(actual))
      return [`${path}: ${abbreviate(recorded)} expected, ${abbreviate(actual)} seen`];
    if (Array.isArray(recorded) && Array.isArray(actual))
      return this.#betweenLists(recorded, actual, path, key);
    if (typeof recorded === "object" && recorded !== null)
      return this.#betweenFields(recorded as Fields, actual as Fields, path);
    if (typeof recorded === "string" && typeof actual === "string") this.#learn(recorded, actual);
    return TYPE_ONLY_FIELDS.has(key) || isSame(recorded, actual, key)
      ? []
      : [`${path}: ${abbreviate(recorded)} expected, ${abbreviate(actual)} seen`];
  }

  #betweenFields(recorded: Fields, actual: Fields, path: string): readonly string[] {
    const added = Object.keys(actual).filter((name) => !Object.hasOwn(recorded, name));
    return [
      ...Object.entries(recorded).flatMap(([name, value]) =>
        Object.hasOwn(actual, name)
          ? this.#between(value, actual[name], `${path}.${name}`, name)
          : [`${path}.${name} is missing`],
      ),
      ...added.map((name) => `${path}.${name} is not expected: ${abbreviate(actual[name])}`),
    ];
  }

  /** Lists of objects and of versions are compared in any order. */
  #betweenLists(
    recorded: readonly unknown[],
    actual: readonly unknown[],
    path: string,
    key: string,
  ): readonly string[] {
    if (recorded.length !== actual.length)
      return [`${path}: ${recorded.length} entries expected, ${actual.length} seen: ${abbreviate(actual)}`];
    const isOrdered = [...recorded, ...actual].some(
      (each) => kindOf(each) !== "object" && normalize(String(each)) !== "~",
    );
    const [first, second] = isOrdered ? [recorded, actual] : [sorted(recorded, key), sorted(actual, key)];
    return first.flatMap((each, index) => this.#between(each, second[index], `${path}[${index}]`, key));
  }

  #learn(recorded: string, actual: string): void {
    const before = recorded.match(VOLATILE) ?? [];
    const after = actual.match(VOLATILE) ?? [];
    if (before.length !== after.length) return;
    for (const [index, id] of before.entries()) this.#known.set(id, after[index] ?? id);
  }
}

function isSame(recorded: unknown, actual: unknown, key: string): boolean {
  if (typeof recorded === "string" && typeof actual === "string")
    return normalize(recorded) === normalize(actual);
  const isChosen = PORTS.has(key) && Number(recorded) >= CHOSEN_PORT_MIN && Number(actual) >= CHOSEN_PORT_MIN;
  return recorded === actual || isChosen;
}

function normalize(text: string): string {
  return text.replaceAll(VOLATILE, "~").replaceAll(ADDRESS, "<address>");
}

function sorted(list: readonly unknown[], key: string): readonly unknown[] {
  const keyed = list.map((each) => ({ each, order: JSON.stringify(masked(each, key)) }));
  return keyed.sort((a, b) => (a.order < b.order ? -1 : a.order > b.order ? 1 : 0)).map(({ each }) => each);
}

/** Masks the values that differ between runs and sorts the fields. */
function masked(value: unknown, key: string): unknown {
  if (Array.isArray(value)) return value.map((each) => masked(each, key));
  if (typeof value === "object" && value !== null) {
    const names = Object.keys(value).sort();
    return names.map((name) => [name, masked((value as Fields)[name], name)]);
  }
  if (TYPE_ONLY_FIELDS.has(key) || PORTS.has(key)) return kindOf(value);
  return typeof value === "string" ? normalize(value) : value;
}

function kindOf(value: unknown): string {
  return Array.isArray(value) ? "list" : value === null ? "null" : typeof value;
}

function abbreviate(value: unknown): string {
  return (JSON.stringify(value) ?? "nothing").slice(0, 200);
}

/** Returns the field names and types of each event type. */
export function eventShapes(stream: string): ReadonlyMap<string, readonly string[]> {
  const shapes = new Map<string, Set<string>>();
  for (const block of stream.split(/\r?\n\r?\n/)) {
    const type = /^event: ?(.*?)\r?$/m.exec(block)?.[1];
    const data = /^data: ?(.*?)\r?$/m.exec(block)?.[1];
    if (type === undefined || data === undefined) continue;
    const fields = shapes.get(type) ?? new Set();
    for (const [name, value] of Object.entries(JSON.parse(data) as Fields))
      fields.add(`${name}: ${kindOf(value)}`);
    shapes.set(type, fields);
  }
  return new Map([...shapes].sort().map(([type, fields]) => [type, [...fields].sort()]));
}
