// The Engine API's HTTP server. It does not listen itself, and receives only connections whose client is identified.

import type { IncomingMessage, Server, ServerResponse } from "node:http";
import type { Socket } from "node:net";
import { ownerOfClient } from "../../../http/connections/owners.ts";
import { connections } from "../../../http/connections/process-pool.ts";
import { MemberThrottle, RETRY_AFTER_SECONDS } from "../../../http/member-throttle.ts";
import { OpenResponses } from "../../../http/open-responses.ts";
import { whenSafeToRespond } from "../../../http/request-body.ts";
import { createHttpServer } from "../../../http/server.ts";
import { errorMessage } from "../../../kernel/errors.ts";
import type { Clock, Logger } from "../../../kernel/ports.ts";
import { RequestError } from "../../runtime/errors.ts";
import type { NamespaceCache } from "../../shared/caches/namespace-cache.ts";
import type { Engine } from "../engine.ts";
import type { Caller } from "./caller.ts";
import { EngineError } from "./errors.ts";
import { EngineRequest, hijack, readReleasedBody, responseOnReleased } from "./hijack.ts";
import { parseJsonBody, readRequestBody } from "./json-body.ts";
import { DOCKER_THROTTLE_WAIT_MS_MAX } from "./limits.ts";
import type { Reply, Route } from "./route.ts";
import { createRouter, type Router } from "./router.ts";
import { API_VERSION, splitVersion } from "./versions.ts";

/** What the requests of one connection share. Both methods report a failure as an EngineError. */
export interface Session {
  engine(): Engine;
  authorize(access: Route["access"]): Promise<Caller>;
}

export interface EngineServerOptions {
  readonly routes: readonly Route[];
  readonly namespaces?: Pick<NamespaceCache, "current">;
  readonly clock: Clock;
  readonly logger: Logger;
}

interface Exchange {
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
  /** Whether the HTTP parser has released the connection. */
  readonly isReleased: boolean;
  readonly signal: AbortSignal;
}

const COMMON_HEADERS = new Map([
  ["Api-Version", API_VERSION],
  ["Docker-Experimental", "false"],
  ["Ostype", "linux"],
  ["Server", "Tepui"],
]);

export class EngineServer {
  readonly #options: EngineServerOptions;
  readonly #router: Router;
  readonly #http: Server;
  readonly #open: OpenResponses;
  readonly #throttle: MemberThrottle;
  readonly #sessions = new WeakMap<Socket, Session>();

  constructor(options: EngineServerOptions) {
    this.#options = options;
    this.#router = createRouter(options.routes);
    this.#open = new OpenResponses(options.clock, options.logger);
    this.#throttle = new MemberThrottle({
      clock: options.clock,
      policyOf: (name) => options.namespaces?.current.policies.get(name),
      waitMsMax: DOCKER_THROTTLE_WAIT_MS_MAX,
    });
    this.#http = createHttpServer({ IncomingMessage: EngineRequest }, (request, response) => {
      void this.#handle({ request, response, isReleased: false, signal: abortedOnClose(response) });
    });
    this.#http.on("upgrade", (request: IncomingMessage, socket: Socket, head: Buffer) => {
      if (head.length > 0) socket.unshift(head);
      const response = responseOnReleased(request, socket);
      void this.#handle({ request, response, isReleased: true, signal: abortedOnClose(socket) });
    });
  }

  /** The socket must allow half-open connections. */
  serve(socket: Socket, session: Session): void {
    this.#sessions.set(socket, session);
    this.#http.emit(
      "connection",
      socket.on("error", () => socket.destroy()),
    );
  }

  async #handle(exchange: Exchange): Promise<void> {
    const { request, response } = exchange;
    response.on("error", () => response.destroy()).setHeaders(COMMON_HEADERS);
    try {
      const reply = await this.#dispatch(exchange);
      if (reply !== undefined) send(exchange, reply);
    } catch (error) {
      if (exchange.signal.aborted) return;
      const isKnown = error instanceof EngineError || error instanceof RequestError;
      const status = isKnown ? error.status : 500;
      if (!isKnown)
        this.#options.logger.error("Docker request failed", { path: pathOf(request), error: String(error) });
      // After a 503, the client's next connection may reach a leader.
      const headers = status === 503 ? { Connection: "close" } : {};
      if (response.headersSent || response.socket === null) request.socket?.destroy();
      else send(exchange, { status, headers, body: { message: errorMessage(error) } });
    }
  }

  async #dispatch(exchange: Exchange): Promise<Reply | undefined> {
    const { request, response, isReleased, signal } = exchange;
    const session = this.#sessions.get(request.socket);
    if (session === undefined) throw new Error("the connection has no session");
    const fullPath = pathOf(request);
    const { version, path } = await splitVersionFor(session, fullPath);
    const { route, params } = this.#router(request.method ?? "GET", path);
    const caller = await session.authorize(route.access);
    connections.assign(request.socket, ownerOfClient(caller.principal, caller.rights?.client));
    const refusal = await this.#throttle.admit(caller.rights?.client, response);
    if (refusal !== null)
      return { status: 429, headers: { "Retry-After": RETRY_AFTER_SECONDS }, body: { message: refusal } };
    const engine = session.engine();
    const quarantined = engine.quarantine?.refusalFor(caller.namespace);
    if (quarantined !== undefined) throw quarantined;
    if (route.addsData || route.access === "change") await engine.makeRoom?.(caller.namespace);
    if (route.addsData) engine.checkRoom(caller.namespace);
    let body: Promise<Uint8Array> | undefined;
    const bytes = () => (body ??= isReleased ? readReleasedBody(request) : readRequestBody(request));
    if (isReleased && request.headers["content-length"] !== undefined) await bytes();
    if (signal.aborted) return undefined;
    if (caller.rights !== null)
      this.#open.watch(response, () => isDenied(session, route), caller.principal === null);
    return await route.handle({
      engine,
      caller,
      params,
      query: new URLSearchParams(request.url?.slice(fullPath.length)),
      version,
      request,
      response,
      signal,
      json: async () => parseJsonBody(request, await bytes()),
      hijack: (type) => hijack(request, response, type),
    });
  }
}

/** A client whose ping was refused has negotiated no version. The reason for that refusal is the error that it needs. */
async function splitVersionFor(session: Session, fullPath: string): Promise<ReturnType<typeof splitVersion>> {
  try {
    return splitVersion(fullPath);
  } catch (error) {
    await session.authorize("view");
    throw error;
  }
}

/** Rejects if the masters cannot tell. */
async function isDenied(session: Session, { access }: Route): Promise<boolean> {
  return await session.authorize(access).then(
    () => false,
    (error: unknown) => (error instanceof EngineError && error.status < 500) || Promise.reject(error),
  );
}

function pathOf({ url = "/" }: IncomingMessage): string {
  return url.split("?", 1)[0] ?? "/";
}

function abortedOnClose(emitter: Socket | ServerResponse): AbortSignal {
  const controller = new AbortController();
  emitter.once("close", () => controller.abort());
  return controller.signal;
}

function send({ request, response, isReleased }: Exchange, { status, headers, body }: Reply): void {
  const text = body === undefined ? "" : `${JSON.stringify(body)}\n`;
  const respond = (): void => {
    response.statusCode = status;
    if (body !== undefined) response.setHeader("Content-Type", "application/json");
    response.setHeaders(new Map(Object.entries(headers ?? {}))).end(text);
  };
  if (isReleased) respond();
  else whenSafeToRespond(request, respond);
}
