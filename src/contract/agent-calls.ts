// The agent's HTTP API as a table: each call's request format, required permissions and response format. The handlers
// are in src/agents/http; authorization needs only this table.
import type { CallForm, Row } from "./call-rows.ts";
import * as rows from "./call-rows.ts";
import type { Permission } from "./permissions.ts";
import type { AgentCallType, ExecutorCallType } from "./types.ts";

export type AgentCallName = Exclude<AgentCallType, "UNKNOWN">;
export type ExecutorCallName = Exclude<ExecutorCallType, "UNKNOWN">;

interface AgentRow extends Row {
  /**
   * The call reads or changes agent state, which is incomplete until a restarted agent has recovered its containers.
   * Until then the response is a 503.
   */
  readonly wantsRecovery?: true;
}

/** One call of a message-based endpoint. */
export interface CallRow<Type extends string> extends CallForm, AgentRow {
  readonly type: Type;
}

/** POST /api/v1 */
export const AGENT_CALLS: readonly CallRow<AgentCallName>[] = [
  view("GET_HEALTH", []),
  view("GET_FLAGS", ["view_flags"]),
  view("GET_VERSION", []),
  { ...view("GET_METRICS", []), part: "needed" },
  view("GET_LOGGING_LEVEL", []),
  order("SET_LOGGING_LEVEL", ["set_log_level"]),
  question("LIST_FILES", ["access_sandboxes", "access_mesos_logs"]),
  question("READ_FILE", ["access_sandboxes", "access_mesos_logs"]),
  list("GET_STATE", ["view_frameworks", "view_executors", "view_tasks"]),
  { ...view("GET_AGENT", []), wantsRecovery: true },
  list("GET_FRAMEWORKS", ["view_frameworks"]),
  list("GET_EXECUTORS", ["view_frameworks", "view_executors"]),
  list("GET_TASKS", ["view_frameworks", "view_executors", "view_tasks"]),
  { ...list("GET_CONTAINERS", ["view_containers", "view_standalone_containers"]), part: "optional" },
  list("GET_OPERATIONS", ["view_roles"]),
  list("GET_RESOURCE_PROVIDERS", ["view_resource_providers"]),
  onContainer(order("LAUNCH_CONTAINER", ["launch_nested_containers", "launch_standalone_containers"])),
  onContainer(question("WAIT_CONTAINER", ["wait_nested_containers", "wait_standalone_containers"])),
  onContainer(order("KILL_CONTAINER", ["kill_nested_containers", "kill_standalone_containers"])),
  onContainer(order("REMOVE_CONTAINER", ["remove_nested_containers", "remove_standalone_containers"])),
  onContainer(order("LAUNCH_NESTED_CONTAINER", ["launch_nested_containers"])),
  onContainer(question("WAIT_NESTED_CONTAINER", ["wait_nested_containers"])),
  onContainer(order("KILL_NESTED_CONTAINER", ["kill_nested_containers"])),
  onContainer(order("REMOVE_NESTED_CONTAINER", ["remove_nested_containers"])),
  {
    ...onContainer(question("LAUNCH_NESTED_CONTAINER_SESSION", ["launch_nested_container_sessions"])),
    answer: "records",
  },
  { ...onContainer(order("ATTACH_CONTAINER_INPUT", ["attach_containers_input"])), body: "records" },
  { ...onContainer(question("ATTACH_CONTAINER_OUTPUT", ["attach_containers_output"])), answer: "records" },
  order("ADD_RESOURCE_PROVIDER_CONFIG", ["modify_resource_provider_configs"]),
  order("UPDATE_RESOURCE_PROVIDER_CONFIG", ["modify_resource_provider_configs"]),
  order("REMOVE_RESOURCE_PROVIDER_CONFIG", ["modify_resource_provider_configs"]),
  order("MARK_RESOURCE_PROVIDER_GONE", ["mark_resource_providers_gone"]),
  { ...onContainer(order("PRUNE_IMAGES", ["prune_images"])), part: "optional" },
];

/** POST /api/v1/executor. These calls need no permission: the client must authenticate as the executor. */
export const EXECUTOR_CALLS: readonly CallRow<ExecutorCallName>[] = [
  { ...question("SUBSCRIBE", []), part: "optional", answer: "records" },
  order("UPDATE", []),
  order("MESSAGE", []),
  { ...order("HEARTBEAT", []), part: "none" },
];

/** A legacy GET endpoint, also served under `/slave(1)`. */
export interface PathRow extends AgentRow {
  readonly path: string;
  /** Requires no authentication. */
  readonly isOpen?: true;
}

export const AGENT_PATHS = [
  { path: "/health", needs: [], isOpen: true },
  { path: "/version", needs: [], isOpen: true },
  { path: "/flags", needs: ["view_flags"] },
  {
    path: "/state",
    needs: ["view_frameworks", "view_executors", "view_tasks", "view_flags"],
    hides: true,
    wantsRecovery: true,
  },
  { path: "/containers", needs: ["get_endpoints", "view_containers"], hides: true, wantsRecovery: true },
  { path: "/monitor/statistics", needs: ["get_endpoints"], wantsRecovery: true },
  { path: "/monitor/statistics.json", needs: ["get_endpoints"], wantsRecovery: true },
  { path: "/metrics", needs: ["get_endpoints"] },
  { path: "/metrics/snapshot", needs: ["get_endpoints"] },
  { path: "/system/stats.json", needs: ["get_endpoints"] },
  { path: "/logging/toggle", needs: ["get_endpoints", "set_log_level"] },
  { path: "/files/browse", needs: ["access_sandboxes", "access_mesos_logs"] },
  { path: "/files/read", needs: ["access_sandboxes", "access_mesos_logs"] },
  { path: "/files/download", needs: ["access_sandboxes", "access_mesos_logs"] },
  { path: "/files/debug", needs: ["get_endpoints"] },
  /** The agent state that `tepui state` prints. */
  { path: "/tepui/v1/agent/state", needs: ["view_frameworks", "view_executors", "view_tasks"], hides: true },
] as const satisfies readonly PathRow[];

export type AgentPath = (typeof AGENT_PATHS)[number]["path"];

function view<Type extends string>(type: Type, needs: readonly Permission[]): CallRow<Type> {
  return { type, ...rows.view(), needs };
}

function list<Type extends string>(type: Type, needs: readonly Permission[]): CallRow<Type> {
  return { type, ...rows.list(), needs, wantsRecovery: true };
}

function question<Type extends string>(type: Type, needs: readonly Permission[]): CallRow<Type> {
  return { type, ...rows.question(), needs };
}

function order<Type extends string>(type: Type, needs: readonly Permission[]): CallRow<Type> {
  return { type, ...rows.order(), needs };
}

function onContainer<Type extends string>(row: CallRow<Type>): CallRow<Type> {
  return { ...row, wantsRecovery: true };
}
