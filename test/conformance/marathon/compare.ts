// Compares a response with the recorded one. Generated ids, timestamps, hosts and ports differ in every run, so
// recorded ids are mapped to the observed ones for use in later requests.
import { type Answered, type Exchange, headerOf } from "./recordings.ts";

const VOLATILE =
  /\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(?:\.\d+)?(?:Z|[+-]\d\d:?\d\d)?|[0-9a-f]{8}[-_][0-9a-f]{4}[-_][0-9a-f]{4}[-_][0-9a-f]{4}[-_][0-9a-f]{12}(?:-S?\d+)?/g;
const ADDRESS = /\b[\w.-]+:\d{4,5}\b/g;
/** Fields that are compared by type only, at any depth. */
const LOOSE: ReadonlySet<string> = new Set([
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
  today(text: string): string {
    return text.replaceAll(VOLATILE, (id) => this.#known.get(id) ?? id);
  }

  differences({ request, response: then }: Exchange, now: Answered): readonly string[] {
    if (then.status !== now.status)
      return [`${then.status} expected, ${now.status} seen: ${short(now.body)}`];
    const headers = HEADERS.filter((name) => (headerOf(then, name) === "") !== (headerOf(now, name) === ""));
    const [type, seen] = [then, now].map((answer) => headerOf(answer, "content-type").split(";")[0]);
    return [
      ...headers.map((name) => `header ${name} is present in only one response`),
      ...(type === seen ? [] : [`${type} expected, ${seen} seen`]),
      ...this.#inBody(request.path.split("?")[0] ?? "", then.body, now.body),
    ];
  }

  #inBody(path: string, then: unknown, now: unknown): readonly string[] {
    // The set of loggers differs, and the number of versions depends on earlier deployments.
    if (path === "/logging" || path === "/v2/groups/versions") return [];
    if (path === "/metrics" || path === "/v2/info") {
      const missing = Object.keys(then as Fields).filter((name) => !Object.hasOwn(now as Fields, name));
      return missing.map((name) => `.${name} is missing`);
    }
    return this.#between(then, now, "", "");
  }

  #between(then: unknown, now: unknown, at: string, key: string): readonly string[] {
    if (kindOf(then) !== kindOf(now)) return [`${at}: ${short(then)} expected, ${short(now)} seen`];
    if (Array.isArray(then) && Array.isArray(now)) return this.#betweenLists(then, now, at, key);
    if (typeof then === "object" && then !== null)
      return this.#betweenFields(then as Fields, now as Fields, at);
    if (typeof then === "string" && typeof now === "string") this.#learn(then, now);
    return LOOSE.has(key) || isSame(then, now, key)
      ? []
      : [`${at}: ${short(then)} expected, ${short(now)} seen`];
  }

  #betweenFields(then: Fields, now: Fields, at: string): readonly string[] {
    const added = Object.keys(now).filter((name) => !Object.hasOwn(then, name));
    return [
      ...Object.entries(then).flatMap(([name, value]) =>
        Object.hasOwn(now, name)
          ? this.#between(value, now[name], `${at}.${name}`, name)
          : [`${at}.${name} is missing`],
      ),
      ...added.map((name) => `${at}.${name} is not expected: ${short(now[name])}`),
    ];
  }

  /** Lists of objects and of versions are compared in any order. */
  #betweenLists(
    then: readonly unknown[],
    now: readonly unknown[],
    at: string,
    key: string,
  ): readonly string[] {
    if (then.length !== now.length)
      return [`${at}: ${then.length} entries expected, ${now.length} seen: ${short(now)}`];
    const isOrdered = [...then, ...now].some(
      (each) => kindOf(each) !== "object" && plain(String(each)) !== "~",
    );
    const [first, second] = isOrdered ? [then, now] : [sorted(then, key), sorted(now, key)];
    return first.flatMap((each, index) => this.#between(each, second[index], `${at}[${index}]`, key));
  }

  #learn(then: string, now: string): void {
    const before = then.match(VOLATILE) ?? [];
    const after = now.match(VOLATILE) ?? [];
    if (before.length !== after.length) return;
    for (const [index, id] of before.entries()) this.#known.set(id, after[index] ?? id);
  }
}

function isSame(then: unknown, now: unknown, key: string): boolean {
  if (typeof then === "string" && typeof now === "string") return plain(then) === plain(now);
  const isChosen = PORTS.has(key) && Number(then) >= CHOSEN_PORT_MIN && Number(now) >= CHOSEN_PORT_MIN;
  return then === now || isChosen;
}

function plain(text: string): string {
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
  if (LOOSE.has(key) || PORTS.has(key)) return kindOf(value);
  return typeof value === "string" ? plain(value) : value;
}

function kindOf(value: unknown): string {
  return Array.isArray(value) ? "list" : value === null ? "null" : typeof value;
}

function short(value: unknown): string {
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
