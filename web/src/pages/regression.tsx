// What differs between the last instance of a failing workload that worked and the first that failed.
import { useState } from "react";
import { formatFieldChange } from "../../../src/frameworks/shared/definitions/diff-fields.ts";
import { useHistoryQuery } from "../api/history.ts";
import { formatTimestamp } from "../format.ts";
import { useUiLocation } from "../navigation.ts";
import { LineText, SeekButton } from "../timeline/line.tsx";
import { type Line, lineKey } from "../timeline/types.ts";

/** The comparison reads past states and rarely changes, so it is fetched when the card appears and not at each crash. */
export function RegressionCard({ subject }: { readonly subject: string }) {
  const [now] = useState(() => String(Date.now()));
  const { at } = useUiLocation();
  const { data } = useHistoryQuery("regression", { subject, at, now }, false);
  if (!data?.regression) return null;
  const { firstFailure, launchedAt, isSameInstance, differences, candidates, notes } = data.regression;
  return (
    <article className="regression" aria-label="What changed">
      <h2>What changed</h2>
      <p>
        First failure: <Event line={firstFailure} />
      </p>
      <h3>
        {isSameInstance
          ? "That instance had worked. Changes since its launch"
          : "Differences from the last instance that worked, launched"}{" "}
        at {formatTimestamp(launchedAt)}
      </h3>
      <ul>
        {differences.length === 0 && <li>None found.</li>}
        {differences.map((each) => (
          <li key={each.field}>
            <code>{formatFieldChange(each)}</code>
            {each.change !== null && <Event line={each.change} />}
          </li>
        ))}
      </ul>
      {candidates.length > 0 && <h3>Other changes shortly before, which may be unrelated</h3>}
      <ul>
        {candidates.map((line) => (
          <li key={lineKey(line)}>
            <Event line={line} />
            {line.change?.fields?.map((each) => (
              <code key={each.field}>{formatFieldChange(each)}</code>
            ))}
          </li>
        ))}
      </ul>
      {notes.length > 0 && <p className="muted">{notes.join(" ")}</p>}
    </article>
  );
}

function Event({ line }: { readonly line: Line }) {
  return (
    <span>
      <SeekButton wall={line.wall} /> <LineText line={line} />
    </span>
  );
}
