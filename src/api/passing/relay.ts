// Sends one request upstream and streams the response back with backpressure.
import type { IncomingMessage, OutgoingHttpHeaders, ServerResponse } from "node:http";
import { pipeline } from "node:stream";
import { requestCluster, type Trust } from "../../contract/cluster-request.ts";
import { type Reply, text, writeHead } from "../http/reply.ts";
import { FAR_END_SILENT_MS_MAX } from "./limits.ts";

export interface FarEnd {
  /** The name used in error messages. */
  readonly name: string;
  /** `host:port` */
  readonly address: string;
  /** Null for plain HTTP. */
  readonly trust: Trust | null;
}

export interface Errand {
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
const SENT = ["authorization", "accept", "accept-encoding", "content-type", "range"];
/** The response headers to forward. */
const TOLD = [
  ...["content-type", "content-length", "content-encoding", "content-disposition", "content-range"],
  ...["www-authenticate", "allow"],
];
/** Content from tasks and frameworks is served from the web UI's origin here, so it must not run scripts. */
const HARMLESS = [
  ...["Content-Security-Policy", "default-src 'none'; sandbox"],
  ...["X-Content-Type-Options", "nosniff", "Cache-Control", "no-store"],
];

export function sentHeaders({ headers }: IncomingMessage): OutgoingHttpHeaders {
  return only(headers, SENT);
}

/** Resolves to the upstream's response, or to a 502 reply if there is none. */
export function send(
  { name, address, trust }: FarEnd,
  { method, path, body, headers }: Errand,
  over: AbortSignal,
): Promise<IncomingMessage | Reply> {
  return new Promise((resolve) => {
    const length = body === "" ? {} : { "content-length": Buffer.byteLength(body) };
    const options = { method, headers: { ...headers, ...length }, agent: false, signal: over } as const;
    const outgoing = requestCluster(`http://${address}${path}`, options, undefined, trust);
    const timer = setTimeout(() => outgoing.destroy(new Error("timed out")), FAR_END_SILENT_MS_MAX);
    outgoing.once("response", (answer) => {
      clearTimeout(timer);
      resolve(answer);
    });
    outgoing.on("error", (error) => {
      clearTimeout(timer);
      resolve(text(502, `This master cannot reach ${name} at ${address}: ${error.message}`));
    });
    outgoing.end(body);
  });
}

export function passBack(answer: IncomingMessage, response: ServerResponse, date: string): void {
  const headers = Object.entries(only(answer.headers, TOLD)).flat().map(String);
  writeHead(response, answer.statusCode ?? 502, [...headers, ...HARMLESS], date);
  // If either side disconnects, the other is closed.
  pipeline(answer, response, () => undefined);
}

function only(headers: IncomingMessage["headers"], names: readonly string[]): OutgoingHttpHeaders {
  return Object.fromEntries(Object.entries(headers).filter(([name]) => names.includes(name)));
}
