// The list of workloads that are waiting for resources, each with its request and the reason.

import { Link } from "../components/link.tsx";
import { formatCause, formatResources } from "../format.ts";
import { describeFit, type ResourceFit } from "./resource-fit.ts";

export interface PendingView {
  readonly total: number;
  readonly rows: readonly PendingRow[];
}

interface PendingRow {
  readonly kind: "framework" | "service" | "job";
  readonly id: string;
  readonly name: string;
  readonly frameworkId: string;
  readonly needs: Readonly<Record<string, number>>;
  readonly room: ResourceFit;
  /** The diagnosis of a service or a job, or what preemption does for a framework. */
  readonly causes: readonly string[];
}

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
              {isFramework && <p>{describeFit(row.room, hasRequest)}</p>}
              {row.causes.length > 0 && <p className="sentence">{formatCause(row.causes.join("; "))}</p>}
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
