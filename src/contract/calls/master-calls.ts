// The master's HTTP API as a table: each call's and endpoint's request format, required permissions and response
// format. The handlers are in src/api, where an entry without a handler is a compile error.

import type { Permission } from "../auth/permissions.ts";
import type { MasterCallType, SchedulerCallType } from "../types.ts";
import { type AccessSpec, type CallSpec, command, list, query, view } from "./call-spec.ts";

/** Any call type except UNKNOWN. */
export type KnownCallType<Type extends string> = Exclude<Type, "UNKNOWN">;

export interface SchedulerCallSpec extends CallSpec {
  /** Unauthorized operations fail individually, with a task or operation status. The others are applied. */
  readonly failsPerOperation?: true;
}

/**
 * POST /api/v1/scheduler. Independently of these permissions, the client must be the framework that it claims to be.
 */
export const SCHEDULER_CALLS: Readonly<Record<KnownCallType<SchedulerCallType>, SchedulerCallSpec>> = {
  SUBSCRIBE: { ...query("register_frameworks"), response: "records" },
  TEARDOWN: { ...command(), payloadField: "none" },
  ACCEPT: {
    ...command(
      "run_tasks",
      "reserve_resources",
      "unreserve_resources",
      "create_volumes",
      "destroy_volumes",
      "resize_volumes",
    ),
    failsPerOperation: true,
  },
  DECLINE: command(),
  REVIVE: { ...command(), payloadField: "optional" },
  KILL: command(),
  SHUTDOWN: command(),
  ACKNOWLEDGE: command(),
  RECONCILE: command(),
  MESSAGE: command(),
  REQUEST: command(),
  SUPPRESS: { ...command(), payloadField: "optional" },
  ACCEPT_INVERSE_OFFERS: command(),
  DECLINE_INVERSE_OFFERS: command(),
  ACKNOWLEDGE_OPERATION_STATUS: command(),
  RECONCILE_OPERATIONS: command(),
  UPDATE_FRAMEWORK: command("register_frameworks"),
};

const WHOLE_STATE = [
  "view_frameworks",
  "view_tasks",
  "view_executors",
  "view_roles",
] as const satisfies readonly Permission[];

/** POST /api/v1 */
export const MASTER_CALLS: Readonly<Record<KnownCallType<MasterCallType>, CallSpec>> = {
  GET_HEALTH: view(),
  GET_FLAGS: view("view_flags"),
  GET_VERSION: view(),
  GET_METRICS: query(),
  GET_LOGGING_LEVEL: view(),
  SET_LOGGING_LEVEL: command("set_log_level"),
  LIST_FILES: query("access_mesos_logs"),
  READ_FILE: query("access_mesos_logs"),
  GET_STATE: list(...WHOLE_STATE),
  GET_AGENTS: list("view_roles", "view_tasks"),
  GET_FRAMEWORKS: list(...WHOLE_STATE),
  GET_EXECUTORS: list("view_frameworks", "view_executors"),
  GET_TASKS: list("view_frameworks", "view_tasks"),
  GET_ROLES: list("view_roles"),
  GET_WEIGHTS: list("view_roles"),
  UPDATE_WEIGHTS: command("update_weights"),
  GET_MASTER: view(),
  SUBSCRIBE: { ...list(...WHOLE_STATE), response: "records" },
  RESERVE_RESOURCES: command("reserve_resources", "unreserve_resources"),
  UNRESERVE_RESOURCES: command("unreserve_resources"),
  CREATE_VOLUMES: command("create_volumes"),
  DESTROY_VOLUMES: command("destroy_volumes"),
  GROW_VOLUME: command("resize_volumes"),
  SHRINK_VOLUME: command("resize_volumes"),
  GET_MAINTENANCE_STATUS: list("get_maintenance_statuses"),
  GET_MAINTENANCE_SCHEDULE: list("get_maintenance_schedules"),
  UPDATE_MAINTENANCE_SCHEDULE: command("update_maintenance_schedules"),
  START_MAINTENANCE: command("start_maintenances"),
  STOP_MAINTENANCE: command("stop_maintenances"),
  GET_QUOTA: list("get_quotas"),
  SET_QUOTA: command("update_quotas"),
  REMOVE_QUOTA: command("update_quotas"),
  UPDATE_QUOTA: command("update_quotas"),
  TEARDOWN: command("teardown_frameworks"),
  GET_OPERATIONS: list("view_roles", "view_tasks"),
  DRAIN_AGENT: command("drain_agents"),
  DEACTIVATE_AGENT: command("deactivate_agents"),
  REACTIVATE_AGENT: command("reactivate_agents"),
  MARK_AGENT_GONE: command("mark_agents_gone"),
};

interface BasePathSpec extends AccessSpec {
  /** `leader`: other masters redirect to the leader. `each`: every master serves it locally. */
  readonly servedBy: "leader" | "each";
  /** Requires no authentication. */
  readonly isPublic?: true;
}

/** A read-only endpoint. */
export interface ReadPathSpec extends BasePathSpec {
  /** The response is not filtered, so the principal needs the permission for all objects of the kind. */
  readonly requiresAllObjects?: true;
  /**
   * The request concerns one principal's objects: those of the `owner` query parameter, by default the client's own.
   */
  readonly isOwnerScoped?: true;
  readonly call?: never;
}

/** A legacy endpoint for an operator API call, with the same permissions. */
export interface CallPathSpec extends BasePathSpec {
  readonly call: KnownCallType<MasterCallType>;
}

export type PathSpec = ReadPathSpec | CallPathSpec;

/** `ANY`: on read-only endpoints Mesos treats every method as GET. */
export type PathMethod = "ANY" | "GET" | "POST" | "PUT" | "DELETE";

/** Mesos' endpoints, and the path prefixes whose handlers read the rest. Tepui's own routes are in src/api/routes. */
export const MASTER_PATHS = {
  "ANY /health": { servedBy: "each", isPublic: true, needs: [] },
  "ANY /version": { servedBy: "each", isPublic: true, needs: [] },
  "ANY /redirect": { servedBy: "each", isPublic: true, needs: [] },
  "ANY /flags": { servedBy: "each", needs: ["view_flags"] },
  "ANY /state": { servedBy: "leader", ...accessOf("GET_STATE"), needs: [...WHOLE_STATE, "view_flags"] },
  "ANY /state-summary": { servedBy: "leader", ...accessOf("GET_STATE") },
  "ANY /slaves": { servedBy: "leader", ...accessOf("GET_AGENTS") },
  "ANY /frameworks": { servedBy: "leader", ...accessOf("GET_FRAMEWORKS") },
  "ANY /tasks": { servedBy: "leader", ...accessOf("GET_TASKS") },
  "ANY /roles": { servedBy: "leader", ...accessOf("GET_ROLES") },
  "ANY /help": { servedBy: "each", needs: ["get_endpoints"] },
  "ANY /logging/toggle": { servedBy: "each", needs: ["get_endpoints", "set_log_level"] },
  "ANY /system/stats.json": { servedBy: "each", needs: ["get_endpoints"] },
  "ANY /files/browse": { servedBy: "each", needs: ["access_mesos_logs"] },
  "ANY /files/read": { servedBy: "each", needs: ["access_mesos_logs"] },
  "ANY /files/download": { servedBy: "each", needs: ["access_mesos_logs"] },
  "ANY /files/debug": { servedBy: "each", needs: ["get_endpoints"] },
  "GET /weights": { servedBy: "leader", ...accessOf("GET_WEIGHTS") },
  "PUT /weights": legacyPathFor("UPDATE_WEIGHTS"),
  "GET /quota": { servedBy: "leader", ...accessOf("GET_QUOTA") },
  "POST /quota": legacyPathFor("SET_QUOTA"),
  "DELETE /quota": legacyPathFor("REMOVE_QUOTA"),
  "POST /reserve": legacyPathFor("RESERVE_RESOURCES"),
  "POST /unreserve": legacyPathFor("UNRESERVE_RESOURCES"),
  "POST /create-volumes": legacyPathFor("CREATE_VOLUMES"),
  "POST /destroy-volumes": legacyPathFor("DESTROY_VOLUMES"),
  "GET /maintenance/schedule": { servedBy: "leader", ...accessOf("GET_MAINTENANCE_SCHEDULE") },
  "POST /maintenance/schedule": legacyPathFor("UPDATE_MAINTENANCE_SCHEDULE"),
  "GET /maintenance/status": { servedBy: "leader", ...accessOf("GET_MAINTENANCE_STATUS") },
  "POST /machine/down": legacyPathFor("START_MAINTENANCE"),
  "POST /machine/up": legacyPathFor("STOP_MAINTENANCE"),
  /** Metrics in the Prometheus text format, and under Mesos' names. */
  "ANY /metrics": { servedBy: "each", needs: ["get_endpoints"] },
  "ANY /metrics/snapshot": { servedBy: "each", needs: ["get_endpoints"] },
  "POST /teardown": legacyPathFor("TEARDOWN"),
  /** The web UI's static files. The UI makes its API requests with the user's credentials. */
  "GET /ui": { servedBy: "each", isPublic: true, needs: [] },
  /** A path prefix: the cluster state at any log position. */
  "GET /tepui/v1/history": { servedBy: "each", needs: ["view_roles"], requiresAllObjects: true },
  /** `…/NAME`: the frameworks' key-value stores. */
  "GET /tepui/v1/stores": { servedBy: "leader", needs: ["use_stores"], isOwnerScoped: true },
  "POST /tepui/v1/stores": { servedBy: "leader", needs: ["use_stores"], isOwnerScoped: true },
  "DELETE /tepui/v1/stores": { servedBy: "leader", needs: ["use_stores"], isOwnerScoped: true },
} as const satisfies Readonly<Record<`${PathMethod} /${string}`, PathSpec>>;

function accessOf(type: KnownCallType<MasterCallType>): AccessSpec {
  const { needs, filtersResponse } = MASTER_CALLS[type];
  return { needs, ...(filtersResponse === undefined ? {} : { filtersResponse }) };
}

function legacyPathFor<Type extends KnownCallType<MasterCallType>>(
  type: Type,
): CallPathSpec & { readonly call: Type } {
  return { servedBy: "leader", call: type, needs: MASTER_CALLS[type].needs };
}
