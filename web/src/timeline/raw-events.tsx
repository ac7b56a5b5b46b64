// A list of the log's events.
import type { View } from "../api/views.ts";
import { formatTimestamp } from "../format.ts";
import { SeekButton } from "./line.tsx";

type EventsView = View<"events">;

/** A deadline in milliseconds, or the start of a maintenance window in nanoseconds, since the epoch. */
const EPOCH_TIME = /(?<=\b(?:until|deadline|from) )(\d{13})(?:\d{6})?\b/g;

/** Numbers the events within their log entry, which can hold identical ones. */
function numbered(events: EventsView["events"]) {
  let first = 0;
  return events.map((event, i) => {
    if (events[first]?.index !== event.index) first = i;
    return { ...event, nth: i - first };
  });
}

/** Only the first event of a log entry shows the time. */
export function RawEvents({ events }: Pick<EventsView, "events">) {
  return (
    <ol className="plain raw-events">
      {numbered(events).map(({ index, wall, kind, summary = "", nth }) => (
        <li key={`${index} ${nth}`} className={nth === 0 ? undefined : "continued"}>
          {nth === 0 ? <SeekButton wall={wall} /> : <span />}
          <span>
            <strong>{kind}</strong> {summary.replace(EPOCH_TIME, (_, ms) => formatTimestamp(Number(ms)))}
          </span>
        </li>
      ))}
    </ol>
  );
}
