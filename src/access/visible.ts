// Removes from a response the objects that the client may not view. Works on the protobuf messages of masters and
// agents and on the JSON of the legacy endpoints, which use the same field names.
import type { Permission, Subject } from "./actions.ts";
import { executorSubject, pathInId, taskSubject } from "./workloads.ts";

/** The lists to filter, by field name, with the permission that their items require. */
const LISTS: ReadonlyMap<string, Permission> = new Map<string, Permission>([
  ...named("view_frameworks", "frameworks", "completed_frameworks", "recovered_frameworks"),
  ...named("view_frameworks", "unregistered_frameworks", "offers", "inverse_offers", "operations"),
  ...named("view_tasks", "tasks", "pending_tasks", "queued_tasks", "launched_tasks", "terminated_tasks"),
  ...named("view_tasks", "completed_tasks", "unreachable_tasks", "orphan_tasks"),
  ...named("view_executors", "executors", "completed_executors"),
  ...named("view_containers", "containers"),
  ...named("view_roles", "roles", "weight_infos"),
  ...named("get_quotas", "infos", "configs"),
  ...named("get_maintenance_schedules", "windows"),
  ...named("get_maintenance_statuses", "draining_machines", "down_machines"),
  ...named("view_resource_providers", "resource_providers"),
]);

/** Lists of resources. Resources of roles that the client may not view are removed. */
const RESOURCES: ReadonlySet<string> = new Set([
  "total_resources",
  "allocated_resources",
  "offered_resources",
  "used_resources_full",
  "offered_resources_full",
]);

/** Maps from role to reserved resources. */
const BY_ROLE: ReadonlySet<string> = new Set([
  "reserved_resources",
  "reserved_resources_full",
  "reserved_resources_allocated",
]);

export interface Viewer {
  sees(permission: Permission, subject: Subject): boolean;
  /** Returns a framework's principal and user, or undefined if the framework is no longer known. */
  framework(id: string): Subject | undefined;
}

type Fields = Readonly<Record<string, unknown>>;

/** @param name the list's field name, if the response is a bare list */
export function visibleTo(viewer: Viewer, answer: unknown, name = ""): unknown {
  return visible(viewer, answer, name, {});
}

/** @param parent the ACL object of the enclosing item */
function visible(viewer: Viewer, value: unknown, name: string, around: Subject): unknown {
  if (Array.isArray(value) && RESOURCES.has(name))
    return value
      .filter((item) => rolesOf(item).every((role) => viewer.sees("view_roles", { role })))
      .map((item) => visible(viewer, item, "", around));
  if (Array.isArray(value)) {
    return value.flatMap((item: unknown) => {
      if (!isFields(item)) return [visible(viewer, item, "", around)];
      const subject = subjectOf(viewer, item, LISTS.get(name), around);
      const isSeen = permissionsFor(name, item).every((permission) => viewer.sees(permission, subject));
      return isSeen ? [visible(viewer, item, "", subject)] : [];
    });
  }
  if (!isFields(value)) return value;
  if (isReservedForHidden(viewer, value)) return withoutInstance(value);
  const isShown = (field: string): boolean =>
    BY_ROLE.has(name)
      ? viewer.sees("view_roles", { role: field })
      : field !== "flags" || viewer.sees("view_flags", {});
  // AgentInfo calls its total resources `resources`, the same name that tasks use.
  const nameOf = (field: string): string =>
    name === "agent_info" && field === "resources" ? "total_resources" : field;
  return Object.fromEntries(
    Object.entries(value)
      .filter(([field]) => isShown(field))
      .map(([field, part]) => [field, visible(viewer, part, nameOf(field), around)]),
  );
}

/** Standalone containers belong to no framework and require an additional permission. */
function permissionsFor(list: string, item: Fields): readonly Permission[] {
  const permission = LISTS.get(list);
  if (permission === undefined) return [];
  const isAlone = permission === "view_containers" && !idIn(item, "framework_id");
  return isAlone ? [permission, "view_standalone_containers"] : [permission];
}

function subjectOf(
  viewer: Viewer,
  item: Fields,
  permission: Permission | undefined,
  around: Subject,
): Subject {
  if (permission === "view_roles" || permission === "get_quotas") {
    return { role: textIn(item, "name") ?? textIn(item, "role") ?? "*" };
  }
  const info = fieldsIn(item, "framework_info") ?? fieldsIn(item, "executor_info") ?? item;
  const id = idIn(info, "framework_id") ?? (permission === "view_frameworks" ? idIn(info, "id") : undefined);
  const owner = (id === undefined ? undefined : viewer.framework(id)) ?? around;
  const user = textIn(info, "user");
  const principal = textIn(info, "principal");
  const subject = {
    ...owner,
    ...(user === undefined ? {} : { user }),
    ...(principal === undefined ? {} : { principal }),
  };
  if (permission === "view_tasks") {
    // TASK_UPDATED names its task only in the status.
    const taskId =
      idIn(item, "task_id") ?? idIn(fieldsIn(item, "status") ?? {}, "task_id") ?? idIn(item, "id");
    return taskSubject(subject, taskId ?? "");
  }
  if (permission !== "view_executors" && permission !== "view_containers") return subject;
  return executorSubject(subject, idIn(info, "executor_id") ?? idIn(info, "id") ?? "");
}

/** A service's reservations and persistent volumes carry the id of their instance. */
function isReservedForHidden(viewer: Viewer, { reservations, reservation }: Fields): boolean {
  if (reservations === undefined && reservation === undefined) return false;
  const [, id = ""] =
    /"marathon_task_id","value":"([^"]+)"/.exec(JSON.stringify([reservations, reservation])) ?? [];
  const path = pathInId("services", id);
  return path !== undefined && !viewer.sees("view_tasks", { workloads: "services", path });
}

function withoutInstance({ disk: _disk, reservation: _reservation, ...resource }: Fields): Fields {
  const { reservations } = resource;
  if (!Array.isArray(reservations)) return resource;
  return { ...resource, reservations: reservations.map(({ labels: _labels, ...rest }: Fields) => rest) };
}

/**
 * Returns the roles that a resource is reserved for or allocated to, in any resource format. Empty for a free resource.
 */
function rolesOf(resource: unknown): readonly string[] {
  if (!isFields(resource)) return [];
  const { reservations, role } = resource;
  const holders = [...(Array.isArray(reservations) ? reservations : []), resource.allocation_info, { role }];
  const roles = holders.map((each) => (isFields(each) ? textIn(each, "role") : undefined));
  return roles.filter((each) => each !== undefined && each !== "*") as readonly string[];
}

/**
 * Protobuf messages use `{"value": …}`, legacy endpoints a plain string, and Tepui's endpoints names such as
 * `frameworkId`.
 */
function idIn(item: Fields, name: string): string | undefined {
  const own = name.replace("_id", "Id");
  return textIn(item, name) ?? textIn(fieldsIn(item, name) ?? {}, "value") ?? textIn(item, own);
}

function textIn(item: Fields, name: string): string | undefined {
  const value = item[name];
  return typeof value === "string" ? value : undefined;
}

function fieldsIn(item: Fields, name: string): Fields | undefined {
  const value = item[name];
  return isFields(value) ? value : undefined;
}

function isFields(value: unknown): value is Fields {
  return (
    typeof value === "object" && value !== null && !Array.isArray(value) && !(value instanceof Uint8Array)
  );
}

function named(
  permission: Permission,
  ...names: readonly string[]
): readonly (readonly [string, Permission])[] {
  return names.map((name) => [name, permission]);
}
