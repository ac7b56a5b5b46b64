// The way of a request to its row in the table of routes: what holds for all of them is checked here, in Marathon's order.
import type { IncomingMessage } from "node:http";
import type { Services } from "../parts.ts";
import type { Gate } from "./access.ts";
import type { ApiContext } from "./context.ts";
import { queryRefusal } from "./ignored-input.ts";
import { isAcceptable, isReadable } from "./media-types.ts";
import { message, type Reply } from "./reply.ts";
import { clientIpOf, schemeOf } from "./request.ts";
import { RestrictedServices } from "./restricted.ts";
import { type Routed, routed } from "./routing.ts";

export interface Target {
  /** Decoded, and without slashes that follow each other: clients ask for `/v2/apps//id`. */
  readonly path: string;
  readonly query: URLSearchParams;
}

/** Single services, which callers may have rights to one by one. */
const BY_PATH = /^\/v2\/(apps|pods|groups|deployments|queue|tasks)(\/|$)/;

const UNKNOWN = message(500, "URI not found");

/** Null if it is not well encoded. */
export function targetOf({ url = "/" }: IncomingMessage): Target | null {
  const [path = "/", ...query] = url.split("?");
  try {
    const decoded = decodeURIComponent(path).replaceAll(/\/{2,}/g, "/");
    return { path: decoded, query: new URLSearchParams(query.join("?")) };
  } catch {
    return null;
  }
}

/** @param gate null where nobody is asked who they are */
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
  const admission = await gate?.admit(request, route.permission, BY_PATH.test(route.path));
  if (admission?.kind === "refused") return admission.reply;
  const { rights } = admission ?? {};
  const own =
    rights === undefined ? context : { ...context, services: new RestrictedServices(services, rights) };
  return await route.handle(own, {
    method,
    path: url.split("?")[0] ?? "/",
    named,
    query,
    body,
    clientIp: clientIpOf(request),
    origin: `${schemeOf(request)}://${headers.host ?? context.about.address}`,
  });
}

function options(found: Exclude<Routed, { kind: "unknown" }>): Reply {
  const methods = found.methods.includes("GET") ? [...new Set(["HEAD", ...found.methods])] : found.methods;
  return {
    status: 200,
    headers: { Allow: [...methods, "OPTIONS"].join(",") },
    content: { kind: "text", type: "application/json", text: "" },
  };
}
