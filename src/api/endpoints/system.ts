// Endpoints about a master's own process and host: its log file, log level and system load.

import { systemStats as machineStats } from "../../contract/metrics/system-stats.ts";
import { handleFilesRequest } from "../../http/files.ts";
import { handleLoggingToggle } from "../../http/verbosity.ts";
import type { ApiContext } from "../context.ts";
import { empty, legacyJson, type Reply, text } from "../http/reply.ts";
import type { EndpointHandler, PathRequest } from "./request.ts";

export function systemStats(_context: ApiContext, { jsonp }: PathRequest): Reply {
  return legacyJson(JSON.stringify(machineStats()), jsonp);
}

export function toggleLogging({ verbosity }: ApiContext, { query }: PathRequest): Reply {
  const { status, text: message } = handleLoggingToggle(verbosity, query);
  return message === "" ? empty(status) : text(status, message);
}

/** Streams the response as the file is read. */
export function filesHandler(path: "/files/browse" | "/files/read" | "/files/download"): EndpointHandler {
  return async (context, _request, { request, response }) => {
    await handleFilesRequest(context.files, path, request, response);
    return null;
  };
}

/** Maps the name of each served file to its path on disk. */
export function listServedFiles({ logFile }: ApiContext, { jsonp }: PathRequest): Reply {
  return legacyJson(JSON.stringify(logFile === null ? {} : { [MASTER_LOG_PATH]: logFile }), jsonp);
}

/** The name of the master's log in the files API. */
export const MASTER_LOG_PATH = "/master/log";
