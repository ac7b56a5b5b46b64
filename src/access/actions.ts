// What callers may be allowed to do, by the names of Mesos' ACLs, and what the objects of each are called there.

/** The value is the field of an ACL beside `principals`. */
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
  /** Mesos has no such thing as the following. */
  change_members: "members",
  manage_tokens: "tokens",
  use_stores: "store_owners",
  view_services: "services",
  change_services: "services",
} as const satisfies Readonly<Record<string, string>>;

export type Action = keyof typeof ACTIONS;

export function isAction(name: string): name is Action {
  return Object.hasOwn(ACTIONS, name);
}

/** What Mesos asks two ACLs for: as whom something is to run, and in whose container. Both have to allow it. */
const COMPOSED = {
  launch_nested_containers: [
    "launch_nested_containers_as_user",
    "launch_nested_containers_under_parent_with_user",
  ],
  launch_nested_container_sessions: [
    "launch_nested_container_sessions_as_user",
    "launch_nested_container_sessions_under_parent_with_user",
  ],
} as const satisfies Readonly<Record<string, readonly Action[]>>;

/** What calls are said to need. */
export type Permission = Action | keyof typeof COMPOSED;

export function actionsOf(permission: Permission): readonly Action[] {
  return permission === "launch_nested_containers" || permission === "launch_nested_container_sessions"
    ? COMPOSED[permission]
    : [permission];
}

export function isPermission(name: string): name is Permission {
  return isAction(name) || Object.hasOwn(COMPOSED, name);
}

/** What somebody wants to do something with. Without anything it stands for all there are. */
export interface Subject {
  /** Of what is in a container it is that of the outermost one. */
  readonly id?: string;
  /** Under which its processes run. */
  readonly user?: string;
  readonly role?: string;
  /** Whose it is: of a framework, a reservation or a volume. */
  readonly principal?: string;
  /** Of an endpoint, or of the service or job that the object is or belongs to. */
  readonly path?: string;
  /** Set on the frameworks and stores of the services and the jobs, and on their tasks: ACL rules by path apply to them. */
  readonly workloads?: "services" | "jobs";
}

/** By which ACLs tell objects apart; null for all, which is also how those are asked for that ACLs have no names for. */
export function nameIn(action: Action, { user, role, principal, path }: Subject): string | null {
  switch (ACTIONS[action]) {
    case "roles":
      return role ?? null;
    case "users":
      return user ?? null;
    case "framework_principals":
    case "reserver_principals":
    case "creator_principals":
    case "store_owners":
      return principal ?? null;
    case "paths":
    case "services":
      return path ?? null;
    default:
      return null;
  }
}
