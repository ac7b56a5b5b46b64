// The overview's card with the newest lines of the timeline.
import { useView } from "../api/history.ts";
import { Link } from "../components/link.tsx";
import { LineText, SeekButton } from "./line.tsx";
import { lineKey, listedTime } from "./types.ts";

const LINES_MAX = 8;

export function RecentEvents() {
  const { data } = useView("timeline", { limit: String(LINES_MAX) });
  return (
    <article>
      <h2>Recent events</h2>
      {data?.lines.length === 0 && <p className="muted">No recent events.</p>}
      <ol className="plain recent-events">
        {data?.lines.slice(0, LINES_MAX).map((line) => (
          <li key={lineKey(line)}>
            <SeekButton wall={listedTime(line)} />
            <LineText line={line} />
          </li>
        ))}
      </ol>
      <p className="muted">
        <Link page="timeline">View the timeline</Link>
      </p>
    </article>
  );
}
