// The agent's HTTP server: the executor API, the operator API and the legacy endpoints. Mesos' `/slave(1)` path prefix
// is accepted.
import type { IncomingMessage, Server, ServerResponse } from "node:http";
import type { AddressInfo, Socket } from "node:net";
import { AGENT_PATHS, type PathRow } from "../../contract/agent-calls.ts";
import { NO_PATH, RECOVERING, refuse, wrongMethod } from "../../contract/http-replies.ts";
import { newHttpServer } from "../../contract/http-server.ts";
import { type PageGuard, pageGuard } from "../../contract/page-guard.ts";
import { longestRoute } from "../../contract/routes.ts";
import { AGENT_CONNECTIONS_MAX } from "../limits.ts";
import { type AgentApi, type AgentHttpOptions, apiFor, apiOf } from "./api.ts";
import { serveCall } from "./calls.ts";
import { type AgentRealm, enter } from "./entrance.ts";
import { executorEndpoint, hasTokenlessExecutors } from "./executor-route.ts";
import { needsOfPath } from "./needs.ts";
import { operatorEndpoint } from "./operator-calls.ts";
import { PATH_HANDLERS } from "./paths.ts";

export interface AgentHttp {
  /** The bound port. */
  readonly port: number;
  /** Closes all connections. Executors subscribe again when the agent is back. */
  close(): Promise<void>;
}

const connections = { name: "AGENT_CONNECTIONS_MAX", max: AGENT_CONNECTIONS_MAX };

/** Rejects if the address cannot be listened on. */
export async function startAgentHttp(options: AgentHttpOptions): Promise<AgentHttp> {
  const { ownNames = [], allowedHosts = [] } = options;
  const guard = pageGuard({ own: () => ownNames, allowed: allowedHosts });
  const lasting = new WeakSet<Socket>();
  const api = apiOf(options, (request) => letLast(lasting, request));
  const limits = { connections, lasts: (socket: Socket) => lasting.has(socket), tls: options.tls };
  const server = newHttpServer(limits, (request, response) => {
    route(api, guard, request, response).catch((error: unknown) => {
      options.tracer.error("request failed", { path: request.url, error: String(error) });
      response.destroy();
    });
  });
  await listen(server, options);
  const { port } = server.address() as AddressInfo;
  return { port, close: () => close(server) };
}

/** Applies only until the request ends: the connection's next request has a timeout again. */
function letLast(lasting: WeakSet<Socket>, request: IncomingMessage): void {
  const { socket } = request;
  lasting.add(socket);
  request.once("end", () => lasting.delete(socket));
}

function listen(server: Server, options: AgentHttpOptions): Promise<void> {
  return new Promise((resolve, reject) => {
    server.once("error", reject);
    server.listen(options.port, options.host, () => {
      server.off("error", reject);
      server.on("error", (error) => options.tracer.error("agent.http", { reason: error.message }));
      resolve();
    });
  });
}

function close(server: Server): Promise<void> {
  return new Promise((resolve) => {
    server.close(() => resolve());
    server.closeAllConnections();
  });
}

async function route(
  api: AgentApi,
  guard: PageGuard,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  const path = pathOf(request);
  const refusal = guard(request.headers);
  if (refusal !== null) {
    refuse(response, { status: 403, text: refusal });
    return;
  }
  const entered =
    api.access === undefined
      ? null
      : await enter(api.access, request, realmOf(path, request), isOpen(api, path));
  if (entered?.ok === false) {
    refuse(response, entered.error);
    return;
  }
  const own = entered === null ? api : apiFor(api, entered.value);
  if (path === EXECUTOR_PATH) await serveCall(executorEndpoint, own, request, response);
  else if (path === OPERATOR_PATH) await serveCall(operatorEndpoint, own, request, response);
  else await servePath(own, path, request, response);
}

const EXECUTOR_PATH = "/api/v1/executor";
const OPERATOR_PATH = "/api/v1";

function realmOf(path: string, { method = "GET" }: IncomingMessage): AgentRealm {
  if (path === EXECUTOR_PATH) return "executor";
  if (path === "/logging/toggle") return "readwrite";
  return path !== OPERATOR_PATH && (method === "GET" || method === "HEAD") ? "readonly" : "readwrite";
}

function isOpen({ agent }: AgentApi, path: string): boolean {
  if (path === EXECUTOR_PATH) return hasTokenlessExecutors(agent.facts);
  const row: PathRow | undefined = AGENT_PATHS.find((each) => each.path === path);
  return row?.isOpen === true;
}

const ROUTES = new Map(
  [EXECUTOR_PATH, OPERATOR_PATH, ...AGENT_PATHS.map(({ path }) => path)].map((path) => [path, path]),
);

/** Returns the matching route, or the request's path if none matches. */
function pathOf(request: IncomingMessage): string {
  const path = (request.url ?? "/").split("?")[0] ?? "/";
  const own = path.replace(/^\/slave(\(1\)|%281%29)(?=\/)/, "");
  return longestRoute(ROUTES, own)?.route ?? own;
}

function isEarly({ agent }: AgentApi, { wantsRecovery }: PathRow): boolean {
  return wantsRecovery === true && agent.isRecovering;
}

async function servePath(
  api: AgentApi,
  path: string,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  const row = AGENT_PATHS.find((each) => each.path === path);
  const { method = "" } = request;
  if (row === undefined) refuse(response, NO_PATH);
  else if (method !== "GET" && method !== "HEAD") refuse(response, wrongMethod("GET", method));
  else if (isEarly(api, row)) refuse(response, RECOVERING);
  else {
    const refusal = api.visitor?.refusal(needsOfPath(row)) ?? null;
    if (refusal !== null) refuse(response, refusal);
    else await PATH_HANDLERS[row.path](api, request, response);
  }
}
