// Writes responses. Long responses are rendered in time slices, so that they do not block the event loop.
import type { ServerResponse } from "node:http";
import { gzipChunks, shouldGzip } from "../../../http/gzip.ts";
import { RESPONSE_SLICE_MS, RESPONSE_STALL_MS_MAX } from "./limits.ts";
import type { Content, Reply } from "./reply.ts";

const UNCACHED = {
  "Cache-Control": "no-cache, no-store, must-revalidate",
  Pragma: "no-cache",
  Expires: "0",
};

export async function send(response: ServerResponse, { status, headers, content }: Reply): Promise<void> {
  const pieces = content === undefined ? [] : await piecesOf(content);
  const length = lengthOf(pieces);
  const isUncompressed =
    content === undefined || !shouldGzip(length, response.req.headers["accept-encoding"]);
  const body = isUncompressed ? pieces : await gzipChunks(pieces);
  if (response.destroyed) return;
  response.setTimeout(RESPONSE_STALL_MS_MAX, () => response.destroy());
  response.writeHead(status, {
    ...UNCACHED,
    ...headers,
    ...(content === undefined ? {} : { "Content-Type": typeOf(content), Vary: "Accept-Encoding" }),
    ...(isUncompressed ? {} : { "Content-Encoding": "gzip" }),
    ...(status === 204 ? {} : { "Content-Length": lengthOf(body) }),
  });
  if (response.req.method !== "HEAD") for (const piece of body) response.write(piece);
  response.end();
}

function typeOf(content: Content): string {
  return (content.kind === "json" ? undefined : content.type) ?? "application/json";
}

async function piecesOf(content: Content): Promise<readonly Uint8Array[]> {
  if (content.kind === "text") return [Buffer.from(content.text)];
  if (content.kind === "json") return [Buffer.from(JSON.stringify(content.value))];
  return await renderInSlices(content.pieces);
}

async function renderInSlices(parts: Iterable<string>): Promise<readonly Uint8Array[]> {
  const pieces: Uint8Array[] = [];
  let text = "";
  let since = performance.now();
  for (const part of parts) {
    text += part;
    if (performance.now() - since < RESPONSE_SLICE_MS) continue;
    pieces.push(Buffer.from(text));
    text = "";
    await new Promise((resolve) => setImmediate(resolve));
    since = performance.now();
  }
  return [...pieces, Buffer.from(text)];
}

function lengthOf(pieces: readonly Uint8Array[]): number {
  return pieces.reduce((sum, { byteLength }) => sum + byteLength, 0);
}
