// Terminal sessions in containers for the web UI. The agent's output stream and the body of ATTACH_CONTAINER_INPUT pass
// unchanged through one WebSocket, so the browser reads and writes the agent's own records. The session and the
// WebSocket close together.
import { randomUUID } from "node:crypto";
import type { IncomingMessage, OutgoingHttpHeaders, ServerResponse } from "node:http";
import { type Duplex, pipeline } from "node:stream";
import type { WebSocket, WebSocketServer } from "ws";
import { requestCluster } from "../../contract/cluster-request.ts";
import { refuseUpgrade } from "../agents/upgrade.ts";
import { legacyJson, type Reply, text } from "../http/reply.ts";
import { SESSION_INPUT_BYTES_MAX, SESSION_JOIN_MS_MAX, SESSIONS_WAITING_MAX } from "./limits.ts";
import { type FarEnd, passBack, send } from "./relay.ts";

const JOIN_PATH = "/tepui/v1/pass/sessions/";
const CALLS_PATH = "/api/v1";
const JSON_TYPE = "application/json";
const RECORDS_TYPE = "application/recordio";
/** A WebSocket close code (RFC 6455, 7.4.1). */
const POLICY_VIOLATION = 1008;

interface Launched {
  readonly agent: FarEnd;
  readonly authorization: OutgoingHttpHeaders;
  /** The command's output. */
  readonly output: IncomingMessage;
  readonly timer: NodeJS.Timeout;
}

/** Whether an upgrade request is a browser joining its session. */
export function joinsSession({ url = "", headers }: IncomingMessage): boolean {
  return url.startsWith(JOIN_PATH) && headers.upgrade?.toLowerCase() === "websocket";
}

export class Sessions {
  readonly #date: () => string;
  readonly #waiting: Map<string, Launched> = new Map();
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
    agent: FarEnd,
    call: string,
    { authorization }: OutgoingHttpHeaders,
    response: ServerResponse,
  ): Promise<Reply | null> {
    if (this.#waiting.size >= SESSIONS_WAITING_MAX)
      return text(503, "Too many sessions are waiting to be joined");
    this.#ws ??= await loadWs();
    const shown = authorization === undefined ? {} : { authorization };
    const headers = {
      ...shown,
      ...{ accept: RECORDS_TYPE, "message-accept": JSON_TYPE, "content-type": JSON_TYPE },
    };
    const errand = { method: "POST", path: CALLS_PATH, body: call, headers };
    const output = await send(agent, errand, new AbortController().signal);
    if ("body" in output) return output;
    if (output.statusCode !== 200) {
      passBack(output, response, this.#date());
      return null;
    }
    const id = randomUUID();
    const timer = setTimeout(() => this.#take(id)?.output.destroy(), SESSION_JOIN_MS_MAX);
    output.on("error", () => undefined);
    this.#waiting.set(id, { agent, authorization: shown, output, timer });
    return legacyJson(JSON.stringify({ session: id }), null);
  }

  join(request: IncomingMessage, socket: Duplex, head: Uint8Array): void {
    const launched = this.#take((request.url ?? "").slice(JOIN_PATH.length));
    if (launched === null || this.#ws === null) {
      refuseUpgrade(socket, "404 Not Found");
      return;
    }
    const { server, streamOf } = this.#ws;
    socket.once("close", () => launched.output.destroy());
    server.handleUpgrade(request, socket, Buffer.from(head), (page) =>
      connect(page, streamOf(page), launched),
    );
  }

  endAll(): void {
    for (const id of [...this.#waiting.keys()]) this.#take(id)?.output.destroy();
    for (const page of this.#ws?.server.clients ?? []) page.terminate();
  }

  #take(id: string): Launched | null {
    const launched = this.#waiting.get(id);
    if (launched === undefined) return null;
    this.#waiting.delete(id);
    clearTimeout(launched.timer);
    return launched;
  }
}

async function loadWs() {
  const { WebSocketServer, createWebSocketStream } = await import("ws");
  const server = new WebSocketServer({ noServer: true, maxPayload: SESSION_INPUT_BYTES_MAX });
  return { server, streamOf: (socket: WebSocket) => createWebSocketStream(socket) };
}

function connect(page: WebSocket, stream: Duplex, { agent, authorization, output }: Launched): void {
  const headers = { ...authorization, "content-type": RECORDS_TYPE, "message-content-type": JSON_TYPE };
  const options = { method: "POST", headers, agent: false } as const;
  const input = requestCluster(`http://${agent.address}${CALLS_PATH}`, options, undefined, agent.trust);
  input.once("response", (answer) => {
    answer.resume();
    const { statusCode = 0 } = answer;
    if (statusCode >= 400) page.close(POLICY_VIOLATION, `The agent rejected the input (${statusCode})`);
  });
  page.once("close", () => {
    output.destroy();
    input.destroy();
  });
  pipeline(output, stream, () => undefined);
  pipeline(stream, input, () => undefined);
}
