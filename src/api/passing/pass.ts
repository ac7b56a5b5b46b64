// /tepui/v1/pass/…: the web UI talks only to the master that served it, which proxies requests to the leader, the
// agents and the services. The upstream authorizes each request by the client's Authorization header or, on agents, by
// a ticket.
import type { IncomingMessage, ServerResponse } from "node:http";
import type { AgentCallName } from "../../contract/agent-calls.ts";
import type { Caller } from "../../contract/permissions.ts";
import { err, ok, type Result } from "../../kernel/result.ts";
import type { ApiContext } from "../context.ts";
import { forbidden, type Reply, text } from "../http/reply.ts";
import type { PathRequest } from "../paths/request.ts";
import { type Place, typeIn, unknownIn } from "./allowed.ts";
import { farEndOf } from "./far-ends.ts";
import { type FarEnd, passBack, send, sentHeaders } from "./relay.ts";

const FORM = /^\/(?:(leader|services)|(agents)\/([^/]+))(\/.*)$/;
/**
 * On an agent: starts a command in a container, or attaches to its terminal. The browser then joins the session over a
 * WebSocket.
 */
const SESSIONS_PATH = "/sessions";
const SESSION_CALLS: readonly string[] = [
  "LAUNCH_NESTED_CONTAINER_SESSION",
  "ATTACH_CONTAINER_OUTPUT",
] satisfies readonly AgentCallName[];

export async function passOn(
  context: ApiContext,
  { rest, method, query, body, caller }: PathRequest,
  { request, response }: { readonly request: IncomingMessage; readonly response: ServerResponse },
): Promise<Reply | null> {
  const [, lone, agents, id = "", below = ""] = FORM.exec(rest) ?? [];
  const place = (lone ?? agents) as Place | undefined;
  if (place === undefined) return text(404, "Expecting leader/…, agents/ID/… or services/…");
  // Normalizes the path as the upstream would.
  const { pathname: path } = new URL(`http://far${below}`);
  const isSession = place === "agents" && `${method} ${path}` === `POST ${SESSIONS_PATH}`;
  const isKnown = isSession && SESSION_CALLS.includes(typeIn(body));
  const unknown = isKnown ? null : unknownIn(place, { method, path, body });
  if (unknown !== null) return text(404, `Masters do not proxy ${unknown}`);
  const farEnd = farEndOf(context, place, id, caller !== null);
  if (!farEnd.ok) return farEnd.error;
  const shown =
    caller === null ? null : await authorizationAt(context, { place, farEnd: farEnd.value }, request, caller);
  if (shown?.ok === false) return shown.error;
  const headers = { ...sentHeaders(request), ...(shown === null ? {} : { authorization: shown.value }) };
  if (isSession) return await context.sessions.launch(farEnd.value, body, headers, response);
  const over = new AbortController();
  response.once("close", () => over.abort());
  const words = query.size === 0 ? "" : `?${query}`;
  const answer = await send(farEnd.value, { method, path: path + words, body, headers }, over.signal);
  if ("body" in answer) return answer;
  const { statusCode = 0 } = answer;
  if (statusCode >= 300 && statusCode < 400) {
    answer.destroy();
    return text(503, "The leader has changed: try again");
  }
  passBack(answer, response, context.date());
  return null;
}

/** Returns the Authorization header to send upstream for an authenticated client. */
async function authorizationAt(
  context: ApiContext,
  { place, farEnd }: { readonly place: Place; readonly farEnd: FarEnd },
  { headers }: IncomingMessage,
  caller: Caller,
): Promise<Result<string, Reply>> {
  const own =
    headers.authorization === undefined ? await byCertificate(context, caller) : ok(headers.authorization);
  return own.ok && place === "agents" ? await ticketOf(context, farEnd, own.value) : own;
}

/** Only the leader can issue a token in place of a client certificate. */
async function byCertificate(context: ApiContext, caller: Caller): Promise<Result<string, Reply>> {
  if (!context.isLeading()) return err(forbidden(BY_CERTIFICATE));
  return await context.tickets.inPlaceOf(caller, context.clock.monotonicMs());
}

async function ticketOf(
  context: ApiContext,
  agent: FarEnd,
  authorization: string,
): Promise<Result<string, Reply>> {
  const leader = farEndOf(context, "leader", "");
  if (!leader.ok) return leader;
  return await context.tickets.at(
    { leader: leader.value, agent, authorization },
    context.clock.monotonicMs(),
  );
}

const BY_CERTIFICATE =
  "You authenticated with a certificate, for which only the leader can proxy requests: use the leader's web UI, or sign in with a principal and secret";
