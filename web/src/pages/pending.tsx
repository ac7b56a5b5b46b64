// The list of workloads that are waiting for resources, each with its request and the reason.

import type { RowOf } from "../api/views.ts";
import { Link } from "../components/link.tsx";
import { formatCause, formatResources } from "../format.ts";

type PendingRow = RowOf<"waiting">;

export function PendingList({ rows }: { readonly rows: readonly PendingRow[] }) {
  return (
    <ul className="plain pending">
      {rows.map((row) => {
        const { kind, id, name, frameworkId, needs } = row;
        const isFramework = kind === "framework";
        const hasRequest = Object.keys(needs).length > 0;
        const page = isFramework
          ? `why/${encodeURIComponent(frameworkId)}`
          : `${kind}s/${encodeURIComponent(id)}`;
        return (
          <li key={`${kind} ${id}`}>
            <div>
              <strong>{name.replace(/^\//, "")}</strong>{" "}
              <span className="muted">{hasRequest ? `needs ${formatResources(needs)}` : kind}</span>
              <p className="sentence">{formatCause(row.reason ?? "it waits for offers")}</p>
            </div>
            <Link page={page} className="button">
              Explain<span className="visually-hidden"> {name}</span>
            </Link>
          </li>
        );
      })}
    </ul>
  );
}
