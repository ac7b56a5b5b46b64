// GET /tepui/v1/history/…: the cluster at any log position. Every master serves it from a separate thread.
import { readerOf } from "../../../state/read-filter.ts";
import { toWallTime } from "../../../state/wall-time.ts";
import type { ApiContext } from "../../context.ts";
import { text } from "../../http/reply.ts";
import type { EndpointHandler } from "../request.ts";
import { AS_OF_HEADER } from "../ui/response-cache.ts";

export const historyReply: EndpointHandler = async (
  context,
  { rest, query, principal },
  { request, response },
) => {
  const { history } = context;
  if (history === null) return text(501, "This master does not serve history");
  if (rest === "/live") return history.liveUpdates.add(response);
  const reader = readerOf(context.gate.acls(), principal);
  const path = rest.replace(/^\/+|\/+$/g, "");
  const historyQuery = {
    path,
    query: {
      ...Object.fromEntries(query),
      ...(path === "queue" && !query.get("at") && { now: nowOf(context) }),
    },
    ...(reader === undefined ? {} : { reader }),
  };
  const disconnected = new AbortController();
  response.once("close", () => response.writableEnded || disconnected.abort());
  return await history.cache.get(
    historyQuery,
    request.headers[AS_OF_HEADER]?.toString(),
    disconnected.signal,
  );
};

/** The replica's time stands still while the cluster is idle. In whole seconds, so that clients can share a response. */
function nowOf({ master }: ApiContext): string {
  return String(Math.floor(toWallTime(master.state(), master.now()) / 1_000) * 1_000);
}
