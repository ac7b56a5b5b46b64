// A service's last task failure.
import { StateLabel } from "../components/status.tsx";
import { formatDateTime } from "../format.ts";
import type { Service } from "./types.ts";

export function LastFailure({ service: { lastFailure } }: { readonly service: Service }) {
  return (
    <article>
      <h2>Last task failure</h2>
      {lastFailure === null ? (
        <p className="muted">No task has exited or been killed.</p>
      ) : (
        <>
          <p>
            <StateLabel name={lastFailure.state} /> on {lastFailure.host} at{" "}
            <time>{formatDateTime(lastFailure.at)}</time>
          </p>
          <p className="message">{lastFailure.message}</p>
        </>
      )}
    </article>
  );
}
