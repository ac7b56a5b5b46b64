// Response helpers for the agent's HTTP endpoints: media types, and responses with Mesos' texts and header order.
import type { ServerResponse } from "node:http";
import { encodeJson, encodeProtobuf } from "../contract/codec/codec.ts";
import type { MessageType } from "../contract/codec/schema.ts";
import { gzipChunks, shouldGzip } from "./gzip.ts";
import { whenSafeToRespond } from "./request-body.ts";

export type Encoding = "json" | "protobuf";

export const mediaTypes: Readonly<Record<Encoding, string>> = {
  json: "application/json",
  protobuf: "application/x-protobuf",
};

/** A status code with a plain-text body. */
export interface TextResponse {
  readonly status: number;
  readonly text: string;
  readonly allow?: string;
  /** The WWW-Authenticate header of a 401. */
  readonly challenge?: string;
  /** Sent in a header, because the body of an error in Mesos' APIs is plain text. */
  readonly errorCode?: string;
}

/** A 200 without a body. */
export const EMPTY_OK: TextResponse = { status: 200, text: "" };
/** During recovery the agent's tasks would appear to be missing. */
export const RECOVERING: TextResponse = { status: 503, text: "Agent has not finished recovery" };
/** The 404 responses for a missing file and for an unknown endpoint. */
export const FILE_NOT_FOUND: TextResponse = { status: 404, text: "" };
export const PATH_NOT_FOUND: TextResponse = { status: 404, text: "404 Not Found." };

export function sendText(response: ServerResponse, rejection: TextResponse): void {
  whenSafeToRespond(response.req, () => sendTextNow(response, rejection));
}

/** Responds without waiting for the end of the request body, which may be unbounded. */
export function sendTextNow(response: ServerResponse, rejection: TextResponse): void {
  const body = Buffer.from(rejection.text);
  writeResponseHead(response, rejection.status, {
    ...(rejection.allow === undefined ? {} : { Allow: rejection.allow }),
    ...(rejection.challenge === undefined ? {} : { "WWW-Authenticate": rejection.challenge }),
    ...(rejection.errorCode === undefined ? {} : { "Tepui-Error-Code": rejection.errorCode }),
    ...(body.length === 0 && rejection.status < 400 ? {} : { "Content-Type": "text/plain; charset=utf-8" }),
    "Content-Length": body.length,
  });
  response.end(body);
}

/** For the legacy endpoints. */
export function respondJson(response: ServerResponse, value: unknown): void {
  respondBody(response, Buffer.from(JSON.stringify(value)), (length) => ({
    "Content-Length": length,
    "Content-Type": mediaTypes.json,
  }));
}

export function respondMessage<Message>(
  response: ServerResponse,
  type: MessageType<Message>,
  message: Message,
  encoding: Encoding,
): void {
  respondBody(response, encodeMessage(type, message, encoding), (length) => ({
    "Content-Type": mediaTypes[encoding],
    "Content-Length": length,
  }));
}

/** Compresses the body if the client accepts gzip and the body is large enough. */
function respondBody(
  response: ServerResponse,
  body: Uint8Array,
  headers: (length: number) => Readonly<Record<string, string | number>>,
): void {
  const { req: request } = response;
  if (request.method === "HEAD" || !shouldGzip(body.length, request.headers["accept-encoding"])) {
    writeResponseHead(response, 200, headers(body.length));
    response.end(body);
    return;
  }
  gzipChunks([body])
    .then((chunks) => {
      const compressed = Buffer.concat(chunks);
      writeResponseHead(response, 200, { "Content-Encoding": "gzip", ...headers(compressed.length) });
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

export function methodNotAllowed(expected: string, received: string): TextResponse {
  const text = `405 Method Not Allowed. Expecting one of { '${expected}' }, but received '${received}'.`;
  return { status: 405, text, allow: expected };
}

/** Writes the status line and headers, with Date first. */
export function writeResponseHead(
  response: ServerResponse,
  status: number,
  headers: Readonly<Record<string, string | number>>,
): void {
  response.setHeader("Date", new Date().toUTCString());
  response.writeHead(status, { ...headers });
}
