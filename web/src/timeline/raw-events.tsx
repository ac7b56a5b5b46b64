// A list of the log's events.
import { formatTimestamp } from "../format.ts";
import { SeekButton } from "./line.tsx";

interface LogEvent {
  readonly index: number;
  readonly wall: number;
  readonly kind: string;
  readonly summary: string;
}

export interface EventsView {
  readonly events: readonly LogEvent[];
  /** The search covered the log from this index on. */
  readonly searchedFrom: number;
}

/** A deadline in milliseconds, or the start of a maintenance window in nanoseconds, since the epoch. */
const EPOCH_TIME = /(?<=\b(?:until|deadline|from) )(\d{13})(?:\d{6})?\b/g;

/** Numbers the events within their log entry, which can hold identical ones. */
function numbered(events: readonly LogEvent[]) {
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
      {numbered(events).map(({ index, wall, kind, summary, nth }) => (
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
