// GET /events: the retained events since a time, then new ones as they happen.
import { invalid } from "../http/errors.ts";
import { type Filters, filtersParam, timeParam } from "../http/query.ts";
import type { Call, Route } from "../http/route.ts";
import type { RecordedEvent } from "../model.ts";
import { EVENTS_UNREAD_BYTES_MAX, UNTIL_MS_MAX } from "./limits.ts";

/** The filters that select an object of the type with the same name. */
const OBJECT_FILTERS = [
  "container",
  "volume",
  "network",
  "service",
  "secret",
  "config",
  "node",
  "plugin",
  "daemon",
];
const FILTERS = [...OBJECT_FILTERS, "event", "type", "scope", "image", "label"];
const SWARM_TYPES = ["service", "secret", "config"];

export const eventRoutes: readonly Route[] = [
  { method: "GET", path: "/events", access: "view", handle: streamEvents },
];

function streamEvents({
  engine: { attachments, events, clock, namespaces },
  caller,
  query,
  response,
  signal,
}: Call): undefined {
  const now = clock.wallMs();
  const since = timeParam(query, "since", now);
  const until = timeParam(query, "until", now);
  if (since !== undefined && until !== undefined && since > until) {
    const message = `\`since\` time (${query.get("since")}) cannot be after \`until\` time (${query.get("until")})`;
    throw invalid(message);
  }
  const filters = filtersParam(query, FILTERS);
  const write = (event: RecordedEvent): void => {
    if (response.writableLength > EVENTS_UNREAD_BYTES_MAX) response.destroy();
    else response.write(`${JSON.stringify(viewOf(event, caller.isRedacted))}\n`);
  };
  let written: Promise<unknown> = Promise.resolve();
  const send = (event: RecordedEvent): void => {
    if (event.namespace !== caller.namespace || !matches(filters, event)) return;
    // As in dockerd, `die` follows the container's output. Later events keep their order.
    const output = event.action === "die" ? attachments.draining(event.id) : undefined;
    written = Promise.all([written, output]).then(() => write(event));
  };
  response.writeHead(200, { "Content-Type": "application/json" }).flushHeaders();
  // Earlier events are those of a deleted namespace with the same name.
  const first = Math.max(since ?? 0, namespaces.current.since?.get(caller.namespace) ?? 0);
  if (since !== undefined || until !== undefined)
    for (const event of events.recent(caller.namespace))
      if (event.time >= first && event.time <= (until ?? now)) send(event);
  const stopListening = events.listen(send);
  const end = (): void => {
    stopListening();
    timer?.cancel();
    void written.then(() => response.end());
  };
  const timer =
    until === undefined ? undefined : clock.after(Math.min(Math.max(until - now, 0), UNTIL_MS_MAX), end);
  signal.addEventListener("abort", end);
  return undefined;
}

function matches(filters: Filters, event: RecordedEvent): boolean {
  const { type, action, id, attributes } = event;
  const { name = "" } = attributes;
  const image = (type === "image" ? name : attributes.image) ?? "";
  return (
    // `health_status: healthy` and `exec_start: sh` also match without their detail.
    filters.matches("event", (value) => value === action || action.startsWith(`${value}:`)) &&
    filters.matches("type", (value) => value === type) &&
    filters.matches("scope", (value) => value === scopeOf(event)) &&
    OBJECT_FILTERS.every((kind) =>
      filters.matches(kind, (value) => id.startsWith(value) || name.startsWith(value)),
    ) &&
    filters.matches("image", (value) =>
      [id, image].flatMap((each) => [each, withoutTag(each)]).includes(value),
    ) &&
    filters.matchesLabels(attributes)
  );
}

function withoutTag(reference: string): string {
  return reference.replace(/(:[^/:@]+)?(@.*)?$/, "");
}

function scopeOf({ type }: RecordedEvent): string {
  return SWARM_TYPES.includes(type) ? "swarm" : "local";
}

/** A viewer does not see the command lines of execs, which can contain passwords. */
function viewOf(event: RecordedEvent, isRedacted: boolean): object {
  const { type, id, attributes, time } = event;
  const action = isRedacted ? event.action.replace(/^(exec_\w+):.*/s, "$1") : event.action;
  // Docker has deprecated these fields, but some of its clients read them.
  const legacy = {
    container: { status: action, id: id || undefined, from: attributes.image },
    image: { status: action, id },
  };
  return {
    ...(type === "container" || type === "image" ? legacy[type] : {}),
    Type: type,
    Action: action,
    Actor: { ID: id, Attributes: attributes },
    scope: scopeOf(event),
    time: Math.floor(time / 1_000),
    timeNano: Math.round(time * 1_000_000),
  };
}
