// Node's http, for whoever needs more of it than its types. An `import` of the module itself looks at all that it exports, and so
// loads a browser's whole networking, which costs each process 80 ms of CPU at its start.
import type * as Http from "node:http";
import { createRequire } from "node:module";

const http = createRequire(import.meta.url)("node:http") as typeof Http;

export const { Agent, get, IncomingMessage, request, Server, ServerResponse, STATUS_CODES } = http;
export type Agent = Http.Agent;
export type IncomingMessage = Http.IncomingMessage;
export type Server = Http.Server;
export type ServerResponse = Http.ServerResponse;
