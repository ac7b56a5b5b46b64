// HTTP responses as values, and the function that writes them. Headers are in Mesos' order: text has Content-Type
// before Content-Length, and the JSON of legacy endpoints has the reverse.
import type { ServerResponse } from "node:http";
import { type Chunks, totalLength } from "../../contract/codec/composer.ts";
import { whenSafeToRespond } from "../../http/request-body.ts";
import { LONG_BODY_BYTES } from "../limits.ts";
import type { Backlog } from "./backlog.ts";
import { SendQueue } from "./send-queue.ts";

export interface Reply<Json = never> {
  readonly status: number;
  /** Alternating names and values, without Date. */
  readonly headers: readonly string[];
  readonly body: string | Uint8Array | LongBody;
  /** Clients repeat the request, so even a short body gets an ETag. */
  readonly isPolled?: true;
  /** Never set. It lets the compiler compare a JSON body with the route's declaration. */
  readonly json?: Json;
}

/** A body that is streamed as fast as the client reads it. */
export interface LongBody {
  readonly pieces: Chunks;
  readonly backlog: Backlog;
}

const TEXT = "text/plain; charset=utf-8";

/** A response without a body. */
export function empty(status: number): Reply {
  return { status, headers: ["Content-Length", "0"], body: "" };
}

/** @param before headers to send before the content headers, as alternating names and values */
export function text(status: number, body: string, before: readonly string[] = []): Reply {
  return {
    status,
    headers: [...before, "Content-Type", TEXT, "Content-Length", `${Buffer.byteLength(body)}`],
    body,
  };
}

export function badRequest(body: string): Reply {
  return text(400, body);
}

/** A message of the v1 API. */
export function message(contentType: string, body: Uint8Array): Reply {
  return {
    status: 200,
    headers: ["Content-Type", contentType, "Content-Length", `${body.byteLength}`],
    body,
  };
}

/** A message of the v1 API that may be long. */
export function longMessage(contentType: string, body: LongBody): Reply {
  const headers = ["Content-Type", contentType, "Content-Length", `${totalLength(body.pieces)}`];
  return { status: 200, headers, body };
}

/** JSON of a legacy endpoint that may be long. */
export function longLegacyJson({ pieces, backlog }: LongBody, jsonp: string | null): Reply {
  const wrapped = jsonp === null ? pieces : [Buffer.from(`${jsonp}(`), ...pieces, Buffer.from(");")];
  return legacyReply({ pieces: wrapped, backlog }, totalLength(wrapped), jsonp);
}

/** JSON of a legacy endpoint, wrapped in a call to `jsonp` if that is given. */
export function legacyJson(json: string, jsonp: string | null): Reply {
  const body = Buffer.from(jsonp === null ? json : `${jsonp}(${json});`);
  return legacyReply(body, body.byteLength, jsonp);
}

function legacyReply(body: Reply["body"], length: number, jsonp: string | null): Reply {
  const type = jsonp === null ? "application/json" : "text/javascript";
  return { status: 200, headers: ["Content-Length", `${length}`, "Content-Type", type], body };
}

/** @param location protocol-relative, such as `//host:5050/path` */
export function redirect(location: string): Reply {
  return { status: 307, headers: ["Location", location, "Content-Length", "0"], body: "" };
}

/** @param allowed one method, or several separated by `, ` */
export function methodNotAllowed(allowed: string, received: string): Reply {
  const quoted = allowed.replaceAll(", ", "', '");
  const body = `405 Method Not Allowed. Expecting one of { '${quoted}' }, but received '${received}'.`;
  return text(405, body, ["Allow", allowed]);
}

/** @param limit the name of the exceeded limit */
export function tooLarge(bytesMax: number, limit = "REQUEST_BODY_BYTES_MAX"): Reply {
  return text(413, `The body exceeds ${bytesMax} bytes (${limit})`);
}

export function notAcceptable(): Reply {
  return text(406, "Expecting 'Accept' to allow 'application/x-protobuf' or 'application/json'");
}

export function forbidden(body: string): Reply {
  return text(403, body);
}

export function notFound(): Reply {
  return text(404, "404 Not Found.");
}

/** Writes the reply, unless the client has disconnected or already has a response. */
export function send(response: ServerResponse, reply: Reply, date: string): void {
  whenSafeToRespond(response.req, () => write(response, reply, date));
}

function write(response: ServerResponse, reply: Reply, date: string): void {
  if (response.headersSent || response.destroyed) return;
  writeHead(response, reply.status, reply.headers, date);
  const { body } = reply;
  if (typeof body === "string" || body instanceof Uint8Array) response.end(body);
  else if (totalLength(body.pieces) < LONG_BODY_BYTES) response.end(Buffer.concat(body.pieces));
  else streamBody(response, body);
}

function streamBody(response: ServerResponse, { pieces, backlog }: LongBody): void {
  const queue = new SendQueue({
    backlog,
    description: "response",
    write: (bytes, done) => void response.write(bytes, done),
    onEmpty: () => response.end(),
    onDisconnect: () => response.destroy(),
  });
  queue.responseBytes = totalLength(pieces);
  response.on("close", () => queue.close());
  for (const piece of pieces) queue.push(piece);
  queue.start();
}

/** Writes Date followed by the given headers, and suppresses the headers that Node would add. */
export function writeHead(
  response: ServerResponse,
  status: number,
  headers: readonly string[],
  date: string,
): void {
  response.sendDate = false;
  response.removeHeader("connection");
  response.writeHead(status, ["Date", date, ...headers]);
}

/** The body is a string, which Node writes in one piece with the headers. */
export function jsonReply(value: object): Reply {
  const body = JSON.stringify(value);
  return legacyReply(body, Buffer.byteLength(body), null);
}

/** Takes the body's type from the route of the calling handler. */
export function typedJson<Json>(value: NoInfer<Json> & object): Reply<Json> {
  return jsonReply(value);
}
