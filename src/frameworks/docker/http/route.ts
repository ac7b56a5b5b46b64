// The routes of the Engine API. The server authenticates and authorizes a request before it calls the handler, and turns
// an EngineError into its response.
import type { IncomingMessage, ServerResponse } from "node:http";
import type { Duplex } from "node:stream";
import type { Engine } from "../engine.ts";
import type { Caller } from "./caller.ts";

export interface Call {
  readonly engine: Engine;
  readonly caller: Caller;
  /** The path's `:name` parts, decoded. */
  readonly params: Readonly<Record<string, string>>;
  readonly query: URLSearchParams;
  /** The minor version that the client requested: 45 for `/v1.45/` or no prefix. */
  readonly version: number;
  /** For headers and streamed bodies. */
  readonly request: IncomingMessage;
  /** For streamed responses. Its handler returns undefined. */
  readonly response: ServerResponse;
  /** Aborted when the connection closes. A hijacked connection that is only half-closed stays open. */
  readonly signal: AbortSignal;
  /** Reads the body as a JSON object, `{}` if it is empty. Rejects with a 4xx EngineError. */
  json(): Promise<Readonly<Record<string, unknown>>>;
  /** Responds with 101 or 200, as the client asked, and returns the connection for raw bytes in both directions. */
  hijack(contentType: string): Duplex;
}

export interface Reply {
  readonly status: number;
  /** Sent as JSON. */
  readonly body?: unknown;
  readonly headers?: Readonly<Record<string, string>>;
}

export interface Route {
  readonly method: "GET" | "HEAD" | "POST" | "PUT" | "DELETE";
  /** Without the version. `:name` matches one segment, and `:name+` one or more, as in `/images/:name+/json`. */
  readonly path: string;
  /** `change` also covers reading a container's files and output. */
  readonly access: "view" | "change";
  /** The route is refused while the store is full. */
  readonly addsData?: true;
  handle(call: Call): Reply | undefined | Promise<Reply | undefined>;
}
