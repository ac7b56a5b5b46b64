// The event log page, newest first.

import { useHistoryQuery } from "../api/history.ts";
import { Chip, ListHeader } from "../components/list-header.tsx";
import { ErrorMessage } from "../components/status.tsx";
import { formatTimestamp } from "../format.ts";
import { navigateTo, useUiLocation } from "../navigation.ts";

interface LogEvent {
  readonly index: number;
  readonly wall: number;
  readonly kind: string;
  readonly text: string;
}

interface EventsView {
  readonly events: readonly LogEvent[];
  /** The search covered the log from this index on. */
  readonly searchedFrom: number;
}

/** Framework, agent and offer IDs all start with the cluster ID, which is omitted for readability. */
const CLUSTER_ID_PREFIX = /\b[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}-(?=[OS]?\d)/g;

function stripClusterId(text: string): string {
  return text.replaceAll(CLUSTER_ID_PREFIX, "");
}

/** Matches the end of an offer ID. A search for an offer includes offer events. */
const OFFER_ID_SUFFIX = /\bO\d+\s*$/;

interface KeyedEvent extends LogEvent {
  /** The position within the log entry, which can hold identical events. */
  readonly nth: number;
}

function withKeys(events: readonly LogEvent[]): readonly KeyedEvent[] {
  let first = 0;
  return events.map((event, i) => {
    if (events[first]?.index !== event.index) first = i;
    return { ...event, nth: i - first };
  });
}

export function EventsPage() {
  const uiLocation = useUiLocation();
  const { about = "", before = "", offers = "" } = uiLocation.query;
  const includesOffers = offers === "all" || OFFER_ID_SUFFIX.test(about);
  const { data, error } = useHistoryQuery<EventsView>(
    "events",
    {
      about,
      to: before === "" ? uiLocation.at : before,
      limit: "200",
      offers: includesOffers ? "" : "false",
    },
    uiLocation.at === "" && before === "",
  );
  const isComplete = data === null || data.searchedFrom <= 1;
  const change = (params: Record<string, string>, replace = false): void =>
    navigateTo({ ...uiLocation, query: { ...uiLocation.query, before: "", ...params } }, { replace });
  return (
    <section>
      <ListHeader
        title="Events"
        label="Filter events by ID"
        placeholder="Filter by ID"
        search={about}
        onSearch={(id) => change({ about: id }, true)}
      >
        <Chip
          removeLabel={includesOffers ? "hide unused offers" : undefined}
          onClick={() => change({ offers: includesOffers ? "" : "all" })}
        >
          Include all offers
        </Chip>
      </ListHeader>
      <ErrorMessage error={error} />
      <ol className="plain events">
        {withKeys(data?.events ?? []).map((event) => (
          <EventRow key={`${event.index} ${event.nth}`} event={event} />
        ))}
      </ol>
      {data?.events.length === 0 && (
        <p className="empty">{isComplete ? "No events." : "No events in this part of the log."}</p>
      )}
      {!isComplete && (
        <nav className="pagination" aria-label="Pagination">
          <button type="button" onClick={() => change({ before: String(data.searchedFrom - 1) })}>
            Older events
          </button>
        </nav>
      )}
    </section>
  );
}

/** The first event of a log entry links to the overview at that point in time. */
function EventRow({ event: { index, wall, kind, text, nth } }: { readonly event: KeyedEvent }) {
  const seek = (): void => navigateTo({ page: "", query: {}, at: new Date(wall).toISOString() });
  return (
    <li>
      {nth > 0 ? (
        <span className="index" />
      ) : (
        <button
          type="button"
          className="index"
          title={`Log entry ${index}: view the cluster at this time`}
          onClick={seek}
        >
          <time>{formatTimestamp(wall)}</time>
        </button>
      )}
      <span title={text}>
        <strong>{kind}</strong> {stripClusterId(text.slice(kind.length + 1))}
      </span>
    </li>
  );
}
