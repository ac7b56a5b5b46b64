// The allowlist of requests that a master proxies for the web UI. The upstream server authorizes them.
import type { AgentCallName } from "../../contract/calls/agent-calls.ts";
import type { KnownCallType } from "../../contract/calls/master-calls.ts";
import { LOGS_PATH } from "../../contract/task-logs.ts";
import type { MasterCallType } from "../../contract/types.ts";

export type UpstreamKind = "leader" | "masters" | "agents" | "services";

/** The path of the operator API on masters and agents. */
const CALLS_PATH = "/api/v1";

const LEADER_CALLS: readonly KnownCallType<MasterCallType>[] = [
  "DRAIN_AGENT",
  "DEACTIVATE_AGENT",
  "REACTIVATE_AGENT",
  "TEARDOWN",
  "GET_MAINTENANCE_SCHEDULE",
  "GET_MAINTENANCE_STATUS",
  "UPDATE_MAINTENANCE_SCHEDULE",
  "START_MAINTENANCE",
  "STOP_MAINTENANCE",
];

const AGENT_CALLS: readonly AgentCallName[] = [
  "LIST_FILES",
  "READ_FILE",
  "GET_CONTAINERS",
  "KILL_CONTAINER",
  "WAIT_CONTAINER",
];

const CALLS: Readonly<Record<UpstreamKind, readonly string[]>> = {
  leader: LEADER_CALLS,
  masters: [],
  agents: AGENT_CALLS,
  services: [],
};

const PATHS: Readonly<Record<UpstreamKind, readonly string[]>> = {
  leader: [
    ...["GET /tasks", "POST /tepui/v1/can-i", "POST /tepui/v1/login", "DELETE /tepui/v1/login"],
    ...["GET /tepui/v1/tokens", "POST /tepui/v1/tokens", "DELETE /tepui/v1/tokens"],
    ...["GET /tepui/v1/volumes", "GET /tepui/v1/drains", "POST /tepui/v1/drains"],
  ],
  agents: ["GET /files/download", `GET ${LOGS_PATH}`],
  masters: ["GET /tepui/v1/status"],
  services: ["GET /v2/volumes", "GET /v2/info"],
};

/** All methods and subpaths are allowed. */
const NAMESPACES_PATH = "/tepui/v1/namespaces";

/** The REST API of services and jobs. All methods and subpaths are allowed. */
const SERVICES_PATHS = [
  ...["/v2/apps", "/v2/pods", "/v2/groups", "/v2/definitions", "/v2/deployments", "/v2/queue", "/v2/tasks"],
  ...["/v2/canaries", "/v2/outcomes", "/v2/rollbacks", "/v1/jobs", "/v1/queue"],
  ...["/v2/secrets", "/v2/secret-versions", "/v2/secret-rollouts", "/v2/applications"],
];

export interface ProxyRequest {
  readonly method: string;
  /** Normalized, without `..` segments. */
  readonly path: string;
  readonly body: string;
}

/** Returns a description of the request if it is not on the allowlist, otherwise null. */
export function checkAllowlist(
  upstreamKind: UpstreamKind,
  { method, path, body }: ProxyRequest,
): string | null {
  const name = `${method} ${path}`;
  if (PATHS[upstreamKind].includes(name)) return null;
  const isServicesPath = SERVICES_PATHS.some((each) => path === each || path.startsWith(`${each}/`));
  if (upstreamKind === "services") return isServicesPath ? null : name;
  if (upstreamKind === "leader" && `${path}/`.startsWith(`${NAMESPACES_PATH}/`)) return null;
  if (name !== `POST ${CALLS_PATH}`) return name;
  const type = callTypeOf(body);
  return CALLS[upstreamKind].includes(type) ? null : `the call '${type}'`;
}

/** Whether a request to the leader or the services changes nothing. */
export function isRead({ method, path, body }: ProxyRequest): boolean {
  return (
    method === "GET" ||
    path === "/tepui/v1/can-i" ||
    (path === CALLS_PATH && callTypeOf(body).startsWith("GET_"))
  );
}

/** Returns the call's type, or "" if the body is not a call. */
export function callTypeOf(body: string): string {
  try {
    const call = JSON.parse(body) as { readonly type?: unknown } | null;
    return typeof call?.type === "string" ? call.type : "";
  } catch {
    return "";
  }
}
