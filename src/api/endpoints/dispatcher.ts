// Serves every endpoint other than the operator and scheduler APIs: checks leadership, method and permissions, then
// runs the endpoint's handler or the equivalent operator call.

import type { IncomingMessage, ServerResponse } from "node:http";
import { isMember } from "../../access/workloads.ts";
import type { Principal } from "../../contract/auth/permissions.ts";
import type { PathSpec } from "../../contract/calls/master-calls.ts";
import { decodeText } from "../../contract/decode-text.ts";
import { readBody } from "../../http/request-body.ts";
import type { RouteMatch } from "../../http/routes.ts";
import { err } from "../../kernel/result.ts";
import { asOwnerOfStore } from "../../migrations/state/token-principals.ts";
import { requestsForAll } from "../auth/gate.ts";
import { withPrincipal } from "../auth/with-principal.ts";
import { type ApiContext, rejectUnlessLeader } from "../context.ts";
import { rejectInvalidUtf8 } from "../http/calls.ts";
import { acceptsGzip } from "../http/compressor.ts";
import { badRequest, forbidden, methodNotAllowed, type Reply, text, tooLarge } from "../http/reply.ts";
import { PRINCIPAL_CONTEXTS_MAX } from "../limits.ts";
import { filterIfRestricted, filterJsonReply } from "../lists/filter-reply.ts";
import { parseMaxAge, withFreshness } from "../lists/follower-reads.ts";
import type { OperatorEndpoint } from "../operator/endpoint.ts";
import { readJson } from "../routes/fields.ts";
import { authorizeStore } from "../store/authorization.ts";
import { parseStoreName, resolveOwner } from "../store/request.ts";
import { CALL_PARSERS, PATH_HANDLERS } from "./handlers.ts";
import type { EndpointHandler, PathRequest } from "./request.ts";
import {
  type Declaration,
  findDeclaration,
  findEndpoint,
  type PathName,
  type PathRoute,
  paramsOf,
} from "./routes.ts";

export interface PathExchange {
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
  readonly principal: Principal | null;
}

export class EndpointDispatcher {
  readonly #context: ApiContext;
  readonly #operator: OperatorEndpoint;
  readonly #allowsJsonp: boolean;
  /** By the name of the principal. A copy for each request would stay in memory until its commit. */
  readonly #contexts = new Map<string, ApiContext>();

  constructor(context: ApiContext, operator: OperatorEndpoint, allowsJsonp: boolean) {
    this.#context = context;
    this.#operator = operator;
    this.#allowsJsonp = allowsJsonp;
  }

  /** Returns null if the handler wrote the response itself or the client has disconnected. */
  async handle(exchange: PathExchange, { route, rest }: RouteMatch<PathRoute>): Promise<Reply | null> {
    const { method = "GET", url = "/" } = exchange.request;
    const query = new URLSearchParams(url.includes("?") ? url.slice(url.indexOf("?") + 1) : undefined);
    const jsonp = query.get("jsonp");
    if (jsonp !== null && !this.#allowsJsonp) return forbidden(JSONP_DISABLED);
    const name = findEndpoint(route, method);
    const age = parseMaxAge(name, query);
    if (!age.ok) return age.error;
    const agentsReturned = this.#context.returningAgents.waitBefore(name);
    if (agentsReturned !== undefined) await agentsReturned;
    const isLocal = route.servedBy === "each" || age.value !== null;
    const redirect = isLocal ? null : rejectUnlessLeader(this.#context, url);
    if (redirect !== null) return redirect;
    if (name === undefined) return methodNotAllowed([...route.byMethod.keys()].join(", "), method);
    const declared = findDeclaration(name, rest);
    if (declared === undefined) return text(404, "No such route");
    const { requestBodyBytesMax } = this.#context.limits;
    const body = await readBody(exchange.request, requestBodyBytesMax);
    if (body.kind === "aborted") return null;
    if (body.kind === "too-large") return tooLarge(requestBodyBytesMax);
    const principal = isStorePath(declared.spec)
      ? asOwnerOfStore(this.#context.master.state(), exchange.principal, storeNameIn(rest))
      : exchange.principal;
    const decoded = decodeText(body.bytes);
    const params = paramsOf(declared, rest);
    const parse = () => parseBody(declared.spec, decoded);
    const request = { method, target: url, query, jsonp, rest, principal, body: decoded, params, parse };
    return rejectInvalidUtf8(body) ?? this.#run(exchange, name, declared, request, age.value);
  }

  /** Does not await, because a suspended function would retain the body until the response. */
  #run(
    exchange: PathExchange,
    name: PathName,
    declared: Declaration,
    request: PathRequest,
    ageMsMax: number | null,
  ): ReturnType<EndpointHandler> {
    const { principal, jsonp } = request;
    const { response } = exchange;
    if (isCallPath(name)) {
      const call = CALL_PARSERS[name](request);
      if ("status" in call) return call;
      return this.#operator.execute({ response, principal, target: request.target }, call);
    }
    const { spec } = declared;
    const rejection = this.#authorize(principal, name, spec, request);
    if (rejection !== null) return rejection;
    this.#context.observeCall?.("path", name, response);
    // The table's type has already matched each handler with its declaration.
    const handler = (PATH_HANDLERS as Readonly<Record<string, unknown>>)[declared.name] as EndpointHandler;
    const context = this.#contextOf(principal);
    // Only lists have read options and need their response filtered.
    if (spec.filtersResponse !== true && ageMsMax === null) return handler(context, request, exchange);
    const filter = filterIfRestricted(context, principal, spec);
    const wantsCompressed = jsonp === null && acceptsGzip(exchange.request);
    const reads = context.reads.withOptions({ filter, ageMsMax, wantsCompressed });
    const listContext = { ...context, reads };
    return Promise.resolve(handler(listContext, request, exchange)).then(
      (reply) =>
        reply && withFreshness(filterJsonReply(listContext, principal, spec, jsonp, reply), reads.freshness),
    );
  }

  #contextOf(principal: Principal | null): ApiContext {
    if (principal === null) return this.#context;
    if (this.#contexts.size >= PRINCIPAL_CONTEXTS_MAX) this.#contexts.clear();
    return this.#contexts.getOrInsertComputed(principal.name, () => ({
      ...this.#context,
      master: withPrincipal(this.#context.master, principal),
    }));
  }

  #authorize(
    principal: Principal | null,
    name: PathName,
    spec: PathSpec,
    { query, rest }: PathRequest,
  ): Reply | null {
    const { gate } = this.#context;
    // For members, these handlers also remove other roles.
    if (spec.call === undefined && spec.requiresAllObjects === true && isMember(principal)) return null;
    const rejection = isStorePath(spec)
      ? authorizeStore(this.#context, principal, spec, {
          owner: resolveOwner(query, principal),
          name: storeNameIn(rest),
        })
      : gate.authorize(principal, requestsForAll(spec, name.split(" ")[1]));
    if (rejection !== null || spec.call !== undefined || spec.requiresAllObjects !== true) return rejection;
    return spec.needs.every((permission) => gate.canViewAll(principal, permission))
      ? null
      : forbidden(NOT_AUTHORIZED_FOR_ALL);
  }
}

function parseBody(spec: Declaration["spec"], body: string) {
  const parsed = readJson(spec, body);
  return parsed.ok ? parsed : err(badRequest(parsed.error));
}

function isStorePath(spec: PathSpec): boolean {
  return spec.call === undefined && spec.isOwnerScoped === true;
}

function storeNameIn(rest: string): string {
  const store = parseStoreName(rest, "");
  return store.ok ? (store.value?.name ?? "") : "";
}

const NOT_AUTHORIZED_FOR_ALL =
  "This endpoint covers the whole cluster, and you are not authorized to view all of it";

const JSONP_DISABLED =
  "jsonp is disabled because it lets any website read this response; start the masters with --allow-jsonp to enable it";

function isCallPath(name: PathName): name is keyof typeof CALL_PARSERS {
  return Object.hasOwn(CALL_PARSERS, name);
}
