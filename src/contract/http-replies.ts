// Response helpers for the agent's HTTP endpoints: media types, and responses with Mesos' texts and header order.
import type { ServerResponse } from "node:http";
import { encodeJson, encodeProtobuf } from "./codec.ts";
import { gzipped, isWorthGzip } from "./gzip.ts";
import { whenHeard } from "./request-body.ts";
import type { MessageType } from "./schema.ts";

export type Encoding = "json" | "protobuf";

export const mediaTypes: Readonly<Record<Encoding, string>> = {
  json: "application/json",
  protobuf: "application/x-protobuf",
};

/** A status code with a plain-text body. Also used for success. */
export interface Refusal {
  readonly status: number;
  readonly text: string;
  readonly allow?: string;
  /** The WWW-Authenticate header of a 401. */
  readonly challenge?: string;
}

/** A 200 without a body. */
export const DONE: Refusal = { status: 200, text: "" };
/** During recovery the agent's tasks would appear to be missing. */
export const RECOVERING: Refusal = { status: 503, text: "Agent has not finished recovery" };
/** The 404 responses for a missing file and for an unknown endpoint. */
export const NO_FILE: Refusal = { status: 404, text: "" };
export const NO_PATH: Refusal = { status: 404, text: "404 Not Found." };

export function refuse(response: ServerResponse, refusal: Refusal): void {
  whenHeard(response.req, () => refuseAtOnce(response, refusal));
}

/** Responds without waiting for the end of the request body, which may be unbounded. */
export function refuseAtOnce(response: ServerResponse, refusal: Refusal): void {
  const body = Buffer.from(refusal.text);
  beginAnswer(response, refusal.status, {
    ...(refusal.allow === undefined ? {} : { Allow: refusal.allow }),
    ...(refusal.challenge === undefined ? {} : { "WWW-Authenticate": refusal.challenge }),
    ...(body.length === 0 && refusal.status < 400 ? {} : { "Content-Type": "text/plain; charset=utf-8" }),
    "Content-Length": body.length,
  });
  response.end(body);
}

/** For the legacy endpoints. */
export function answerJson(response: ServerResponse, value: unknown): void {
  answerWhole(response, Buffer.from(JSON.stringify(value)), (length) => ({
    "Content-Length": length,
    "Content-Type": mediaTypes.json,
  }));
}

export function answerMessage<Message>(
  response: ServerResponse,
  type: MessageType<Message>,
  message: Message,
  encoding: Encoding,
): void {
  answerWhole(response, encodeMessage(type, message, encoding), (length) => ({
    "Content-Type": mediaTypes[encoding],
    "Content-Length": length,
  }));
}

/** Compresses the body if the client accepts gzip and the body is large enough. */
function answerWhole(
  response: ServerResponse,
  body: Uint8Array,
  headers: (length: number) => Readonly<Record<string, string | number>>,
): void {
  const { req: request } = response;
  if (request.method === "HEAD" || !isWorthGzip(body.length, request.headers["accept-encoding"])) {
    beginAnswer(response, 200, headers(body.length));
    response.end(body);
    return;
  }
  gzipped([body])
    .then((pieces) => {
      const compressed = Buffer.concat(pieces);
      beginAnswer(response, 200, { "Content-Encoding": "gzip", ...headers(compressed.length) });
      response.end(compressed);
    })
    .catch(() => response.destroy());
}

export function encodeMessage<Message>(
  type: MessageType<Message>,
  message: Message,
  encoding: Encoding,
): Uint8Array {
  return encoding === "json" ? Buffer.from(encodeJson(type, message)) : encodeProtobuf(type, message);
}

export function wrongMethod(expected: string, received: string): Refusal {
  const text = `405 Method Not Allowed. Expecting one of { '${expected}' }, but received '${received}'.`;
  return { status: 405, text, allow: expected };
}

/** Writes the status line and headers, with Date first. */
export function beginAnswer(
  response: ServerResponse,
  status: number,
  headers: Readonly<Record<string, string | number>>,
): void {
  response.setHeader("Date", new Date().toUTCString());
  response.writeHead(status, { ...headers });
}
