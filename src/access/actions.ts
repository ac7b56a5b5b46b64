// The actions that can be authorized, named as in Mesos' ACLs, and the objects that they apply to.
import type { Workloads } from "../kernel/built-in/frameworks.ts";

/** Maps each action to the ACL field that lists its objects. */
export const ACTIONS = {
  register_frameworks: "roles",
  run_tasks: "users",
  teardown_frameworks: "framework_principals",
  reserve_resources: "roles",
  unreserve_resources: "reserver_principals",
  create_volumes: "roles",
  destroy_volumes: "creator_principals",
  resize_volumes: "roles",
  create_block_disks: "roles",
  destroy_block_disks: "roles",
  create_mount_disks: "roles",
  destroy_mount_disks: "roles",
  destroy_raw_disks: "roles",
  update_weights: "roles",
  get_quotas: "roles",
  update_quotas: "roles",
  get_endpoints: "paths",
  view_roles: "roles",
  view_frameworks: "users",
  view_executors: "users",
  view_tasks: "users",
  view_containers: "users",
  view_standalone_containers: "users",
  view_flags: "flags",
  view_resource_providers: "resource_providers",
  access_sandboxes: "users",
  access_mesos_logs: "logs",
  set_log_level: "level",
  register_agents: "agents",
  get_maintenance_schedules: "machines",
  get_maintenance_statuses: "machines",
  update_maintenance_schedules: "machines",
  start_maintenances: "machines",
  stop_maintenances: "machines",
  drain_agents: "agents",
  deactivate_agents: "agents",
  reactivate_agents: "agents",
  mark_agents_gone: "agents",
  launch_nested_containers_as_user: "users",
  launch_nested_containers_under_parent_with_user: "users",
  wait_nested_containers: "users",
  kill_nested_containers: "users",
  remove_nested_containers: "users",
  launch_nested_container_sessions_as_user: "users",
  launch_nested_container_sessions_under_parent_with_user: "users",
  attach_containers_input: "users",
  attach_containers_output: "users",
  launch_standalone_containers: "users",
  wait_standalone_containers: "users",
  kill_standalone_containers: "users",
  remove_standalone_containers: "users",
  modify_resource_provider_configs: "resource_providers",
  mark_resource_providers_gone: "resource_providers",
  prune_images: "images",
  /** The remaining actions do not exist in Mesos. */
  change_members: "members",
  manage_tokens: "tokens",
  manage_namespaces: "namespaces",
  manage_namespace_members: "namespaces",
  use_stores: "store_owners",
  manage_networks: "network_owners",
  view_services: "services",
  change_services: "services",
} as const satisfies Readonly<Record<string, string>>;

export type Action = keyof typeof ACTIONS;

export function isAction(name: string): name is Action {
  return Object.hasOwn(ACTIONS, name);
}

/**
 * Permissions for which Mesos checks two ACLs: the user to run as, and the user of the parent container. Both must
 * allow the request.
 */
const COMPOSITE_PERMISSIONS = {
  launch_nested_containers: [
    "launch_nested_containers_as_user",
    "launch_nested_containers_under_parent_with_user",
  ],
  launch_nested_container_sessions: [
    "launch_nested_container_sessions_as_user",
    "launch_nested_container_sessions_under_parent_with_user",
  ],
} as const satisfies Readonly<Record<string, readonly Action[]>>;

/**
 * The permission that an API call requires: one action, or a composite of two. `view_environment` covers the
 * environment values and configuration files of an object that the client may view. It has no ACL of its own.
 */
export type Permission = Action | keyof typeof COMPOSITE_PERMISSIONS | "view_environment";

export function actionsOf(permission: Permission): readonly Action[] {
  if (permission === "view_environment") return ["view_tasks"];
  return permission === "launch_nested_containers" || permission === "launch_nested_container_sessions"
    ? COMPOSITE_PERMISSIONS[permission]
    : [permission];
}

export function isPermission(name: string): name is Permission {
  return isAction(name) || name === "view_environment" || Object.hasOwn(COMPOSITE_PERMISSIONS, name);
}

/** The object of an action. An empty object stands for all objects. */
export interface AclObject {
  /** For a nested container, the id of the top-level container. */
  readonly id?: string;
  /** The Unix user that the object's processes run as. */
  readonly user?: string;
  /** In a namespace that binds its members to Unix users: the agent's user as which the object's processes run. */
  readonly boundUser?: string;
  readonly role?: string;
  /** The top-level role of a framework, task or other object that has no `role` or `path` to derive it from. */
  readonly namespace?: string;
  /** The principal that owns the framework, reservation or volume. */
  readonly principal?: string;
  /** The path of an endpoint, or of the service or job that the object is or belongs to. */
  readonly path?: string;
  /**
   * Set on the frameworks, stores and tasks of the built-in services and jobs. ACL rules by path apply to these
   * objects.
   */
  readonly workloads?: Workloads;
  /** The object may be from an earlier namespace of the same name, so no membership applies to it. */
  readonly isFormer?: true;
}

/**
 * Returns the value that the action's ACLs match against. Null means all objects, and is also used for objects that
 * ACLs cannot name.
 */
export function aclObjectName(
  action: Action,
  { user, role, principal, path, namespace }: AclObject,
): string | null {
  switch (ACTIONS[action]) {
    case "roles":
      return role ?? null;
    case "namespaces":
      return namespace ?? null;
    case "users":
      return user ?? null;
    case "framework_principals":
    case "reserver_principals":
    case "creator_principals":
    case "store_owners":
    case "network_owners":
      return principal ?? null;
    case "paths":
    case "services":
      return path ?? null;
    default:
      return null;
  }
}
