// The actions that each built-in role allows when no ACL matches.
import type { AclObject, Action } from "./actions.ts";
import type { Principal, PrincipalRole } from "./principal.ts";

/** Actions that operators do not need for daily work. */
const ADMIN_ONLY_ACTIONS: ReadonlySet<Action> = new Set(["manage_tokens", "change_members"]);

/** Read-only actions, excluding access to files. */
const VIEWER_ACTIONS: ReadonlySet<Action> = new Set([
  "get_quotas",
  "get_endpoints",
  "view_roles",
  "view_frameworks",
  "view_executors",
  "view_tasks",
  "view_containers",
  "view_standalone_containers",
  "view_flags",
  "view_resource_providers",
  "view_services",
  "get_maintenance_schedules",
  "get_maintenance_statuses",
]);

const FRAMEWORK_ACTIONS: ReadonlySet<Action> = new Set([
  "register_frameworks",
  "run_tasks",
  "reserve_resources",
  "create_volumes",
  "resize_volumes",
  "create_block_disks",
  "destroy_block_disks",
  "create_mount_disks",
  "destroy_mount_disks",
  "destroy_raw_disks",
  "view_roles",
]);

/** For the containers, stores and networks of a workload. */
export const WORKLOAD_ACTIONS: readonly Action[] = [
  "access_sandboxes",
  "launch_nested_containers_as_user",
  "launch_nested_containers_under_parent_with_user",
  "wait_nested_containers",
  "kill_nested_containers",
  "remove_nested_containers",
  "launch_nested_container_sessions_as_user",
  "launch_nested_container_sessions_under_parent_with_user",
  "attach_containers_input",
  "attach_containers_output",
  "use_stores",
  "manage_networks",
];

/** Actions that a framework may perform only on its own objects. */
const OWNER_ACTIONS: ReadonlySet<Action> = new Set([
  "teardown_frameworks",
  "unreserve_resources",
  "destroy_volumes",
  "view_frameworks",
  "view_executors",
  "view_tasks",
  "view_containers",
  ...WORKLOAD_ACTIONS,
]);

export function roleAllows(
  role: PrincipalRole,
  principal: Principal,
  action: Action,
  object: AclObject,
): boolean {
  switch (role) {
    case "admin":
      return true;
    case "operator":
      return !ADMIN_ONLY_ACTIONS.has(action);
    case "viewer":
      return VIEWER_ACTIONS.has(action);
    case "member":
      return false;
    case "agent":
      return action === "register_agents";
    case "framework":
      return (
        FRAMEWORK_ACTIONS.has(action) || (OWNER_ACTIONS.has(action) && object.principal === principal.name)
      );
  }
}
