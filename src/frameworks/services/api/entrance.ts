// Dispatches a request to its route, after the checks that all routes share, in Marathon's order.
import type { IncomingMessage } from "node:http";
import { pathOfJob } from "../../../contract/service-rules.ts";
import { JobForbidden, restrictedJobs } from "../../jobs/api/restricted.ts";
import { absolutePath, type Refusal } from "../definitions/index.ts";
import type { Services } from "../parts.ts";
import type { Gate } from "./access.ts";
import type { ApiContext } from "./context.ts";
import { queryRefusal } from "./ignored-input.ts";
import { isAcceptable, isReadable } from "./media-types.ts";
import { message, type Reply, refused } from "./reply.ts";
import { type ApiRequest, clientIpOf, schemeOf } from "./request.ts";
import { RestrictedServices } from "./restricted.ts";
import type { Rights } from "./rights.ts";
import type { Route } from "./routes.ts";
import { type Routed, routed } from "./routing.ts";

export interface Target {
  /** Percent-decoded, with repeated slashes collapsed, because clients request `/v2/apps//id`. */
  readonly path: string;
  readonly query: URLSearchParams;
}

/** Routes that are authorized by service path. Includes `info`, which clients read before they deploy. */
const BY_PATH = /^\/v2\/(apps|pods|groups|deployments|queue|tasks|volumes|secrets|info)(\/|$)/;
/** Metronome and Chronos routes, which are authorized by job path. */
const OF_JOBS = /^\/(v0|v1\/(jobs|queue|scheduler)|scheduler)(\/|$)/;

const UNKNOWN = message(500, "URI not found");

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
export async function enter(
  services: Services,
  context: ApiContext,
  request: IncomingMessage,
  { path, query }: Target,
  body: Uint8Array,
  gate: Gate | null,
): Promise<Reply> {
  const { method = "GET", headers, url = "/" } = request;
  const found = routed(method, path);
  if (found.kind === "unknown") return UNKNOWN;
  if (method === "OPTIONS") return options(found);
  if (found.kind === "other-methods") return message(405, "Method Not Allowed");
  const { route, named } = found;
  if (!isAcceptable(route, headers.accept)) return message(406, "Not Acceptable");
  if (body.length > 0 && !isReadable(route, headers["content-type"]))
    return message(415, "Unsupported Media Type");
  const badQuery = queryRefusal(route, query);
  if (badQuery !== undefined) return badQuery;
  const isByPath = BY_PATH.test(route.path) || OF_JOBS.test(route.path);
  const admission = await gate?.admit(request, route.permission, isByPath);
  if (admission?.kind === "refused") return admission.reply;
  const asked = {
    method,
    path: url.split("?")[0] ?? "/",
    named,
    query,
    body,
    clientIp: clientIpOf(request),
    origin: `${schemeOf(request)}://${headers.host ?? context.about.address}`,
  };
  if (admission === undefined || !isByPath) return await route.handle(context, asked);
  return await handleAs(admission.rights, { ...context, services }, route, asked);
}

async function handleAs(
  rights: Rights,
  context: ApiContext & { readonly services: Services },
  route: Route,
  request: ApiRequest,
): Promise<Reply> {
  const refusal = refusalOfTarget(rights, route, request);
  if (refusal !== undefined) return refused(refusal);
  const services = new RestrictedServices(context.services, rights);
  const jobs = context.jobs === undefined ? {} : { jobs: restrictedJobs(context.jobs, rights) };
  try {
    return await route.handle({ ...context, rights, services, ...jobs }, request);
  } catch (error) {
    if (error instanceof JobForbidden) return refused(error.refusal);
    throw error;
  }
}

/**
 * Rejects a request for a forbidden app, pod or job whether or not it exists, so that the response can name the rule.
 */
function refusalOfTarget(rights: Rights, route: Route, { named: { id } }: ApiRequest): Refusal | undefined {
  const isJob = OF_JOBS.test(route.path);
  const isService = /^\/v2\/(apps|pods|queue)\//.test(route.path) && id?.endsWith("*") !== true;
  if (id === undefined || !(isJob || isService)) return undefined;
  const path = isJob ? pathOfJob(id) : absolutePath(`/${id}`);
  if (route.permission === "change") return rights.refusalToChange(path);
  // Clients try a name as an app and as a pod before they try it as a group.
  return !isJob && rights.maySee(`${path}/%`) ? undefined : rights.refusalToSee(path);
}

function options(found: Exclude<Routed, { kind: "unknown" }>): Reply {
  const methods = found.methods.includes("GET") ? [...new Set(["HEAD", ...found.methods])] : found.methods;
  return {
    status: 200,
    headers: { Allow: [...methods, "OPTIONS"].join(",") },
    content: { kind: "text", type: "application/json", text: "" },
  };
}
