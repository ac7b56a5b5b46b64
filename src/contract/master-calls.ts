// The HTTP API of a master as one table: every call and every path, how each is read, what it needs and what it answers. What
// carries them out stands in src/api, where a row without a handler does not compile.
import { type CallForm, list, order, question, type Row, view } from "./call-rows.ts";
import type { Permission } from "./permissions.ts";
import type { MasterCallType, SchedulerCallType } from "./types.ts";

/** A call that has a name. */
export type Named<Type extends string> = Exclude<Type, "UNKNOWN">;

export interface SchedulerRow extends CallForm {
  /** What is not allowed fails alone, as a task's status or an operation's end tells; the rest is carried out. */
  readonly failsInPart?: true;
}

/** POST /api/v1/scheduler. Whoever calls has to be the framework that it says it is, which is no permission. */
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
  /** `leader`: the other masters send there. `each`: every master for itself. */
  readonly by: "leader" | "each";
  /** For everybody: nobody has to say who asks. */
  readonly isOpen?: true;
}

/** What only shows something. */
export interface ReadRow extends AnyPathRow {
  /** It tells of whatever there is: who may not see all objects of a kind is refused, and not only who may see none. */
  readonly isOfAll?: true;
  /** It is about what belongs to one principal: to the `owner` of the query, or else to the caller. */
  readonly isOfOwner?: true;
  readonly does?: never;
}

/** An older form of calls of the operator's API, which say what it needs. */
export interface CallPathRow extends AnyPathRow {
  readonly does: Named<MasterCallType>;
}

export type PathRow = ReadRow | CallPathRow;

/** `ANY`: where nothing can be written Mesos takes every method for a GET. */
export type PathMethod = "ANY" | "GET" | "POST" | "PUT" | "DELETE";

/** Beside the endpoints that take calls: the paths that are older, and our own. Each also below `/master`. */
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
  /** In Prometheus' text form, and under Mesos' names. */
  "ANY /metrics": { by: "each", needs: ["get_endpoints"] },
  "ANY /metrics/snapshot": { by: "each", needs: ["get_endpoints"] },
  "POST /teardown": does("TEARDOWN"),
  /** How a master sees itself and its group: by it every caller finds the leader. */
  "ANY /tepui/v1/status": { by: "each", needs: [] },
  /** How far the log is committed: other masters ask before they answer in the leader's place. */
  "GET /tepui/v1/committed": { by: "leader", isOpen: true, needs: [] },
  "GET /tepui/v1/members": { by: "leader", needs: ["get_endpoints"] },
  "POST /tepui/v1/members": { by: "leader", needs: ["change_members"] },
  "ANY /tepui/v1/why": { by: "leader", needs: ["view_roles"], isOfAll: true },
  /** The pages, which ask for what they show as whoever looks at them. */
  "GET /ui": { by: "each", isOpen: true, needs: [] },
  /** Everything below it: the cluster at any moment of its log. */
  "GET /tepui/v1/history": { by: "each", needs: ["view_roles"], isOfAll: true },
  /** Everything below it is passed on for the pages, and needs there what it needs: see src/api/passing. */
  "GET /tepui/v1/pass": { by: "each", needs: [] },
  "POST /tepui/v1/pass": { by: "each", needs: [] },
  "PUT /tepui/v1/pass": { by: "each", needs: [] },
  "DELETE /tepui/v1/pass": { by: "each", needs: [] },
  "GET /tepui/v1/whoami": { by: "each", needs: [] },
  "POST /tepui/v1/can-i": { by: "leader", needs: [] },
  /** Gives who has shown a secret a token in its place. */
  "POST /tepui/v1/login": { by: "leader", needs: [] },
  /** Where people sign in: an OpenID Connect provider, and what it calls this cluster. */
  "GET /tepui/v1/sign-in": { by: "each", isOpen: true, needs: [] },
  /** Withdraws the token that it comes with. */
  "DELETE /tepui/v1/login": { by: "leader", needs: [] },
  /** Gives a caller what it can show to agents in place of its secret or token. */
  "POST /tepui/v1/tickets": { by: "leader", needs: [] },
  "GET /tepui/v1/tokens": { by: "leader", needs: ["manage_tokens"] },
  "POST /tepui/v1/tokens": { by: "leader", needs: ["manage_tokens"] },
  "DELETE /tepui/v1/tokens": { by: "leader", needs: ["manage_tokens"] },
  /** What signs the cluster's certificates: whoever joins checks it by its digest, which the invitation names. */
  "GET /tepui/v1/authority": { by: "each", isOpen: true, needs: [] },
  /** Signs an agent's certificate, also to renew it. */
  "POST /tepui/v1/certificates": { by: "leader", needs: ["register_agents"] },
  "GET /tepui/v1/certificates": { by: "leader", needs: ["manage_tokens"] },
  "POST /tepui/v1/revoked-certificates": { by: "leader", needs: ["manage_tokens"] },
  /** Whose an agent's id is: whoever comes next with another certificate takes it over. */
  "DELETE /tepui/v1/agent-holder": { by: "leader", needs: ["manage_tokens"] },
  /** What operators have asked for last. */
  "GET /tepui/v1/orders": { by: "leader", needs: ["get_endpoints"] },
  /** `…/NAME`: what frameworks keep in the cluster. */
  "GET /tepui/v1/stores": { by: "leader", needs: ["use_stores"], isOfOwner: true },
  "POST /tepui/v1/stores": { by: "leader", needs: ["use_stores"], isOfOwner: true },
  "DELETE /tepui/v1/stores": { by: "leader", needs: ["use_stores"], isOfOwner: true },
  /** Where agents turn a request into their connection. */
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
