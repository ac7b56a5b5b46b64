// Credentials for requests to agents. An agent could reuse a password or token elsewhere, so clients send a ticket
// instead: a short-lived token from the masters that only agents accept. Client certificates need no ticket.
import { authorizationHeaders } from "../../../contract/auth/authorization-header.ts";

export type HttpHeaders = Readonly<Record<string, string>>;

export const TICKETS_PATH = "/tepui/v1/tickets";
/** Shorter than a ticket's lifetime. */
const TICKET_REUSE_MS = 4 * 60 * 1_000;

export interface TicketSource {
  /** The headers that authenticate the client to the masters. */
  own(): HttpHeaders;
  /** Posts the body to the leader's TICKETS_PATH. @returns the response's body, or null if its status is 404 */
  request(body: { readonly agent?: string }): Promise<string | null>;
  monotonicMs(): number;
}

/** Returns the headers for the agent at `host:port`, or with null those that all agents accept. */
export type AgentCredentials = (agent: string | null) => Promise<HttpHeaders>;

export function cacheTickets(source: TicketSource): AgentCredentials {
  // Promises, so that concurrent requests share one ticket.
  const tickets = new Map<string | null, { headers: Promise<HttpHeaders>; untilMs: number }>();
  return async (agent) => {
    const own = source.own();
    if (own.Authorization === undefined) return own;
    const cached = tickets.get(agent);
    if (cached !== undefined && cached.untilMs > source.monotonicMs()) return await cached.headers;
    const headers = source
      .request(agent === null ? {} : { agent })
      .then((json) => (json === null ? own : bearerHeaders(json)));
    tickets.set(agent, { headers, untilMs: source.monotonicMs() + TICKET_REUSE_MS });
    headers.catch(() => tickets.delete(agent));
    return await headers;
  };
}

function bearerHeaders(json: string): HttpHeaders {
  const { token } = JSON.parse(json) as { readonly token: string };
  return authorizationHeaders(`Bearer ${token}`);
}
