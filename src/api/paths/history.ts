// GET /tepui/v1/history/…: the cluster at any log position. Every master serves it from a separate thread.
import { readerOf } from "../../state/read-filter.ts";
import { text } from "../http/reply.ts";
import { AS_OF_HEADER } from "../ui/shared-answers.ts";
import type { ReadHandler } from "./request.ts";

export const historyReply: ReadHandler = async (context, { rest, query, caller }, { request, response }) => {
  const { history } = context;
  if (history === null) return text(501, "This master does not serve history");
  if (rest === "/live") return history.pages.add(response);
  const reader = readerOf(context.gate.acls(), caller);
  const question = {
    path: rest.replace(/^\/+|\/+$/g, ""),
    query: Object.fromEntries(query),
    ...(reader === undefined ? {} : { reader }),
  };
  const gone = new AbortController();
  response.once("close", () => response.writableEnded || gone.abort());
  return await history.answers.to(question, request.headers[AS_OF_HEADER]?.toString(), gone.signal);
};
