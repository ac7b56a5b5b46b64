// Who waits for room, what for, and the reason in one sentence.
import { amounts } from "../format.ts";
import { Link } from "../link.tsx";
import { type Room, roomText } from "../parts.tsx";

export interface Waiting {
  readonly total: number;
  readonly rows: readonly WaitingRow[];
}

interface WaitingRow {
  readonly kind: "framework" | "service" | "job";
  readonly id: string;
  readonly name: string;
  readonly frameworkId: string;
  readonly needs: Readonly<Record<string, number>>;
  readonly room: Room;
  /** The diagnosis of a service or a job. */
  readonly causes: readonly string[];
}

export function WaitingRows({ rows }: { readonly rows: readonly WaitingRow[] }) {
  return (
    <ul className="plain waiting">
      {rows.map((row) => {
        const { kind, id, name, frameworkId, needs, room } = row;
        const isOwn = kind === "framework";
        const words = Object.entries(needs).map(([each, value]) => `${each}:${value}`);
        const page = isOwn ? `why/${encodeURIComponent(frameworkId)}` : `${kind}s/${encodeURIComponent(id)}`;
        return (
          <li key={`${kind} ${id}`}>
            <div>
              <strong>{name.replace(/^\//, "")}</strong>{" "}
              <span className="aside">{amounts(needs) || kind}</span>
              <p>{isOwn ? roomText(room, words.length > 0) : row.causes.join("; ")}</p>
            </div>
            <Link page={page} className="button">
              Why?<span className="unseen"> About {name}</span>
            </Link>
          </li>
        );
      })}
    </ul>
  );
}
