// Passes a client's request to the cluster, and the response back, without buffering either.

import type { IncomingHttpHeaders, IncomingMessage, ServerResponse } from "node:http";
import type { Socket } from "node:net";
import { pipeline } from "node:stream/promises";
import { EngineError } from "../../../../frameworks/docker/http/errors.ts";
import { bodyTooLarge } from "../../../../frameworks/docker/http/json-body.ts";
import { DOCKER_JSON_BYTES_MAX } from "../../../../frameworks/docker/http/limits.ts";
import { readBody } from "../../../../http/request-body.ts";
import { splice, withoutHalfClose } from "../../../../http/tcp-proxy.ts";
import type { Semaphore } from "../../../../kernel/concurrency/semaphore.ts";
import { errorMessage } from "../../../../kernel/errors.ts";
import { parseJson } from "../../../../kernel/text/json.ts";
import { fieldsOf } from "./binds.ts";
import type { Reports } from "./reports.ts";
import type { Tracker } from "./tracker.ts";
import type { Upstream } from "./upstream.ts";
import type { Workstation } from "./workstation.ts";

export interface Exchange {
  readonly upstream: Upstream;
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
}

export interface Call extends Exchange, ProxyContext {}

export interface ProxyContext extends Workstation {
  readonly tracker: Tracker;
  readonly reports: Reports;
  /** The sources of bind mounts that the cluster has reported for services. They are never uploaded for one. */
  readonly agentPaths: Set<string>;
  /** Admits one request with bind mounts at a time. */
  readonly planning: Semaphore;
}

/** The cluster reports a malformed body, which is an empty object here. */
export async function readObject({ request }: Exchange) {
  const read = await readBody(request, DOCKER_JSON_BYTES_MAX);
  if (read.kind !== "whole") throw bodyTooLarge();
  return { bytes: read.bytes, body: fieldsOf(parseJson(Buffer.from(read.bytes).toString())) };
}

/** Node frames the body again. The proxy's server has answered an Expect header. */
function endToEnd(headers: IncomingHttpHeaders): IncomingHttpHeaders {
  const { connection: _a, "keep-alive": _b, expect: _c, host: _d, ...others } = headers;
  return others;
}

/** @param body replaces the request's own, which has been read */
export function send({ upstream, request, response }: Exchange, body?: Uint8Array): Promise<IncomingMessage> {
  const headers = endToEnd(request.headers);
  const { "transfer-encoding": _, ...unframed } = headers;
  const own = body === undefined ? headers : { ...unframed, "content-length": body.length };
  const outgoing = upstream.open(request.method ?? "GET", request.url ?? "/", own);
  if (body === undefined) request.pipe(outgoing);
  else outgoing.end(body);
  // Closing the connection is how a client cancels a build or a pull.
  const cancel = () =>
    void (response.writableFinished && outgoing.writableEnded ? undefined : outgoing.destroy());
  if (response.destroyed) cancel();
  response.once("close", cancel);
  // After an early response, the client may send the rest of its body before it reads.
  outgoing.once("close", () => request.unpipe().resume());
  return new Promise((resolve, reject) => {
    outgoing.once("response", resolve).on("error", (error) => reject(upstream.unreachable(error)));
  });
}

/** `docker run` starts its container only when the headers of its wait request have arrived. */
export function relayHead({ response }: Exchange, received: IncomingMessage): void {
  response.writeHead(received.statusCode ?? 502, endToEnd(received.headers)).flushHeaders();
}

export async function relay(exchange: Exchange, received: IncomingMessage): Promise<void> {
  relayHead(exchange, received);
  await pipeline(received, exchange.response).catch(() => undefined);
}

/** @param headers of the cluster's response, whose body the value replaces */
export function respond(
  response: ServerResponse,
  status: number,
  value: unknown,
  headers: IncomingHttpHeaders = {},
) {
  const { "transfer-encoding": _, ...others } = endToEnd(headers);
  const text = `${JSON.stringify(value)}\n`;
  const own = { "content-type": "application/json", "content-length": Buffer.byteLength(text) };
  response.writeHead(status, { ...others, ...own }).end(text);
}

export function respondError(response: ServerResponse, error: unknown): void {
  if (response.headersSent) response.destroy();
  else respond(response, error instanceof EngineError ? error.status : 500, { message: errorMessage(error) });
}

/** From the request's head on, both sides exchange raw bytes: a terminal, or HTTP/2 for BuildKit. */
export async function tunnel(upstream: Upstream, request: IncomingMessage, client: Socket): Promise<void> {
  const { method, url, rawHeaders } = request;
  const fields = rawHeaders.map((text, at) => (at % 2 === 0 ? `${text}: ` : `${text}\r\n`)).join("");
  const server = await upstream.connect();
  server.write(`${method} ${url} HTTP/1.1\r\n${fields}\r\n`, "latin1");
  splice(client, withoutHalfClose(server));
}
