// Substitute credentials for proxied requests. An agent gets a ticket from the leader instead of the client's secret or
// token, which it could otherwise use against the masters. A client certificate cannot be forwarded, so it is replaced
// by a token.
import { headerOf } from "../../contract/authorization.ts";
import type { Caller } from "../../contract/permissions.ts";
import { err, ok, type Result } from "../../kernel/result.ts";
import { type Reply, text } from "../http/reply.ts";
import { TICKET_USED_MS_MAX, TICKETS_KEPT_MAX } from "./limits.ts";
import { type FarEnd, send } from "./relay.ts";

/** The value of the Authorization header, or the error reply. */
type Shown = Result<string, Reply>;

export interface TicketWanted {
  readonly leader: FarEnd;
  readonly agent: FarEnd;
  /** The client's Authorization header. */
  readonly authorization: string;
}

export class Tickets {
  readonly #known: Map<string, { readonly shown: Promise<Shown>; readonly untilMs: number }> = new Map();
  readonly #tokenFor: (caller: Caller) => Promise<Reply>;

  /** @param tokenFor returns a reply that contains a token for the principal */
  constructor(tokenFor: (caller: Caller) => Promise<Reply>) {
    this.#tokenFor = tokenFor;
  }

  at(wanted: TicketWanted, nowMs: number): Promise<Shown> {
    const key = `${wanted.agent.address} ${wanted.authorization}`;
    return this.#kept(key, nowMs, () => ticketFor(wanted));
  }

  inPlaceOf(caller: Caller, nowMs: number): Promise<Shown> {
    return this.#kept(JSON.stringify([caller.name, caller.role]), nowMs, async () => {
      const reply = await this.#tokenFor(caller);
      return reply.status === 200 ? ok(headerWith(String(reply.body))) : err(reply);
    });
  }

  async #kept(key: string, nowMs: number, make: () => Promise<Shown>): Promise<Shown> {
    const before = this.#known.get(key);
    if (before !== undefined && before.untilMs > nowMs) return await before.shown;
    // A failure, such as the leader crashing during its response, must not be cached.
    const shown = make().catch(() => err(text(503, "The leader did not issue a ticket: try again")));
    this.#known.delete(key);
    this.#known.set(key, { shown, untilMs: nowMs + TICKET_USED_MS_MAX });
    const [oldest] = this.#known.keys();
    if (this.#known.size > TICKETS_KEPT_MAX && oldest !== undefined) this.#known.delete(oldest);
    const found = await shown;
    if (!found.ok) this.#known.delete(key);
    return found;
  }
}

async function ticketFor({ leader, agent, authorization }: TicketWanted): Promise<Shown> {
  const body = JSON.stringify({ agent: agent.address });
  const headers = { authorization, "content-type": "application/json" };
  const errand = { method: "POST", path: "/tepui/v1/tickets", body, headers };
  const answer = await send(leader, errand, new AbortController().signal);
  if ("body" in answer) return err(answer);
  const said = Buffer.concat(await answer.toArray()).toString("utf8");
  // A cluster with an older master does not issue tickets.
  if (answer.statusCode === 404) return ok(authorization);
  if (answer.statusCode !== 200)
    return err(text(503, said || "The leader did not issue a ticket for the agent"));
  return ok(headerWith(said));
}

/** @param json a master's response body that contains a token */
function headerWith(said: string): string {
  const { token } = JSON.parse(said) as { readonly token: string };
  return headerOf({ kind: "bearer", token });
}
