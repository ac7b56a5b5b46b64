// Reads a request body up to a size limit, for masters and agents.
import type { IncomingMessage } from "node:http";
import { REFUSED_BODY_BYTES_MAX } from "./limits.ts";

export type Body =
  | { readonly kind: "whole"; readonly bytes: Uint8Array }
  | { readonly kind: "too-large" }
  /** The client disconnected, so no response is needed. */
  | { readonly kind: "aborted" };

/** Never rejects. */
export function readBody(request: IncomingMessage, bytesMax: number): Promise<Body> {
  return new Promise((resolve) => takeBody(request, bytesMax, resolve));
}

/**
 * The callback form of `readBody`, for high request rates. `done` is called once. An oversized body is drained and
 * discarded: many clients read the response only after sending everything, and closing the connection earlier would
 * lose the response.
 */
export function takeBody(request: IncomingMessage, bytesMax: number, done: (body: Body) => void): void {
  let bytes: Uint8Array = NOTHING;
  let chunks: Uint8Array[] | null = null;
  let length = 0;
  let over = false;
  const end = (body: Body): void => {
    if (over) return;
    over = true;
    done(body);
  };
  if (Number(request.headers["content-length"] ?? 0) > bytesMax) end(TOO_LARGE);
  request.on("data", (chunk: Uint8Array) => {
    length += chunk.byteLength;
    if (length > REFUSED_BODY_BYTES_MAX) request.destroy();
    else if (over) return;
    else if (length > bytesMax) {
      bytes = NOTHING;
      chunks = null;
      end(TOO_LARGE);
    } else if (length === chunk.byteLength) bytes = chunk;
    else if (chunks === null) chunks = [bytes, chunk];
    else chunks.push(chunk);
  });
  request.on("end", () => end({ kind: "whole", bytes: chunks === null ? bytes : Buffer.concat(chunks) }));
  request.on("error", closeFollows);
  request.on("close", () => end(ABORTED));
}

/**
 * Calls `respond` immediately, unless the response will close the connection. In that case it drains the body first,
 * because unread data would reset the connection and lose the response.
 */
export function whenHeard(request: IncomingMessage, answer: () => void): void {
  if (request.complete || !endsConnection(request) || !hasBody(request)) {
    answer();
    return;
  }
  let answered = false;
  const once = (): void => {
    if (!answered) answer();
    answered = true;
  };
  request.on("end", once).on("close", once).on("error", closeFollows).resume();
}

function endsConnection({ httpVersion, headers }: IncomingMessage): boolean {
  return httpVersion === "1.0" || /\bclose\b/i.test(headers.connection ?? "");
}

function hasBody({ headers }: IncomingMessage): boolean {
  return (headers["content-length"] ?? "0") !== "0" || headers["transfer-encoding"] !== undefined;
}

const NOTHING = new Uint8Array(0);
const TOO_LARGE: Body = { kind: "too-large" };
const ABORTED: Body = { kind: "aborted" };

/** An `error` event without a listener would crash the process. `close` always follows it. */
function closeFollows(): void {}
