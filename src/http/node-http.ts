// Loads node:http with `require`. An `import` evaluates all its lazy exports and so loads undici, which costs every
// process 80 ms of CPU at startup.
import type * as Http from "node:http";
import { createRequire } from "node:module";

const http = createRequire(import.meta.url)("node:http") as typeof Http;

export const { Agent, get, IncomingMessage, request, Server, ServerResponse, STATUS_CODES } = http;
export type Agent = Http.Agent;
export type IncomingMessage = Http.IncomingMessage;
export type Server = Http.Server;
export type ServerResponse = Http.ServerResponse;
