// Shows where a drain would move an agent's services, and what cannot move.

import { useHistoryQuery } from "../api/history.ts";

/** A drain affects all namespaces, whichever the page shows. */
export function DrainedServices({ id }: { readonly id: string }) {
  const { data, error } = useHistoryQuery(`drain/${encodeURIComponent(id)}`, { namespace: "" }, true);
  if (error !== null) return <p className="error">Cannot check where the services would go: {error}</p>;
  if (data === null) return <p className="muted">Looking for room on the other agents…</p>;
  if (data.workloads.length === 0) return null;
  return (
    <>
      <ul>
        {[...new Set(data.workloads.map(({ text }) => text))].map((text) => (
          <li key={text}>{text}</li>
        ))}
      </ul>
      {data.waits && data.workloads.some(({ outcome }) => outcome === "blocked") && (
        <p className="notice">
          The drain waits rather than take a service below its minimum. Reactivate the agent to cancel it, or
          run tepui agents drain --force.
        </p>
      )}
    </>
  );
}
