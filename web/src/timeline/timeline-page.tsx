// The Timeline page: what happened, newest first, around the selected point in time.

import { Fragment, useState } from "react";
import { useHistoryQuery, useView } from "../api/history.ts";
import type { View } from "../api/views.ts";
import { Link } from "../components/link.tsx";
import { Chip, ListHeader } from "../components/list-header.tsx";
import { ErrorMessage, Loading } from "../components/status.tsx";
import { formatDateTime, formatDay, formatTime } from "../format.ts";
import { navigateTo, useUiLocation } from "../navigation.ts";
import { LineText, SeekButton } from "./line.tsx";
import { RawEvents } from "./raw-events.tsx";
import { TimeField } from "./time-field.tsx";
import { type Line, lineKey, listedTime } from "./types.ts";

const LINES_PER_PAGE = 50;
/** What followed the selected time is often the rest of the story. */
const LATER_LINES = 4;

export function TimelinePage() {
  const uiLocation = useUiLocation();
  const { search = "", problems = "", before = "" } = uiLocation.query;
  const { data, error } = useView("timeline", {
    search,
    problems,
    before,
    limit: String(LINES_PER_PAGE),
    later: before === "" ? String(LATER_LINES) : "",
  });
  const change = (params: Record<string, string>, at = uiLocation.at): void =>
    navigateTo(
      { ...uiLocation, at, query: { ...uiLocation.query, before: "", ...params } },
      { replace: "search" in params },
    );
  return (
    <section>
      <ListHeader
        title="Timeline"
        label="Filter the timeline by name"
        placeholder="Service, host, user, task…"
        search={search}
        onSearch={(text) => change({ search: text })}
      >
        <Chip
          removeLabel={problems === "" ? undefined : "show everything"}
          onClick={() => change({ problems: problems === "" ? "true" : "" })}
        >
          Problems only
        </Chip>
        <TimeField label="Go to time" selects="end" onTime={(at) => change({}, at)} />
      </ListHeader>
      {data === null ? <Loading error={error} /> : <ErrorMessage error={error} />}
      {data?.missing?.map(({ first, last }) => (
        <p key={first} className="notice">
          This master lacks log entries {first} to {last}, so their events are not listed.
        </p>
      ))}
      {data !== null && <Lines view={data} selected={before === "" ? Date.parse(uiLocation.at) : NaN} />}
      {data?.lines.length === 0 && (
        <p className="empty">
          {search === "" && problems === "" ? "No earlier events." : "No events match."}
        </p>
      )}
      <nav className="pagination" aria-label="Pagination">
        {before !== "" && (
          <button type="button" onClick={() => change({})}>
            Newest events
          </button>
        )}
        {data !== null && data.older !== null && (
          <button type="button" onClick={() => change({ before: String(data.older) })}>
            Older events
          </button>
        )}
      </nav>
    </section>
  );
}

/** One list, so that a line keeps the focus when the slider moves to it. @param selected NaN when live */
function Lines({
  view: { later, lines },
  selected,
}: {
  readonly view: View<"timeline">;
  readonly selected: number;
}) {
  const all = [...later, ...lines];
  if (all.length === 0) return null;
  const marker = !Number.isNaN(selected) && (
    <li className="selected-time">Selected time: {formatDateTime(selected)}</li>
  );
  return (
    <ol className="timeline-lines">
      {all.map((line, position) => {
        const day = formatDay(listedTime(line));
        return (
          <Fragment key={lineKey(line)}>
            {position === later.length && position > 0 && marker}
            {day !== formatDay(listedTime(all[position - 1])) && <li className="day">{day}</li>}
            {later.length === 0 && position === 0 && marker}
            <LineRow line={line} isLater={position < later.length} />
          </Fragment>
        );
      })}
      {lines.length === 0 && marker}
    </ol>
  );
}

function LineRow({ line, isLater }: { readonly line: Line; readonly isLater: boolean }) {
  const [isExpanded, setExpanded] = useState(false);
  return (
    <li className={isLater ? "line later" : "line"}>
      <SeekButton wall={listedTime(line)} format={formatTime} />
      <span className={`dot ${line.severity}`} />
      <div className="line-body">
        <LineText line={line} linksToPast />{" "}
        {line.detail !== null && <span className="line-detail">{line.detail}</span>}
      </div>
      <button
        type="button"
        className="expand"
        aria-expanded={isExpanded}
        aria-label={`Events of ${line.text}`}
        onClick={() => setExpanded(!isExpanded)}
      >
        Events
      </button>
      {isExpanded && <LineEvents line={line} />}
    </li>
  );
}

/** A scheduler records a change shortly before or after the master's events about it. */
const MARGIN_MS = 2_000;
const EVENTS_MAX = 30;

function LineEvents({ line: { subject, first, wall } }: { readonly line: Line }) {
  // The events of a project's containers do not name the project.
  const search = subject.type === "project" ? "docker" : subject.id;
  const [from, to] = [
    new Date(first.wall - MARGIN_MS).toISOString(),
    new Date(wall + MARGIN_MS).toISOString(),
  ];
  const params = { search, from, to, offers: "false", limit: String(EVENTS_MAX) };
  const { data, error } = useHistoryQuery("events", params, false);
  return (
    <div className="line-events">
      {data === null ? <Loading error={error} /> : <RawEvents events={data.events} />}
      {data?.events.length === 0 && <p className="muted">You may not view the events behind this line.</p>}
      <p>
        <Link page="events" query={{ about: search, before: to }}>
          Open in the event log
        </Link>
        <Link page="compare" query={{ from }}>
          What changed since then
        </Link>
      </p>
    </div>
  );
}
