// State labels, and the messages for loading and failed requests.
import { formatState, stateSeverity } from "../format.ts";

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

/** The placeholder until the first response has arrived. */
export function Loading({ error }: { readonly error: string | null }) {
  return (
    <p className="empty" role="status">
      {error ?? "Loading…"}
    </p>
  );
}
