// Requests to agents, with tickets in place of the user's password or token.
import type { IncomingMessage } from "node:http";
import { authorizationHeaders } from "../../contract/auth/authorization-header.ts";
import { AgentClient } from "../../frameworks/sdk/agent/client.ts";
import { type AgentCredentials, cacheTickets, TICKETS_PATH } from "../../frameworks/sdk/agent/tickets.ts";
import { trustFromEnvironment } from "../../http/client.ts";
import { errorMessage } from "../../kernel/errors.ts";
import { parseApiAddress } from "../flags/common-settings.ts";
import { expectOk, type RequestOptions, requestJson, requestStream } from "./http.ts";
import { requestLeader } from "./masters.ts";

const LEADER_TIMEOUT_MS = 10_000;

export const credentialsFor: AgentCredentials = cacheTickets({
  own: () => authorizationHeaders(),
  request: requestTicket,
  monotonicMs: () => performance.now(),
});

/** The client that the SDK's functions for agents take. */
export function agentClient(): AgentClient {
  return new AgentClient(trustFromEnvironment(), credentialsFor);
}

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

/** Its `cause` is the socket's error. */
export class AgentUnreachableError extends Error {}

export async function streamFromAgent(
  agent: string,
  path: string,
  options: RequestOptions,
): Promise<IncomingMessage> {
  const credentials = await credentialsFor(agent);
  return await requestStream(`http://${agent}${path}`, { ...options, credentials }).catch(
    (cause: unknown) => {
      if (options.signal?.aborted === true) throw cause;
      throw new AgentUnreachableError(`cannot reach agent ${agent}: ${errorMessage(cause)}`, { cause });
    },
  );
}

async function requestTicket(body: object): Promise<string | null> {
  // `useLogin` has set this variable to the masters of the current command.
  const masters = (process.env.TEPUI_MASTER ?? "").split(",").filter(Boolean).map(parseApiAddress);
  const target = { masters, deadlineMs: performance.now() + LEADER_TIMEOUT_MS };
  // Nobody can use a ticket whose response was lost, and it expires within minutes.
  const response = await requestLeader(target, TICKETS_PATH, { method: "POST", body, idempotent: true });
  return response.status === 404 ? null : expectOk(response);
}
