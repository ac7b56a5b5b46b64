// Parses a permission query such as `kill task web` into a permission and the kind of object that it names.
import { isPermission, type Permission } from "./actions.ts";

/**
 * The kind of object that a query names. Frameworks and tasks are looked up by id or name; a task is checked against
 * its framework.
 */
export type ObjectKind = "task" | "framework" | "role" | "user" | "principal" | "path" | "namespace" | "none";

export interface PermissionQuery {
  readonly permission: Permission;
  readonly objectKind: ObjectKind;
  /** Null means any object. */
  readonly name: string | null;
}

type Phrase = readonly [verbs: string, noun: string, permission: Permission, objectKind: ObjectKind];

const PHRASES: readonly Phrase[] = [
  ["kill stop end", "task", "kill_nested_containers", "task"],
  ["see view get list", "task", "view_tasks", "task"],
  ["read log logs", "task", "access_sandboxes", "task"],
  ["exec enter attach", "task", "launch_nested_container_sessions", "task"],
  ["run launch start", "task", "run_tasks", "user"],
  ["teardown kill stop end remove", "framework", "teardown_frameworks", "framework"],
  ["see view get list", "framework", "view_frameworks", "framework"],
  ["register run start subscribe", "framework", "register_frameworks", "role"],
  ["register add", "agent", "register_agents", "none"],
  ["drain", "agent", "drain_agents", "none"],
  ["deactivate", "agent", "deactivate_agents", "none"],
  ["reactivate", "agent", "reactivate_agents", "none"],
  ["remove forget gone", "agent", "mark_agents_gone", "none"],
  ["see view get list", "role", "view_roles", "role"],
  ["see view get list", "quota", "get_quotas", "role"],
  ["set update change remove", "quota", "update_quotas", "role"],
  ["see view get list", "weight", "view_roles", "role"],
  ["set update change", "weight", "update_weights", "role"],
  ["reserve", "resource", "reserve_resources", "role"],
  ["unreserve", "resource", "unreserve_resources", "principal"],
  ["create", "volume", "create_volumes", "role"],
  ["destroy remove", "volume", "destroy_volumes", "principal"],
  ["resize grow shrink", "volume", "resize_volumes", "role"],
  ["plan schedule", "maintenance", "update_maintenance_schedules", "none"],
  ["start", "maintenance", "start_maintenances", "none"],
  ["stop end", "maintenance", "stop_maintenances", "none"],
  ["see view get", "flag", "view_flags", "none"],
  ["see view get", "endpoint", "get_endpoints", "path"],
  ["add remove change promote", "member", "change_members", "none"],
  ["use read see change", "store", "use_stores", "principal"],
  ["create remove delete", "network", "manage_networks", "principal"],
  ["create list revoke", "token", "manage_tokens", "namespace"],
  ["create update change remove delete", "namespace", "manage_namespaces", "namespace"],
  ["add remove change", "namespace-member", "manage_namespace_members", "namespace"],
  ["see view get read", "environment", "view_environment", "path"],
  ["see view get list", "service", "view_services", "path"],
  ["change run scale restart remove", "service", "change_services", "path"],
  ["list revoke", "certificate", "manage_tokens", "none"],
  ["release", "agent", "manage_tokens", "none"],
];

/**
 * Parses arguments such as `kill task web`, or a permission name followed by an object. Returns null if they are not
 * recognized.
 */
export function parsePermissionQuery(args: readonly string[]): PermissionQuery | null {
  const [verb = "", noun = "", ...names] = args;
  const permission = verb.toLowerCase().replaceAll("-", "_");
  if (isPermission(permission)) return { permission, ...objectFor(permission, args.slice(1)) };
  const singular = noun.toLowerCase().replace(/s$/, "");
  const phrase = PHRASES.find(
    ([verbs, each]) => each === singular && verbs.split(" ").includes(verb.toLowerCase()),
  );
  if (phrase === undefined) return null;
  return { permission: phrase[2], objectKind: phrase[3], name: joinName(names) };
}

/** Example queries for the error message. */
export const QUERY_EXAMPLES = [
  "kill task web",
  "run tasks root",
  "teardown framework spark",
  "drain agents",
  "set quota eng",
  "update_weights eng",
];

function objectFor(
  permission: Permission,
  names: readonly string[],
): Pick<PermissionQuery, "objectKind" | "name"> {
  const phrase = PHRASES.find(([, , each]) => each === permission);
  return { objectKind: phrase?.[3] ?? "user", name: joinName(names) };
}

function joinName(names: readonly string[]): string | null {
  return names.length === 0 ? null : names.join(" ");
}
