// The HTTP server for Marathon's REST API. The leader handles requests, and standbys proxy them to it.

import type { IncomingMessage, Server, ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import type { Trust } from "../../../http/client.ts";
import { type AllowedHost, createOriginGuard, type OriginGuard } from "../../../http/origin-guard.ts";
import { readBody } from "../../../http/request-body.ts";
import { createHttpServer, type TlsPort } from "../../../http/server.ts";
import { FIXED_VERBOSITY, type Verbosity } from "../../../http/verbosity.ts";
import type { Logger } from "../../../kernel/ports.ts";
import type { RunningJobs } from "../../jobs/core/ports.ts";
import type { KeyStore } from "../../sdk/index.ts";
import type { PlatformClock } from "../../sdk/platform.ts";
import * as limits from "../../shared/api/limits.ts";
import { accepts } from "../../shared/api/media-types.ts";
import { proxyRequest, VIA_HEADER } from "../../shared/api/proxy.ts";
import { json, message, type Reply } from "../../shared/api/reply.ts";
import { clientIpOf, schemeOf } from "../../shared/api/request.ts";
import { RequestCounter } from "../../shared/api/request-counter.ts";
import { send } from "../../shared/api/send.ts";
import { type Authorizer, Gate } from "../../shared/auth/gate.ts";
import type { Rights } from "../../shared/auth/rights.ts";
import type { DefinitionSettings } from "../definitions/index.ts";
import type { Leadership, Services } from "../interfaces.ts";
import { eventForMember } from "./auth/member-events.ts";
import type { ApiContext, ServerInfo } from "./context.ts";
import { dispatch, dispatchLocal, type LocalRequest, type Target, targetOf } from "./dispatch.ts";
import { type EventFilter, EventHub } from "./event-hub.ts";

export interface ServicesApiOptions {
  readonly leadership: Leadership;
  readonly settings: DefinitionSettings;
  readonly serverInfo: Pick<ServerInfo, "version" | "masters">;
  readonly clock: PlatformClock;
  readonly logger: Logger;
  /** Returns the jobs framework while it is active in this process. */
  readonly jobs?: () => RunningJobs | undefined;
  /** The store behind /v2/secrets. */
  readonly secretStore?: KeyStore;
  readonly kubernetes?: ApiContext["kubernetes"];
  readonly docker?: ApiContext["docker"];
  readonly namespaces?: ApiContext["namespaces"];
  /** If absent, every request is allowed. */
  readonly authorizer?: Authorizer;
  /** TLS settings for proxying to the leader. Null for plain HTTP. */
  readonly trust?: Trust | null;
  readonly tls?: TlsPort;
  readonly allowedHosts?: readonly AllowedHost[];
  readonly verbosity?: Verbosity;
}

/** The API for other frameworks of this process. */
export interface LocalServicesApi {
  /** Undefined unless this process is the leader. */
  services(): Pick<Services, "state" | "listen"> | undefined;
  /** Validates, authorizes and audits the request like one over HTTP. */
  request(request: LocalRequest): Promise<Reply>;
}

export interface ServicesApi extends LocalServicesApi {
  /** Rejects if the port is in use. */
  listen(host: string, port: number): Promise<{ readonly host: string; readonly port: number }>;
  close(): Promise<void>;
}

/** The server does not accept connections until `listen` is called. */
export function createServicesApi(options: ServicesApiOptions): ServicesApi {
  return new HttpApi(options);
}

class HttpApi implements ServicesApi {
  readonly #options: ServicesApiOptions;
  readonly #server: Server;
  readonly #guard: OriginGuard;
  readonly #gate: Gate | null;
  readonly #events: EventHub;
  readonly #traffic: RequestCounter = new RequestCounter();

  constructor(options: ServicesApiOptions) {
    const { leadership, clock, authorizer, allowedHosts = [], tls } = options;
    this.#options = options;
    this.#events = new EventHub(leadership, clock);
    this.#gate = authorizer === undefined ? null : new Gate(authorizer, clock);
    this.#guard = createOriginGuard({ own: () => [leadership.now().address ?? ""], allowed: allowedHosts });
    this.#server = createHttpServer(
      { connections: { name: "SERVICES_CONNECTIONS_MAX", max: limits.SERVICES_CONNECTIONS_MAX }, tls },
      (request, response) => void this.#handle(request, response),
    );
  }

  listen(host: string, port: number): Promise<{ readonly host: string; readonly port: number }> {
    return new Promise((resolve, reject) => {
      this.#server.once("error", reject);
      this.#server.listen(port, host, () => {
        this.#server.off("error", reject);
        this.#server.on("error", (error) =>
          this.#options.logger.error("http server", { error: error.message }),
        );
        resolve({ host, port: (this.#server.address() as AddressInfo).port });
      });
    });
  }

  async close(): Promise<void> {
    this.#events.endAll();
    if (!this.#server.listening) return;
    const closed = new Promise<void>((resolve) => this.#server.close(() => resolve()));
    this.#server.closeAllConnections();
    await closed;
  }

  services(): Services | undefined {
    return this.#options.leadership.now().services;
  }

  async request(request: LocalRequest): Promise<Reply> {
    const services = this.services();
    if (services === undefined) return message(503, "This process is not the leader");
    return await dispatchLocal(services, this.#contextOf(services), request);
  }

  /** An unexpected exception is logged and fails only this request, with HTTP 500. */
  async #handle(request: IncomingMessage, response: ServerResponse): Promise<void> {
    response.on("error", () => response.destroy());
    const finish = this.#traffic.enter();
    response.once("close", () => finish(response.statusCode));
    try {
      const reply = await this.#respond(request, response);
      if (reply !== null) await send(response, reply);
    } catch (error) {
      this.#options.logger.error("request failed", { path: request.url, error: String(error) });
      if (response.headersSent) response.destroy();
      else await send(response, message(500, "Internal error")).catch(() => response.destroy());
    }
  }

  /** Returns null if the response was already started or the client is gone. */
  async #respond(request: IncomingMessage, response: ServerResponse): Promise<Reply | null> {
    const originError = this.#guard(request.headers);
    if (originError !== null) return message(403, originError);
    const target = targetOf(request);
    if (target === null) return message(400, "The path has invalid percent-encoding");
    if (target.path === "/ping") return pong(request);
    if (this.#traffic.active - this.#events.subscriberCount > limits.SERVICES_REQUESTS_MAX)
      return message(
        503,
        `Too many concurrent requests: the limit is ${limits.SERVICES_REQUESTS_MAX} (SERVICES_REQUESTS_MAX)`,
      );
    const body = await readBody(request, limits.SERVICES_BODY_BYTES_MAX);
    if (body.kind === "aborted") return null;
    if (body.kind === "too-large")
      return message(
        413,
        `The body is longer than ${limits.SERVICES_BODY_BYTES_MAX} bytes (SERVICES_BODY_BYTES_MAX)`,
      );
    const services = await this.#servicesOrProxy(request, response, body.bytes);
    if (services === null || "status" in services) return services;
    return await this.#respondAsLeader(services, request, response, target, body.bytes);
  }

  async #respondAsLeader(
    services: Services,
    request: IncomingMessage,
    response: ServerResponse,
    target: Target,
    body: Uint8Array,
  ): Promise<Reply | null> {
    const context = this.#contextOf(services);
    response.setHeader("X-Marathon-Leader", `${schemeOf(request)}://${context.serverInfo.address}`);
    response.setHeader("X-Frame-Options", "DENY");
    response.setHeader("X-XSS-Protection", "1; mode=block");
    if (target.path !== "/v2/events")
      return await dispatch(services, context, request, target, body, this.#gate);
    if (request.method !== "GET" || !accepts(request.headers.accept, "text/event-stream"))
      return { status: 405 };
    const admission = await this.#gate?.admit(request, "view", true);
    if (admission?.kind === "rejected") return admission.reply;
    const rights = admission?.rights.mayViewAll === false ? admission.rights : undefined;
    if (rights?.isMember === false)
      return message(
        403,
        "The event stream covers all services, so it requires permission to view all of them",
      );
    if (this.#events.subscriberCount >= limits.EVENT_STREAMS_MAX)
      return message(503, `${limits.EVENT_STREAMS_MAX} event streams are open (EVENT_STREAMS_MAX)`);
    response.writeHead(200, {
      "Cache-Control": "no-cache, no-store, must-revalidate",
      "Content-Type": "text/event-stream;charset=utf-8",
      Connection: "close",
    });
    response.flushHeaders();
    const filter = rights && this.#memberFilter(request, response, rights);
    this.#events.attach(services, response, clientIpOf(request), target.query.getAll("event_type"), filter);
    return null;
  }

  /** Authorizes an open stream again periodically, so that it follows changes of membership. */
  #memberFilter(request: IncomingMessage, response: ServerResponse, initial: Rights): EventFilter {
    let rights = initial;
    const schedule = () => this.#options.clock.after(limits.VERDICT_CACHE_MS, () => void authorize());
    const authorize = async (): Promise<void> => {
      const admission = await this.#gate?.admit(request, "view", true);
      if (admission?.kind !== "admitted" || response.destroyed) return void response.destroy();
      rights = admission.rights;
      timer = schedule();
    };
    let timer = schedule();
    response.once("close", () => timer.cancel());
    return (event) => eventForMember(event, rights);
  }

  /**
   * Returns the services if this process is the leader. Otherwise proxies the request and returns null, or an error
   * response if no leader responds.
   */
  async #servicesOrProxy(
    request: IncomingMessage,
    response: ServerResponse,
    body: Uint8Array,
  ): Promise<Services | Reply | null> {
    const { leadership, clock, trust = null } = this.#options;
    const until = clock.monotonicMs() + limits.LEADER_WAIT_MS_MAX;
    const wasProxied = request.headers[VIA_HEADER] !== undefined;
    let reason = "Could not determine the current leader";
    while (!response.destroyed) {
      const { services, address } = leadership.now();
      if (services !== undefined) return services;
      if (address !== undefined && !wasProxied) {
        const proxied = await proxyRequest(request, response, { to: address, trust, body });
        if (proxied.kind === "responded") return null;
        reason = `The leader at ${address} did not respond: ${proxied.reason}`;
        if (proxied.kind === "connection-lost") return message(502, reason);
      }
      if (clock.monotonicMs() >= until) return message(502, reason);
      await new Promise<void>((resolve) => clock.after(limits.LEADER_POLL_MS, resolve));
    }
    return null;
  }

  #contextOf(services: Services): ApiContext {
    const { leadership, settings, serverInfo, clock, logger, verbosity = FIXED_VERBOSITY } = this.#options;
    const jobs = this.#options.jobs?.();
    return {
      services,
      ...(jobs === undefined ? {} : { jobs }),
      ...(this.#options.secretStore === undefined ? {} : { secretStore: this.#options.secretStore }),
      ...(this.#options.namespaces === undefined ? {} : { namespaces: this.#options.namespaces }),
      ...(this.#options.kubernetes === undefined ? {} : { kubernetes: this.#options.kubernetes }),
      ...(this.#options.docker === undefined ? {} : { docker: this.#options.docker }),
      settings,
      clock,
      logger,
      verbosity,
      events: this.#events,
      traffic: this.#traffic,
      serverInfo: { ...serverInfo, address: leadership.now().address ?? "" },
      abdicate: () => leadership.abdicate(),
    };
  }
}

/** Never proxied, because load balancers use it as this process's liveness check. */
function pong({ headers, method = "GET" }: IncomingMessage): Reply {
  if (method !== "GET" && method !== "HEAD") return message(405, "Method Not Allowed");
  if (accepts(headers.accept, "text/plain"))
    return { status: 200, content: { kind: "text", type: "text/plain", text: "pong" } };
  return accepts(headers.accept, "application/json") ? json("pong") : { status: 204 };
}
