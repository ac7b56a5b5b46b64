// Removes from a response the objects that the client may not view. Works on the protobuf messages of masters and
// agents and on the JSON of the legacy endpoints, which use the same field names.

import { isMessageObject } from "../kernel/is-object.ts";
import type { AclObject, Permission } from "./actions.ts";
import { executorAclObject, pathInId, taskAclObject } from "./workloads.ts";

/** The lists to filter, by field name, with the permission that their items require. */
const FILTERED_LISTS: ReadonlyMap<string, Permission> = new Map<string, Permission>([
  ...withPermission("view_frameworks", "frameworks", "completed_frameworks", "recovered_frameworks"),
  ...withPermission("view_frameworks", "unregistered_frameworks", "offers", "inverse_offers", "operations"),
  ...withPermission(
    "view_tasks",
    "tasks",
    "pending_tasks",
    "queued_tasks",
    "launched_tasks",
    "terminated_tasks",
  ),
  ...withPermission("view_tasks", "completed_tasks", "unreachable_tasks", "orphan_tasks"),
  ...withPermission("view_executors", "executors", "completed_executors"),
  ...withPermission("view_containers", "containers"),
  ...withPermission("view_roles", "roles", "weight_infos"),
  ...withPermission("get_quotas", "infos", "configs"),
  ...withPermission("get_maintenance_schedules", "windows"),
  ...withPermission("get_maintenance_statuses", "draining_machines", "down_machines"),
  ...withPermission("view_resource_providers", "resource_providers"),
]);

/** Lists of resources. Resources of roles that the client may not view are removed. */
const RESOURCE_LISTS: ReadonlySet<string> = new Set([
  "total_resources",
  "allocated_resources",
  "offered_resources",
  "used_resources_full",
  "offered_resources_full",
]);

/** Maps from role to reserved resources. */
const MAPS_BY_ROLE: ReadonlySet<string> = new Set([
  "reserved_resources",
  "reserved_resources_full",
  "reserved_resources_allocated",
]);

export interface Viewer {
  canView(permission: Permission, object: AclObject): boolean;
  /** Returns a framework's principal and user, or undefined if the framework is no longer known. */
  framework(id: string): AclObject | undefined;
}

type JsonObject = Readonly<Record<string, unknown>>;

/** @param name the list's field name, if the response is a bare list */
export function filterResponse(viewer: Viewer, response: unknown, name = ""): unknown {
  return filterValue(viewer, response, name, {});
}

/** @param parent the ACL object of the enclosing item */
function filterValue(viewer: Viewer, value: unknown, name: string, parent: AclObject): unknown {
  if (Array.isArray(value) && RESOURCE_LISTS.has(name))
    return value
      .filter((item) => rolesOf(item).every((role) => viewer.canView("view_roles", { role })))
      .map((item) => filterValue(viewer, item, "", parent));
  if (Array.isArray(value)) {
    return value.flatMap((item: unknown) => {
      if (!isMessageObject(item)) return [filterValue(viewer, item, "", parent)];
      const object = aclObjectOf(viewer, item, FILTERED_LISTS.get(name), parent);
      const isVisible = permissionsFor(name, item).every((permission) => viewer.canView(permission, object));
      return isVisible ? [filterValue(viewer, item, "", object)] : [];
    });
  }
  if (!isMessageObject(value)) return value;
  if (isReservedForHiddenService(viewer, value)) return withoutInstanceId(value);
  const isFieldVisible = (field: string): boolean =>
    MAPS_BY_ROLE.has(name)
      ? viewer.canView("view_roles", { role: field })
      : field !== "flags" || viewer.canView("view_flags", {});
  // AgentInfo calls its total resources `resources`, the same name that tasks use.
  const nameOf = (field: string): string =>
    name === "agent_info" && field === "resources" ? "total_resources" : field;
  return Object.fromEntries(
    Object.entries(value)
      .filter(([field]) => isFieldVisible(field))
      .map(([field, part]) => [field, filterValue(viewer, part, nameOf(field), parent)]),
  );
}

/** Standalone containers belong to no framework and require an additional permission. */
function permissionsFor(list: string, item: JsonObject): readonly Permission[] {
  const permission = FILTERED_LISTS.get(list);
  if (permission === undefined) return [];
  const isStandalone = permission === "view_containers" && !idField(item, "framework_id");
  return isStandalone ? [permission, "view_standalone_containers"] : [permission];
}

function aclObjectOf(
  viewer: Viewer,
  item: JsonObject,
  permission: Permission | undefined,
  parent: AclObject,
): AclObject {
  if (permission === "view_roles" || permission === "get_quotas") {
    return { role: stringField(item, "name") ?? stringField(item, "role") ?? "*" };
  }
  const info = objectField(item, "framework_info") ?? objectField(item, "executor_info") ?? item;
  const id =
    idField(info, "framework_id") ?? (permission === "view_frameworks" ? idField(info, "id") : undefined);
  const owner = (id === undefined ? undefined : viewer.framework(id)) ?? parent;
  const user = stringField(info, "user");
  const principal = stringField(info, "principal");
  const object = {
    ...owner,
    ...(user === undefined ? {} : { user }),
    ...(principal === undefined ? {} : { principal }),
  };
  if (permission === "view_tasks") {
    // TASK_UPDATED names its task only in the status.
    const taskId =
      idField(item, "task_id") ??
      idField(objectField(item, "status") ?? {}, "task_id") ??
      idField(item, "id");
    return taskAclObject(object, taskId ?? "");
  }
  if (permission !== "view_executors" && permission !== "view_containers") return object;
  return executorAclObject(object, idField(info, "executor_id") ?? idField(info, "id") ?? "");
}

/** A service's reservations and persistent volumes carry the id of their instance. */
function isReservedForHiddenService(viewer: Viewer, { reservations, reservation }: JsonObject): boolean {
  if (reservations === undefined && reservation === undefined) return false;
  const [, id = ""] =
    /"marathon_task_id","value":"([^"]+)"/.exec(JSON.stringify([reservations, reservation])) ?? [];
  const path = pathInId("services", id);
  return path !== undefined && !viewer.canView("view_tasks", { workloads: "services", path });
}

function withoutInstanceId({ disk: _disk, reservation: _reservation, ...resource }: JsonObject): JsonObject {
  const { reservations } = resource;
  if (!Array.isArray(reservations)) return resource;
  return { ...resource, reservations: reservations.map(({ labels: _labels, ...rest }: JsonObject) => rest) };
}

/**
 * Returns the roles that a resource is reserved for or allocated to, in any resource format. Empty for a free resource.
 */
function rolesOf(resource: unknown): readonly string[] {
  if (!isMessageObject(resource)) return [];
  const { reservations, role } = resource;
  const holders = [...(Array.isArray(reservations) ? reservations : []), resource.allocation_info, { role }];
  const roles = holders.map((each) => (isMessageObject(each) ? stringField(each, "role") : undefined));
  return roles.filter((each) => each !== undefined && each !== "*") as readonly string[];
}

/**
 * Protobuf messages use `{"value": …}`, legacy endpoints a plain string, and Tepui's endpoints names such as
 * `frameworkId`.
 */
function idField(item: JsonObject, name: string): string | undefined {
  const camelCaseName = name.replace("_id", "Id");
  return (
    stringField(item, name) ??
    stringField(objectField(item, name) ?? {}, "value") ??
    stringField(item, camelCaseName)
  );
}

function stringField(item: JsonObject, name: string): string | undefined {
  const value = item[name];
  return typeof value === "string" ? value : undefined;
}

function objectField(item: JsonObject, name: string): JsonObject | undefined {
  const value = item[name];
  return isMessageObject(value) ? value : undefined;
}

function withPermission(
  permission: Permission,
  ...names: readonly string[]
): readonly (readonly [string, Permission])[] {
  return names.map((name) => [name, permission]);
}
