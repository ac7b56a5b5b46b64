// The master's HTTP API as a table: each call's and endpoint's request format, required permissions and response
// format. The handlers are in src/api, where an entry without a handler is a compile error.
import { type CallForm, list, order, question, type Row, view } from "./call-rows.ts";
import type { Permission } from "./permissions.ts";
import type { MasterCallType, SchedulerCallType } from "./types.ts";

/** Any call type except UNKNOWN. */
export type Named<Type extends string> = Exclude<Type, "UNKNOWN">;

export interface SchedulerRow extends CallForm {
  /** Unauthorized operations fail individually, with a task or operation status. The others are applied. */
  readonly failsInPart?: true;
}

/**
 * POST /api/v1/scheduler. Independently of these permissions, the client must be the framework that it claims to be.
 */
export const SCHEDULER_CALLS: Readonly<Record<Named<SchedulerCallType>, SchedulerRow>> = {
  SUBSCRIBE: { ...question("register_frameworks"), answer: "records" },
  TEARDOWN: { ...order(), part: "none" },
  ACCEPT: {
    ...order(
      "run_tasks",
      "reserve_resources",
      "unreserve_resources",
      "create_volumes",
      "destroy_volumes",
      "resize_volumes",
    ),
    failsInPart: true,
  },
  DECLINE: order(),
  REVIVE: { ...order(), part: "optional" },
  KILL: order(),
  SHUTDOWN: order(),
  ACKNOWLEDGE: order(),
  RECONCILE: order(),
  MESSAGE: order(),
  REQUEST: order(),
  SUPPRESS: { ...order(), part: "optional" },
  ACCEPT_INVERSE_OFFERS: order(),
  DECLINE_INVERSE_OFFERS: order(),
  ACKNOWLEDGE_OPERATION_STATUS: order(),
  RECONCILE_OPERATIONS: order(),
  UPDATE_FRAMEWORK: order("register_frameworks"),
};

const WHOLE_STATE = [
  "view_frameworks",
  "view_tasks",
  "view_executors",
  "view_roles",
] as const satisfies readonly Permission[];

/** POST /api/v1 */
export const MASTER_CALLS: Readonly<Record<Named<MasterCallType>, CallForm>> = {
  GET_HEALTH: view(),
  GET_FLAGS: view("view_flags"),
  GET_VERSION: view(),
  GET_METRICS: question(),
  GET_LOGGING_LEVEL: view(),
  SET_LOGGING_LEVEL: order("set_log_level"),
  LIST_FILES: question("access_mesos_logs"),
  READ_FILE: question("access_mesos_logs"),
  GET_STATE: list(...WHOLE_STATE),
  GET_AGENTS: list("view_roles", "view_tasks"),
  GET_FRAMEWORKS: list(...WHOLE_STATE),
  GET_EXECUTORS: list("view_frameworks", "view_executors"),
  GET_TASKS: list("view_frameworks", "view_tasks"),
  GET_ROLES: list("view_roles"),
  GET_WEIGHTS: list("view_roles"),
  UPDATE_WEIGHTS: order("update_weights"),
  GET_MASTER: view(),
  SUBSCRIBE: { ...list(...WHOLE_STATE), answer: "records" },
  RESERVE_RESOURCES: order("reserve_resources", "unreserve_resources"),
  UNRESERVE_RESOURCES: order("unreserve_resources"),
  CREATE_VOLUMES: order("create_volumes"),
  DESTROY_VOLUMES: order("destroy_volumes"),
  GROW_VOLUME: order("resize_volumes"),
  SHRINK_VOLUME: order("resize_volumes"),
  GET_MAINTENANCE_STATUS: list("get_maintenance_statuses"),
  GET_MAINTENANCE_SCHEDULE: list("get_maintenance_schedules"),
  UPDATE_MAINTENANCE_SCHEDULE: order("update_maintenance_schedules"),
  START_MAINTENANCE: order("start_maintenances"),
  STOP_MAINTENANCE: order("stop_maintenances"),
  GET_QUOTA: list("get_quotas"),
  SET_QUOTA: order("update_quotas"),
  REMOVE_QUOTA: order("update_quotas"),
  UPDATE_QUOTA: order("update_quotas"),
  TEARDOWN: order("teardown_frameworks"),
  GET_OPERATIONS: list("view_roles", "view_tasks"),
  DRAIN_AGENT: order("drain_agents"),
  DEACTIVATE_AGENT: order("deactivate_agents"),
  REACTIVATE_AGENT: order("reactivate_agents"),
  MARK_AGENT_GONE: order("mark_agents_gone"),
};

interface AnyPathRow extends Row {
  /** `leader`: other masters redirect to the leader. `each`: every master serves it locally. */
  readonly by: "leader" | "each";
  /** Requires no authentication. */
  readonly isOpen?: true;
}

/** A read-only endpoint. */
export interface ReadRow extends AnyPathRow {
  /** The response is not filtered, so the principal needs the permission for all objects of the kind. */
  readonly isOfAll?: true;
  /**
   * The request concerns one principal's objects: those of the `owner` query parameter, by default the client's own.
   */
  readonly isOfOwner?: true;
  readonly does?: never;
}

/** A legacy endpoint for an operator API call, with the same permissions. */
export interface CallPathRow extends AnyPathRow {
  readonly does: Named<MasterCallType>;
}

export type PathRow = ReadRow | CallPathRow;

/** `ANY`: on read-only endpoints Mesos treats every method as GET. */
export type PathMethod = "ANY" | "GET" | "POST" | "PUT" | "DELETE";

/** The legacy endpoints and Tepui's own endpoints. Each is also served under `/master`. */
export const MASTER_PATHS = {
  "ANY /health": { by: "each", isOpen: true, needs: [] },
  "ANY /version": { by: "each", isOpen: true, needs: [] },
  "ANY /redirect": { by: "each", isOpen: true, needs: [] },
  "ANY /flags": { by: "each", needs: ["view_flags"] },
  "ANY /state": { by: "leader", ...shows("GET_STATE"), needs: [...WHOLE_STATE, "view_flags"] },
  "ANY /state-summary": { by: "leader", ...shows("GET_STATE") },
  "ANY /slaves": { by: "leader", ...shows("GET_AGENTS") },
  "ANY /frameworks": { by: "leader", ...shows("GET_FRAMEWORKS") },
  "ANY /tasks": { by: "leader", ...shows("GET_TASKS") },
  "ANY /roles": { by: "leader", ...shows("GET_ROLES") },
  "ANY /help": { by: "each", needs: ["get_endpoints"] },
  "ANY /logging/toggle": { by: "each", needs: ["get_endpoints", "set_log_level"] },
  "ANY /system/stats.json": { by: "each", needs: ["get_endpoints"] },
  "ANY /files/browse": { by: "each", needs: ["access_mesos_logs"] },
  "ANY /files/read": { by: "each", needs: ["access_mesos_logs"] },
  "ANY /files/download": { by: "each", needs: ["access_mesos_logs"] },
  "ANY /files/debug": { by: "each", needs: ["get_endpoints"] },
  "GET /weights": { by: "leader", ...shows("GET_WEIGHTS") },
  "PUT /weights": does("UPDATE_WEIGHTS"),
  "GET /quota": { by: "leader", ...shows("GET_QUOTA") },
  "POST /quota": does("SET_QUOTA"),
  "DELETE /quota": does("REMOVE_QUOTA"),
  "POST /reserve": does("RESERVE_RESOURCES"),
  "POST /unreserve": does("UNRESERVE_RESOURCES"),
  "POST /create-volumes": does("CREATE_VOLUMES"),
  "POST /destroy-volumes": does("DESTROY_VOLUMES"),
  "GET /maintenance/schedule": { by: "leader", ...shows("GET_MAINTENANCE_SCHEDULE") },
  "POST /maintenance/schedule": does("UPDATE_MAINTENANCE_SCHEDULE"),
  "GET /maintenance/status": { by: "leader", ...shows("GET_MAINTENANCE_STATUS") },
  "POST /machine/down": does("START_MAINTENANCE"),
  "POST /machine/up": does("STOP_MAINTENANCE"),
  /** Metrics in the Prometheus text format, and under Mesos' names. */
  "ANY /metrics": { by: "each", needs: ["get_endpoints"] },
  "ANY /metrics/snapshot": { by: "each", needs: ["get_endpoints"] },
  "POST /teardown": does("TEARDOWN"),
  /** The master's view of itself and its Raft group. Clients use it to find the leader. */
  "ANY /tepui/v1/status": { by: "each", needs: [] },
  /** The commit index. Followers request it before they serve a read. */
  "GET /tepui/v1/committed": { by: "leader", isOpen: true, needs: [] },
  "GET /tepui/v1/members": { by: "leader", needs: ["get_endpoints"] },
  "POST /tepui/v1/members": { by: "leader", needs: ["change_members"] },
  "ANY /tepui/v1/why": { by: "leader", needs: ["view_roles"], isOfAll: true },
  /** The web UI's static files. The UI makes its API requests with the user's credentials. */
  "GET /ui": { by: "each", isOpen: true, needs: [] },
  /** A path prefix: the cluster state at any log position. */
  "GET /tepui/v1/history": { by: "each", needs: ["view_roles"], isOfAll: true },
  /** A path prefix: the web UI's proxy. The upstream authorizes each request; see src/api/proxy. */
  "GET /tepui/v1/pass": { by: "each", needs: [] },
  "POST /tepui/v1/pass": { by: "each", needs: [] },
  "PUT /tepui/v1/pass": { by: "each", needs: [] },
  "DELETE /tepui/v1/pass": { by: "each", needs: [] },
  "GET /tepui/v1/whoami": { by: "each", needs: [] },
  "POST /tepui/v1/can-i": { by: "leader", needs: [] },
  /** Exchanges a secret for a token. */
  "POST /tepui/v1/login": { by: "leader", needs: [] },
  /** The OpenID Connect provider for users, and this cluster's client id. */
  "GET /tepui/v1/sign-in": { by: "each", isOpen: true, needs: [] },
  /** Revokes the request's token. */
  "DELETE /tepui/v1/login": { by: "leader", needs: [] },
  /** Issues a ticket that the client presents to agents instead of its secret or token. */
  "POST /tepui/v1/tickets": { by: "leader", needs: [] },
  "GET /tepui/v1/tokens": { by: "leader", needs: ["manage_tokens"] },
  "POST /tepui/v1/tokens": { by: "leader", needs: ["manage_tokens"] },
  "DELETE /tepui/v1/tokens": { by: "leader", needs: ["manage_tokens"] },
  /** The cluster's CA certificate. A joining node verifies it against the digest in its invitation. */
  "GET /tepui/v1/authority": { by: "each", isOpen: true, needs: [] },
  /** Issues or renews an agent's certificate. */
  "POST /tepui/v1/certificates": { by: "leader", needs: ["register_agents"] },
  "GET /tepui/v1/certificates": { by: "leader", needs: ["manage_tokens"] },
  "POST /tepui/v1/revoked-certificates": { by: "leader", needs: ["manage_tokens"] },
  /** Unbinds an agent id from its certificate, so that the next agent with another certificate can claim it. */
  "DELETE /tepui/v1/agent-holder": { by: "leader", needs: ["manage_tokens"] },
  /** The most recent operator actions. */
  "GET /tepui/v1/orders": { by: "leader", needs: ["get_endpoints"] },
  /** `…/NAME`: the frameworks' key-value stores. */
  "GET /tepui/v1/stores": { by: "leader", needs: ["use_stores"], isOfOwner: true },
  "POST /tepui/v1/stores": { by: "leader", needs: ["use_stores"], isOfOwner: true },
  "DELETE /tepui/v1/stores": { by: "leader", needs: ["use_stores"], isOfOwner: true },
  /** Agents upgrade this request to their protocol connection. */
  "ANY /tepui/v1/agent": { by: "each", needs: ["register_agents"] },
} as const satisfies Readonly<Record<`${PathMethod} /${string}`, PathRow>>;

/** Method and path. */
export type PathName = keyof typeof MASTER_PATHS;

function shows(type: Named<MasterCallType>): Row {
  const { needs, hides } = MASTER_CALLS[type];
  return { needs, ...(hides === undefined ? {} : { hides }) };
}

function does<Type extends Named<MasterCallType>>(type: Type): CallPathRow & { readonly does: Type } {
  return { by: "leader", does: type, needs: MASTER_CALLS[type].needs };
}
