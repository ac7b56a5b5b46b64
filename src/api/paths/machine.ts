// Endpoints about a master's own process and host: its log file, log level and system load.
import { filesRoute } from "../../contract/file-answers.ts";
import { systemStats as statsOfMachine } from "../../contract/system-stats.ts";
import { toggled } from "../../contract/verbosity.ts";
import type { ApiContext } from "../context.ts";
import { empty, legacyJson, type Reply, text } from "../http/reply.ts";
import type { PathRequest, ReadHandler } from "./request.ts";

export function systemStats(_context: ApiContext, { jsonp }: PathRequest): Reply {
  return legacyJson(JSON.stringify(statsOfMachine()), jsonp);
}

export function toggleLogging({ verbosity }: ApiContext, { query }: PathRequest): Reply {
  const { status, text: said } = toggled(verbosity, query);
  return said === "" ? empty(status) : text(status, said);
}

/** Streams the response as the file is read. */
export function files(path: "/files/browse" | "/files/read" | "/files/download"): ReadHandler {
  return async (context, _request, { request, response }) => {
    await filesRoute(context.files, path, request, response);
    return null;
  };
}

/** Maps the name of each served file to its path on disk. */
export function shownFiles({ logFile }: ApiContext, { jsonp }: PathRequest): Reply {
  return legacyJson(JSON.stringify(logFile === null ? {} : { [OWN_LOG]: logFile }), jsonp);
}

/** The name of the master's log in the files API. */
export const OWN_LOG = "/master/log";
