// GET /tepui/v1/history/…: the cluster at any log position. Every master serves it from a separate thread.
import { readerOf } from "../../../state/read-filter.ts";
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
  const historyQuery = {
    path: rest.replace(/^\/+|\/+$/g, ""),
    query: Object.fromEntries(query),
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
