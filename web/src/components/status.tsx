// State labels, and the messages for loading and failed requests.

import { NOT_RECORDED } from "../../../src/contract/auth/web-ui.ts";
import { formatState, stateSeverity } from "../format.ts";
import { Link } from "./link.tsx";

export function StateLabel({ name }: { readonly name: string }) {
  return <span className={`state ${stateSeverity(name)}`}>{formatState(name)}</span>;
}

export function ErrorMessage({ error }: { readonly error: string | null }) {
  return error === null ? null : (
    <p className="error" role="status">
      {error}
    </p>
  );
}

export function NotFound() {
  return (
    <div className="empty">
      <h1>Page not found</h1>
      <Link page="">Go to the overview</Link>
    </div>
  );
}

export function NotRecorded() {
  return (
    <div className="empty">
      <h1>Page not available</h1>
      <p>{NOT_RECORDED}</p>
    </div>
  );
}

/** The placeholder until the first response has arrived. */
export function Loading({ error }: { readonly error: string | null }) {
  return (
    <p className="empty" role="status">
      {error ?? "Loading…"}
    </p>
  );
}
