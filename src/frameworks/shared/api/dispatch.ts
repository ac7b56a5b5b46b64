// Dispatches a request to its route, after the checks that all routes share, in Marathon's order.

import type { IncomingMessage } from "node:http";
import { unixUserOf } from "../../../contract/auth/namespaces.ts";
import { decodeText } from "../../../contract/decode-text.ts";
import { credentialOf, type Gate } from "../auth/gate.ts";
import type { Rights } from "../auth/rights.ts";
import type { NamespaceCache } from "../caches/namespace-cache.ts";
import { type Namespaces, NO_NAMESPACES } from "../definitions/namespaces.ts";
import { hasMoreValues } from "../definitions/parse-body.ts";
import { MEMBER_BODY_VALUES_MAX } from "./limits.ts";
import { isAcceptable, isSupportedContentType } from "./media-types.ts";
import { message, type Reply } from "./reply.ts";
import { type ApiRequest, clientIpOf, FORWARDED_FOR_HEADER, schemeOf } from "./request.ts";
import type { Method, MountedRoute, RequestHandler } from "./route.ts";
import type { RouteMatch } from "./routing.ts";
import { validateQuery } from "./validate-query.ts";

export interface Target {
  /** Percent-decoded, with repeated slashes collapsed, because clients request `/v2/apps//id`. */
  readonly path: string;
  readonly query: URLSearchParams;
}

export interface DispatchOptions {
  /** Null if authentication is disabled. */
  readonly gate: Gate | null;
  /** Waits at the limits of the client's namespaces. Resolves to the response if the request is refused. */
  readonly throttle: (rights: Rights) => Promise<Reply | undefined>;
  readonly namespaces: Pick<NamespaceCache, "current" | "refresh"> | undefined;
  /** `host:port` of this server, for a request without a Host header. */
  readonly address: string;
}

/** Returns null if the percent-encoding is invalid. */
export function targetOf({ url = "/" }: IncomingMessage): Target | null {
  const [path = "/", ...query] = url.split("?");
  try {
    const decoded = decodeURIComponent(path).replaceAll(/\/{2,}/g, "/");
    return { path: decoded, query: new URLSearchParams(query.join("?")) };
  } catch {
    return null;
  }
}

export async function dispatch(
  request: IncomingMessage,
  { route, params }: Extract<RouteMatch, { kind: "found" }>,
  handle: RequestHandler,
  { query, body }: Pick<ApiRequest, "query" | "body">,
  { gate, throttle, namespaces, address }: DispatchOptions,
): Promise<Reply> {
  const { method = "GET", headers, url = "/" } = request;
  if (!isAcceptable(route, headers.accept)) return message(406, "Not Acceptable");
  if (body.length > 0 && !isSupportedContentType(route, headers["content-type"]))
    return message(415, "Unsupported Media Type");
  const badQuery = validateQuery(route, query);
  if (badQuery !== undefined) return badQuery;
  const isByPath = route.isGlobal !== true;
  const admission = await gate?.admit(request, route.permission, isByPath);
  if (admission?.kind === "rejected") return admission.reply;
  const refusal = admission && (await throttle(admission.rights));
  if (refusal !== undefined) return refusal;
  if (admission?.rights.isMember === true && hasTooManyValues(body))
    return message(
      413,
      `The body has more than ${MEMBER_BODY_VALUES_MAX} JSON values (MEMBER_BODY_VALUES_MAX); send several smaller requests`,
    );
  const apiRequest = {
    method,
    path: url.split("?")[0] ?? "/",
    params,
    query,
    body,
    clientIp: clientIpOf(request),
    forwardedFor: headers[FORWARDED_FOR_HEADER]?.toString(),
    credential: admission?.credential ?? credentialOf(request),
    origin: `${schemeOf(request)}://${headers.host ?? address}`,
  };
  return await callHandler(route, handle, apiRequest, isByPath ? admission?.rights : undefined, namespaces);
}

function hasTooManyValues(body: Uint8Array): boolean {
  return body.length >= MEMBER_BODY_VALUES_MAX && hasMoreValues(decodeText(body), MEMBER_BODY_VALUES_MAX);
}

/** A request from another framework of this process, which has authenticated the user. */
export interface LocalRequest {
  /** Null if everything is allowed. */
  readonly rights: Rights | null;
  readonly method: "GET" | "PUT" | "POST" | "DELETE";
  readonly path: string;
  readonly query?: Readonly<Record<string, string>>;
  readonly body?: object;
}

export async function dispatchLocal(
  { rights, method, path, query, body }: LocalRequest,
  { route, params }: Extract<RouteMatch, { kind: "found" }>,
  namespaces: DispatchOptions["namespaces"],
): Promise<Reply> {
  const handle = route.handler();
  if (handle === undefined) return notActive(route.framework);
  const request = {
    method,
    path,
    params,
    query: new URLSearchParams(query),
    body: Buffer.from(body === undefined ? "" : JSON.stringify(body)),
    clientIp: "",
    origin: "",
  };
  return await callHandler(route, handle, request, rights ?? undefined, namespaces);
}

async function callHandler(
  { permission, refreshesNamespaces }: MountedRoute,
  handle: RequestHandler,
  request: ApiRequest,
  rights: Rights | undefined,
  cache: DispatchOptions["namespaces"],
): Promise<Reply> {
  // The frameworks drop what an earlier namespace has left when the cache learns of the new one.
  const isStale = rights?.memberships.some(
    ({ namespace, since }) => since !== cache?.current.since?.get(namespace),
  );
  if (permission === "change" || refreshesNamespaces || isStale) await cache?.refresh();
  const namespaces = () => forClient(cache?.current ?? NO_NAMESPACES, rights);
  const unknown = rights?.namespaces.find((name) => !namespaces().policies.has(name));
  // Without its policy, a member's workload would run unconfined.
  if (permission === "change" && unknown !== undefined)
    return message(503, `Cannot read namespace '${unknown}' from the masters; try again`);
  return await handle(request, { rights, namespaces });
}

function forClient(namespaces: Namespaces, rights: Rights | undefined): Namespaces {
  if (rights?.principal == null) return namespaces;
  const { principal } = rights;
  const isBound = rights.namespaces.some((name) => unixUserOf(namespaces.policies.get(name), principal));
  return isBound ? { ...namespaces, boundPrincipal: principal } : namespaces;
}

export function notActive(framework: string): Reply<never> {
  return message(
    503,
    `The ${framework} framework has not started on the leader yet. If that lasts, tepui doctor shows the cause`,
  );
}

/** The response to a method that no route of the path has. */
export function otherMethodReply(method: string, methods: readonly Method[]): Reply {
  if (method !== "OPTIONS") return message(405, "Method Not Allowed");
  const allowed = methods.includes("GET") ? [...new Set(["HEAD", ...methods])] : methods;
  return {
    status: 200,
    headers: { Allow: [...allowed, "OPTIONS"].join(",") },
    content: { kind: "text", type: "application/json", text: "" },
  };
}
