// Reads a request body up to a size limit, for masters and agents.
import type { IncomingMessage } from "node:http";
import { REJECTED_BODY_BYTES_MAX } from "../contract/limits.ts";

export type Body =
  | { readonly kind: "whole"; readonly bytes: Uint8Array }
  | { readonly kind: "too-large" }
  /** The client disconnected, so no response is needed. */
  | { readonly kind: "aborted" };

/** Never rejects. */
export function readBody(request: IncomingMessage, bytesMax: number): Promise<Body> {
  return new Promise((resolve) => collectBody(request, bytesMax, resolve));
}

/**
 * The callback form of `readBody`, for high request rates. `done` is called once. An oversized body is drained and
 * discarded: many clients read the response only after sending everything, and closing the connection earlier would
 * lose the response.
 */
export function collectBody(request: IncomingMessage, bytesMax: number, done: (body: Body) => void): void {
  let bytes: Uint8Array = EMPTY;
  let chunks: Uint8Array[] | null = null;
  let length = 0;
  let finished = false;
  const end = (body: Body): void => {
    if (finished) return;
    finished = true;
    // The listeners live until the response is sent, and must not retain the body.
    bytes = EMPTY;
    chunks = null;
    done(body);
  };
  if (Number(request.headers["content-length"] ?? 0) > bytesMax) end(TOO_LARGE);
  request.on("data", (chunk: Uint8Array) => {
    length += chunk.byteLength;
    if (length > REJECTED_BODY_BYTES_MAX) request.destroy();
    else if (finished) return;
    else if (length > bytesMax) end(TOO_LARGE);
    else if (length === chunk.byteLength) bytes = chunk;
    else if (chunks === null) chunks = [bytes, chunk];
    else chunks.push(chunk);
  });
  request.on("end", () => end({ kind: "whole", bytes: chunks === null ? bytes : Buffer.concat(chunks) }));
  request.on("error", ignoreError);
  request.on("close", () => end(ABORTED));
}

/**
 * Calls `respond` immediately, unless the response will close the connection. In that case it drains the body first,
 * because unread data would reset the connection and lose the response.
 */
export function whenSafeToRespond(request: IncomingMessage, respond: () => void): void {
  if (request.complete || !closesConnection(request) || !hasBody(request)) {
    respond();
    return;
  }
  let responded = false;
  const once = (): void => {
    if (!responded) respond();
    responded = true;
  };
  request.on("end", once).on("close", once).on("error", ignoreError).resume();
}

function closesConnection({ httpVersion, headers }: IncomingMessage): boolean {
  return httpVersion === "1.0" || /\bclose\b/i.test(headers.connection ?? "");
}

function hasBody({ headers }: IncomingMessage): boolean {
  return (headers["content-length"] ?? "0") !== "0" || headers["transfer-encoding"] !== undefined;
}

const EMPTY = new Uint8Array(0);
const TOO_LARGE: Body = { kind: "too-large" };
const ABORTED: Body = { kind: "aborted" };

/** An `error` event without a listener would crash the process. `close` always follows it. */
function ignoreError(): void {}
