// Requests to agents. An agent could reuse the user's password or token elsewhere, so the CLI sends a ticket instead: a
// short-lived token from the masters that only agents accept. Client certificates need no ticket.
import type { ClientRequest, IncomingMessage } from "node:http";
import { authorizationHeaders } from "../../contract/auth/authorization-header.ts";
import { parseApiAddress } from "../flags/common-settings.ts";
import {
  expectOk,
  type HttpHeaders,
  openRequest,
  type RequestOptions,
  request,
  requestJson,
  requestStream,
} from "./http.ts";
import { findLeader } from "./masters.ts";

/** Shorter than a ticket's lifetime. */
const TICKET_REUSE_MS = 4 * 60 * 1_000;
const LEADER_TIMEOUT_MS = 10_000;

interface Ticket {
  /** A promise, so that concurrent requests share one ticket. */
  readonly headers: Promise<HttpHeaders>;
  readonly untilMs: number;
}

/** Keyed by the agent's `host:port`, or null for the ticket that all agents accept. */
const tickets: Map<string | null, Ticket> = new Map();

/** @param isFanOut the command queries many agents, so one ticket is used for all of them */
export async function queryAgent(
  agent: string,
  path: string,
  body?: object,
  isFanOut = false,
): Promise<unknown> {
  const credentials = await credentialsFor(isFanOut ? null : agent);
  return await requestJson(`http://${agent}${path}`, { body, credentials });
}

export async function streamFromAgent(
  agent: string,
  path: string,
  options: RequestOptions,
): Promise<IncomingMessage> {
  return await requestStream(`http://${agent}${path}`, {
    ...options,
    credentials: await credentialsFor(agent),
  });
}

/** Starts a POST whose body the caller streams. */
export async function streamToAgent(
  agent: string,
  path: string,
  headers: HttpHeaders,
): Promise<ClientRequest> {
  const credentials = await credentialsFor(agent);
  return openRequest(`http://${agent}${path}`, { method: "POST", headers, credentials, timeoutMs: 0 });
}

/** @param agent null for a ticket that all agents accept */
export async function credentialsFor(agent: string | null): Promise<HttpHeaders> {
  const own = authorizationHeaders();
  if (own.Authorization === undefined) return own;
  const cached = tickets.get(agent);
  if (cached !== undefined && cached.untilMs > performance.now()) return await cached.headers;
  const headers = fetchTicket(agent).then((ticket) => ticket ?? own);
  tickets.set(agent, { headers, untilMs: performance.now() + TICKET_REUSE_MS });
  headers.catch(() => tickets.delete(agent));
  return await headers;
}

/** Null if the masters do not issue tickets. */
async function fetchTicket(agent: string | null): Promise<HttpHeaders | null> {
  // `useLogin` has set this variable to the masters of the current command.
  const masters = (process.env.TEPUI_MASTER ?? "").split(",").filter(Boolean).map(parseApiAddress);
  const leader = await findLeader({ masters, deadlineMs: performance.now() + LEADER_TIMEOUT_MS });
  const response = await request(`http://${leader}/tepui/v1/tickets`, {
    body: agent === null ? {} : { agent },
  });
  if (response.status === 404) return null;
  const { token } = JSON.parse(expectOk(response)) as { readonly token: string };
  return authorizationHeaders(`Bearer ${token}`);
}
