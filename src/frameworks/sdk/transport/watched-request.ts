// Sends one request to a master, and abandons it or its response when another leader has been elected.
import { type GroupTerm, parseTerm, TERM_HEADER } from "../../../contract/election/protocol.ts";
import type { AskLeader, LeaderTracker } from "../../../contract/election/tracker.ts";
import { FrameworkError } from "../errors.ts";
import type { Transport, TransportRequest, TransportResponse } from "../platform.ts";

export interface Watcher {
  readonly tracker: LeaderTracker;
  readonly ask: AskLeader;
  /** As reported by the master that has redirected to this one. */
  readonly term: GroupTerm | undefined;
}

/** The caller must read or close the response. @throws as `Transport.request` */
export async function sendWatched(
  transport: Transport,
  request: TransportRequest,
  watcher: Watcher,
): Promise<TransportResponse> {
  const { master, signal } = request;
  const abort = new AbortController();
  let response: TransportResponse | undefined;
  let deposed: FrameworkError | undefined;
  const onAbort = (): void => abort.abort();
  const watch = watcher.tracker.watch({
    master,
    term: watcher.term,
    ask: watcher.ask,
    onNewLeader(leader) {
      deposed = new FrameworkError("connection-lost", `${master} does not respond, and ${leader} now leads`);
      if (response === undefined) abort.abort();
      else response.close();
    },
  });
  const end = (): void => {
    watch.end();
    signal?.removeEventListener("abort", onAbort);
  };
  if (signal?.aborted === true) onAbort();
  signal?.addEventListener("abort", onAbort);
  try {
    response = await transport.request({ ...request, signal: abort.signal });
  } catch (error) {
    end();
    throw deposed ?? error;
  }
  const term = parseTerm(response.header(TERM_HEADER));
  if (term === undefined) watch.end();
  else watch.respondedIn(term);
  const open = response;
  return {
    status: open.status,
    header: (name) => open.header(name),
    read: (reader) =>
      open.read({
        onBytes: (bytes) => reader.onBytes(bytes),
        onEnd(error) {
          end();
          reader.onEnd(error && (deposed ?? error));
        },
      }),
    close() {
      end();
      open.close();
    },
  };
}
