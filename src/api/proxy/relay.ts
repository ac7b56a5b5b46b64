// Sends one request upstream and streams the response back with backpressure.
import type { IncomingMessage, OutgoingHttpHeaders, ServerResponse } from "node:http";
import { pipeline } from "node:stream";
import { ERROR_CODE_HEADER } from "../../contract/calls/election-errors.ts";
import { requestCluster, type Trust } from "../../http/client.ts";
import { type Reply, text, writeHead } from "../http/reply.ts";
import { UPSTREAM_TIMEOUT_MS } from "./limits.ts";

export interface Upstream {
  /** The name used in error messages. */
  readonly name: string;
  /** `host:port` */
  readonly address: string;
  /** Null for plain HTTP. */
  readonly trust: Trust | null;
}

export interface UpstreamRequest {
  readonly method: string;
  /** Includes the query string. */
  readonly path: string;
  readonly body: string;
  readonly headers: OutgoingHttpHeaders;
}

/**
 * The request headers to forward. Browser headers such as Origin are dropped, because this master has already checked
 * them.
 */
const REQUEST_HEADERS = ["authorization", "accept", "accept-encoding", "content-type", "range"];
/** The response headers to forward. */
const RESPONSE_HEADERS = [
  ...["content-type", "content-length", "content-encoding", "content-disposition", "content-range"],
  ...["www-authenticate", "allow", ERROR_CODE_HEADER],
];
/** Content from tasks and frameworks is served from the web UI's origin here, so it must not run scripts. */
const SANDBOX_HEADERS = [
  ...["Content-Security-Policy", "default-src 'none'; sandbox"],
  ...["X-Content-Type-Options", "nosniff", "Cache-Control", "no-store"],
];

export function forwardedHeaders({ headers }: IncomingMessage): OutgoingHttpHeaders {
  return pickHeaders(headers, REQUEST_HEADERS);
}

/** Resolves to the upstream's response, or to a 502 reply if there is none. */
export function sendUpstream(
  { name, address, trust }: Upstream,
  { method, path, body, headers }: UpstreamRequest,
  signal: AbortSignal,
): Promise<IncomingMessage | (Reply & { readonly wasSent: boolean })> {
  return new Promise((resolve) => {
    const length = body === "" ? {} : { "content-length": Buffer.byteLength(body) };
    const options = { method, headers: { ...headers, ...length }, agent: false, signal } as const;
    const outgoing = requestCluster(`http://${address}${path}`, options, undefined, trust);
    const timer = setTimeout(() => outgoing.destroy(new Error("timed out")), UPSTREAM_TIMEOUT_MS);
    let wasSent = false;
    outgoing.once("socket", (socket) =>
      socket.once(trust === null ? "connect" : "secureConnect", () => {
        wasSent = true;
      }),
    );
    outgoing.once("response", (upstreamResponse) => {
      clearTimeout(timer);
      resolve(upstreamResponse);
    });
    outgoing.on("error", (error) => {
      clearTimeout(timer);
      const reason = signal.aborted ? "no response" : error.message;
      resolve({ ...text(502, `This master cannot reach ${name} at ${address}: ${reason}`), wasSent });
    });
    outgoing.end(body);
  });
}

export function relayResponse(
  upstreamResponse: IncomingMessage,
  response: ServerResponse,
  date: string,
): void {
  const headers = Object.entries(pickHeaders(upstreamResponse.headers, RESPONSE_HEADERS)).flat().map(String);
  writeHead(response, upstreamResponse.statusCode ?? 502, [...headers, ...SANDBOX_HEADERS], date);
  // If either side disconnects, the other is closed.
  pipeline(upstreamResponse, response, () => undefined);
}

function pickHeaders(headers: IncomingMessage["headers"], names: readonly string[]): OutgoingHttpHeaders {
  return Object.fromEntries(Object.entries(headers).filter(([name]) => names.includes(name)));
}
