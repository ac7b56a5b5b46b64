// The event log page, newest first.

import { useHistoryQuery } from "../api/history.ts";
import { Chip, ListHeader } from "../components/list-header.tsx";
import { ErrorMessage } from "../components/status.tsx";
import { navigateTo, useUiLocation } from "../navigation.ts";
import { RawEvents } from "./raw-events.tsx";

/** Matches the end of an offer ID. A search for an offer includes offer events. */
const OFFER_ID_SUFFIX = /\bO\d+\s*$/;

export function EventsPage() {
  const uiLocation = useUiLocation();
  const { about = "", before = "", offers = "" } = uiLocation.query;
  const includesOffers = offers === "all" || OFFER_ID_SUFFIX.test(about);
  const { data, error } = useHistoryQuery(
    "events",
    {
      search: about,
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
        label="Filter events by name or ID"
        placeholder="Filter by name or ID"
        search={about}
        onSearch={(text) => change({ about: text }, true)}
      >
        <Chip
          removeLabel={includesOffers ? "hide unused offers" : undefined}
          onClick={() => change({ offers: includesOffers ? "" : "all" })}
        >
          Include all offers
        </Chip>
      </ListHeader>
      <ErrorMessage error={error} />
      {data !== null && data.events.length > 0 && (
        <article>
          <RawEvents events={data.events} />
        </article>
      )}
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
