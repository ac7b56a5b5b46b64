// Attach, exec start and BuildKit's endpoints take over their connection, even without an Upgrade header. Node's HTTP parser
// releases a connection only for an upgrade, so this module reports exactly those requests as upgrades and reads their bodies.
import type { Socket } from "node:net";
import { IncomingMessage, ServerResponse } from "../../../http/node-http.ts";
import { invalid } from "./errors.ts";
import { bodyIncomplete, bodyTooLarge } from "./json-body.ts";
import { DOCKER_JSON_BYTES_MAX } from "./limits.ts";
import { readBytes, readLine } from "./stream-reader.ts";

const HIJACKING_PATH = /^(\/v[\d.]+)?\/(containers\/[^?]+\/attach|exec\/[^?]+\/start|grpc|session)\/?(\?|$)/;
const LINGER_MS = 1_000;
const CHUNK_HEADER_BYTES_MAX = 64;

export class EngineRequest extends IncomingMessage {
  get upgrade(): boolean {
    return this.method === "POST" && HIJACKING_PATH.test(this.url ?? "");
  }

  set upgrade(_isRequested: boolean) {
    // The path decides.
  }
}

/** For a handler that responds without taking over the connection, as with an error. */
export function responseOnReleased(request: IncomingMessage, socket: Socket): ServerResponse {
  const response = new ServerResponse(request);
  response.shouldKeepAlive = false;
  response.assignSocket(socket);
  response.once("finish", () => {
    // Closing at once would fail the writes of a client that is still sending, which then misses the response.
    socket.resume().end();
    setTimeout(() => socket.destroy(), LINGER_MS).unref();
  });
  return response;
}

/** Reads the body from the connection, so that only the client's stdin is left. */
export async function readReleasedBody({ headers, socket }: IncomingMessage): Promise<Uint8Array> {
  if (headers["transfer-encoding"] !== undefined) return await readChunks(socket);
  return await readExactly(socket, Number(headers["content-length"] ?? 0), 0);
}

async function readChunks(socket: Socket): Promise<Uint8Array> {
  const chunks: Buffer[] = [];
  let total = 0;
  for (;;) {
    const header = (await readLine(socket, CHUNK_HEADER_BYTES_MAX)) ?? "";
    if (!/^[\da-f]+(;|$)/i.test(header)) throw invalid("the body has an invalid chunk header");
    const chunk = await readExactly(socket, Number.parseInt(header, 16), total);
    await readLine(socket, CHUNK_HEADER_BYTES_MAX);
    if (chunk.length === 0) return Buffer.concat(chunks);
    chunks.push(chunk);
    total += chunk.length;
  }
}

async function readExactly(socket: Socket, length: number, readSoFar: number): Promise<Buffer> {
  if (readSoFar + length > DOCKER_JSON_BYTES_MAX) throw bodyTooLarge();
  const bytes = await readBytes(socket, length);
  if (bytes === undefined) throw bodyIncomplete();
  return bytes;
}

/** Writes the response's head. Raw bytes follow it. */
export function hijack({ headers, socket }: IncomingMessage, response: ServerResponse, type: string): Socket {
  response.detachSocket(socket);
  const protocol = headers.upgrade === "h2c" ? "h2c" : "tcp";
  const head =
    headers.upgrade === undefined
      ? ["HTTP/1.1 200 OK", `Content-Type: ${type}`]
      : ["HTTP/1.1 101 UPGRADED", `Content-Type: ${type}`, "Connection: Upgrade", `Upgrade: ${protocol}`];
  socket.write(`${head.join("\r\n")}\r\n\r\n`);
  return socket;
}
