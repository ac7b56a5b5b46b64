// Terminal sessions in containers for the web UI. The agent's output stream and the body of ATTACH_CONTAINER_INPUT pass
// unchanged through one WebSocket, so the browser reads and writes the agent's own records. The session and the
// WebSocket close together.

import { randomUUID } from "node:crypto";
import type { IncomingMessage, OutgoingHttpHeaders, ServerResponse } from "node:http";
import { type Duplex, pipeline } from "node:stream";
import type { WebSocket, WebSocketServer } from "ws";
import type { Principal } from "../../contract/auth/permissions.ts";
import { requestCluster } from "../../http/client.ts";
import { sharedOwner } from "../../http/connections/owners.ts";
import { connections } from "../../http/connections/process-pool.ts";
import { rejectUpgrade } from "../agents/upgrade.ts";
import { legacyJson, type Reply, text } from "../http/reply.ts";
import { NamespaceSlots } from "../namespace-slots.ts";
import {
  NAMESPACE_SESSIONS_WAITING_MAX,
  SESSION_INPUT_BYTES_MAX,
  SESSION_JOIN_TIMEOUT_MS,
  SESSIONS_WAITING_MAX,
} from "./limits.ts";
import { relayResponse, sendUpstream, type Upstream } from "./relay.ts";

const JOIN_PATH = "/tepui/v1/pass/sessions/";
const CALLS_PATH = "/api/v1";
const JSON_TYPE = "application/json";
const RECORDS_TYPE = "application/recordio";
/** A WebSocket close code (RFC 6455, 7.4.1). */
const POLICY_VIOLATION = 1008;

interface PendingSession {
  readonly agent: Upstream;
  readonly authorization: OutgoingHttpHeaders;
  /** The command's output. */
  readonly output: IncomingMessage;
  readonly timer: NodeJS.Timeout;
  readonly freeSlot: () => void;
}

/** Whether an upgrade request is a browser joining its session. */
export function isSessionUpgrade({ url = "", headers }: IncomingMessage): boolean {
  return url.startsWith(JOIN_PATH) && headers.upgrade?.toLowerCase() === "websocket";
}

export class TerminalSessions {
  readonly #date: () => string;
  readonly #waiting: Map<string, PendingSession> = new Map();
  readonly #slots = new NamespaceSlots(NAMESPACE_SESSIONS_WAITING_MAX);
  /** Loaded on the first session, because most masters never have one. */
  #ws: { readonly server: WebSocketServer; readonly streamOf: (socket: WebSocket) => Duplex } | null = null;

  constructor(date: () => string) {
    this.#date = date;
  }

  /**
   * Replies with a secret, single-use session id for the browser to join. Returns null if the agent's error response
   * was relayed instead.
   */
  async launch(
    agent: Upstream,
    call: string,
    { authorization }: OutgoingHttpHeaders,
    response: ServerResponse,
    client: Principal | null,
  ): Promise<Reply | null> {
    const freeSlot = this.#waiting.size < SESSIONS_WAITING_MAX ? this.#slots.take(client) : null;
    if (freeSlot === null) return text(503, "Too many sessions are waiting to be joined");
    const authHeaders = authorization === undefined ? {} : { authorization };
    const id = randomUUID();
    try {
      const output = await this.#start(agent, call, authHeaders);
      if ("body" in output) return output;
      if (output.statusCode !== 200) {
        relayResponse(output, response, this.#date());
        return null;
      }
      const timer = setTimeout(() => this.#take(id)?.output.destroy(), SESSION_JOIN_TIMEOUT_MS);
      output.on("error", () => undefined);
      this.#waiting.set(id, { agent, authorization: authHeaders, output, timer, freeSlot });
      return legacyJson(JSON.stringify({ session: id }), null);
    } finally {
      if (!this.#waiting.has(id)) freeSlot();
    }
  }

  async #start(agent: Upstream, call: string, authHeaders: OutgoingHttpHeaders) {
    this.#ws ??= await loadWs();
    const headers = {
      ...authHeaders,
      accept: RECORDS_TYPE,
      "message-accept": JSON_TYPE,
      "content-type": JSON_TYPE,
    };
    const upstreamRequest = { method: "POST", path: CALLS_PATH, body: call, headers };
    return await sendUpstream(agent, upstreamRequest, new AbortController().signal);
  }

  join(request: IncomingMessage, socket: Duplex, head: Uint8Array): void {
    const session = this.#take((request.url ?? "").slice(JOIN_PATH.length));
    if (session === null || this.#ws === null) {
      rejectUpgrade(socket, "404 Not Found");
      return;
    }
    connections.assign(socket, sharedOwner("terminals of the web UI"));
    const { server, streamOf } = this.#ws;
    socket.once("close", () => session.output.destroy());
    server.handleUpgrade(request, socket, Buffer.from(head), (webSocket) =>
      connect(webSocket, streamOf(webSocket), session),
    );
  }

  endAll(): void {
    for (const id of [...this.#waiting.keys()]) this.#take(id)?.output.destroy();
    for (const webSocket of this.#ws?.server.clients ?? []) webSocket.terminate();
  }

  #take(id: string): PendingSession | null {
    const session = this.#waiting.get(id);
    if (session === undefined) return null;
    this.#waiting.delete(id);
    clearTimeout(session.timer);
    session.freeSlot();
    return session;
  }
}

async function loadWs() {
  const { WebSocketServer, createWebSocketStream } = await import("ws");
  const server = new WebSocketServer({ noServer: true, maxPayload: SESSION_INPUT_BYTES_MAX });
  return { server, streamOf: (socket: WebSocket) => createWebSocketStream(socket) };
}

function connect(
  webSocket: WebSocket,
  stream: Duplex,
  { agent, authorization, output }: PendingSession,
): void {
  const headers = { ...authorization, "content-type": RECORDS_TYPE, "message-content-type": JSON_TYPE };
  const options = { method: "POST", headers, agent: false } as const;
  const input = requestCluster(`http://${agent.address}${CALLS_PATH}`, options, undefined, agent.trust);
  input.once("response", (response) => {
    response.resume();
    const { statusCode = 0 } = response;
    if (statusCode >= 400) webSocket.close(POLICY_VIOLATION, `The agent rejected the input (${statusCode})`);
  });
  webSocket.once("close", () => {
    output.destroy();
    input.destroy();
  });
  pipeline(output, stream, () => undefined);
  pipeline(stream, input, () => undefined);
}
