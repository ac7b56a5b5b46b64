// Dispatches a request to its route, after the checks that all routes share, in Marathon's order.

import type { IncomingMessage } from "node:http";
import { pathOfJob } from "../../../contract/auth/service-rules.ts";
import { JobForbidden, restrictedJobs } from "../../jobs/api/authorization.ts";
import { namespacedJobs } from "../../jobs/api/namespaces.ts";
import { isAcceptable, isSupportedContentType } from "../../shared/api/media-types.ts";
import { errorReply, message, type Reply } from "../../shared/api/reply.ts";
import { type ApiRequest, clientIpOf, schemeOf } from "../../shared/api/request.ts";
import { credentialOf, type Gate } from "../../shared/auth/gate.ts";
import type { Rights } from "../../shared/auth/rights.ts";
import { absolutePath } from "../../shared/definitions/paths.ts";
import type { Rejection } from "../../shared/definitions/rejection.ts";
import type { Services } from "../interfaces.ts";
import { RestrictedServices } from "./auth/restricted-services.ts";
import type { ApiContext } from "./context.ts";
import { validateQuery } from "./guards/ignored-input.ts";
import type { Route } from "./routes.ts";
import { matchRoute, type RouteMatch } from "./routing.ts";

export interface Target {
  /** Percent-decoded, with repeated slashes collapsed, because clients request `/v2/apps//id`. */
  readonly path: string;
  readonly query: URLSearchParams;
}

/** Routes that are authorized by service path. Includes `info`, which clients read before they deploy. */
const SERVICE_PATHS =
  /^\/v2\/(apps|pods|groups|definitions|deployments|queue|tasks|volumes|secrets|kubernetes|docker|discovery|info)(\/|$)/;
/** Metronome and Chronos routes, which are authorized by job path. */
const JOB_PATHS = /^\/(v0|v1\/(jobs|queue|scheduler)|scheduler)(\/|$)/;

const URI_NOT_FOUND = message(500, "URI not found");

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

/** @param gate null if authentication is disabled */
export async function dispatch(
  services: Services,
  context: ApiContext,
  request: IncomingMessage,
  { path, query }: Target,
  body: Uint8Array,
  gate: Gate | null,
): Promise<Reply> {
  const { method = "GET", headers, url = "/" } = request;
  const match = matchRoute(method, path);
  if (match.kind === "unknown") return URI_NOT_FOUND;
  if (method === "OPTIONS") return optionsReply(match);
  if (match.kind === "other-methods") return message(405, "Method Not Allowed");
  const { route, params } = match;
  if (!isAcceptable(route, headers.accept)) return message(406, "Not Acceptable");
  if (body.length > 0 && !isSupportedContentType(route, headers["content-type"]))
    return message(415, "Unsupported Media Type");
  const badQuery = validateQuery(route, query);
  if (badQuery !== undefined) return badQuery;
  const isByPath = SERVICE_PATHS.test(route.path) || JOB_PATHS.test(route.path);
  const admission = await gate?.admit(request, route.permission, isByPath);
  if (admission?.kind === "rejected") return admission.reply;
  const apiRequest = {
    method,
    path: url.split("?")[0] ?? "/",
    params,
    query,
    body,
    clientIp: clientIpOf(request),
    credential: credentialOf(request),
    origin: `${schemeOf(request)}://${headers.host ?? context.serverInfo.address}`,
  };
  const rights = isByPath ? admission?.rights : undefined;
  try {
    const current = await withNamespaces(context, route);
    if (rights === undefined) return await route.handle(current, apiRequest);
    return await handleAs(rights, { ...current, services }, route, apiRequest);
  } catch (error) {
    if (error instanceof JobForbidden) return errorReply(error.rejection);
    throw error;
  }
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
  services: Services,
  context: ApiContext,
  { rights, method, path, query, body }: LocalRequest,
): Promise<Reply> {
  const match = matchRoute(method, path);
  if (match.kind !== "found") return URI_NOT_FOUND;
  const { route, params } = match;
  const request = {
    ...{ method, path, params, clientIp: "", origin: "" },
    query: new URLSearchParams(query),
    body: Buffer.from(body === undefined ? "" : JSON.stringify(body)),
  };
  const current = await withNamespaces(context, route);
  if (rights === null) return await route.handle(current, request);
  return await handleAs(rights, { ...current, services }, route, request);
}

/** A change sees the latest namespaces, and so does `/v2/info`, with which the CLI validates definitions. */
async function withNamespaces(context: ApiContext, { permission, path }: Route): Promise<ApiContext> {
  const { namespaces: cache, jobs, settings } = context;
  if (cache === undefined) return context;
  if (permission === "change" || path === "/v2/info") await cache.refresh();
  return {
    ...context,
    // Read when the core applies the change, which can be after a further refresh.
    settings: {
      ...settings,
      get namespaces() {
        return cache.current;
      },
    },
    ...(jobs === undefined ? {} : { jobs: namespacedJobs(jobs, () => cache.current) }),
  };
}

async function handleAs(
  rights: Rights,
  context: ApiContext & { readonly services: Services },
  route: Route,
  request: ApiRequest,
): Promise<Reply> {
  const unknown = rights.namespaces.find((name) => !context.settings.namespaces.policies.has(name));
  // Without its policy, a member's service would run unconfined.
  if (route.permission === "change" && unknown !== undefined)
    return message(503, `Cannot read namespace '${unknown}' from the masters; try again`);
  const rejection = checkTarget(rights, route, request);
  if (rejection !== undefined) return errorReply(rejection);
  const services = new RestrictedServices(context.services, rights);
  const jobs = context.jobs === undefined ? {} : { jobs: restrictedJobs(context.jobs, rights) };
  return await route.handle({ ...context, rights, services, ...jobs }, request);
}

/**
 * Rejects a request for a forbidden app, pod or job whether or not it exists, so that the response can name the rule.
 */
function checkTarget(rights: Rights, route: Route, { params: { id } }: ApiRequest): Rejection | undefined {
  const isJob = JOB_PATHS.test(route.path);
  const isService = /^\/v2\/(apps|pods|queue)\//.test(route.path) && id?.endsWith("*") !== true;
  if (id === undefined || !(isJob || isService)) return undefined;
  const path = isJob ? pathOfJob(id) : absolutePath(`/${id}`);
  if (route.permission === "change") return rights.checkChange(path);
  // Clients try a name as an app and as a pod before they try it as a group.
  return !isJob && rights.mayView(`${path}/%`) ? undefined : rights.checkView(path);
}

function optionsReply(match: Exclude<RouteMatch, { kind: "unknown" }>): Reply {
  const methods = match.methods.includes("GET") ? [...new Set(["HEAD", ...match.methods])] : match.methods;
  return {
    status: 200,
    headers: { Allow: [...methods, "OPTIONS"].join(",") },
    content: { kind: "text", type: "application/json", text: "" },
  };
}
