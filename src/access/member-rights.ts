// The actions that membership of a namespace allows. Anything that is not listed here is not allowed.
import type { AclObject, Action } from "./actions.ts";
import { isAtLeast, type MemberRole, type Membership, namespaceNameOf } from "./namespaces.ts";
import type { Principal } from "./principal.ts";
import { WORKLOAD_ACTIONS } from "./principal-roles.ts";
import type { ServiceRule } from "./service-rules.ts";
import { denyUnixUser } from "./unix-users.ts";

/** The lowest role that has each action on the objects of its namespace. */
const REQUIRED_ROLES: ReadonlyMap<Action, MemberRole> = new Map([
  ...requiring("viewer", [
    "get_endpoints",
    "get_quotas",
    "view_roles",
    "view_frameworks",
    "view_executors",
    "view_tasks",
    "view_containers",
    "view_services",
    "get_maintenance_schedules",
    "get_maintenance_statuses",
  ]),
  ...requiring("developer", [
    "change_services",
    "register_frameworks",
    "teardown_frameworks",
    "run_tasks",
    "reserve_resources",
    "unreserve_resources",
    "create_volumes",
    "destroy_volumes",
    "resize_volumes",
    ...WORKLOAD_ACTIONS,
  ]),
  ...requiring("admin", ["update_quotas", "update_weights", "manage_tokens", "manage_namespace_members"]),
]);

/**
 * Allowed by any membership if the object is in no namespace. Endpoints filter their responses, maintenance concerns only
 * agents, and a framework can run tasks only in the roles that it was allowed to register.
 */
const UNSCOPED_ACTIONS: ReadonlySet<Action> = new Set([
  "get_endpoints",
  "get_maintenance_schedules",
  "get_maintenance_statuses",
  "run_tasks",
]);

/** Allowed on the member's own objects that are in no single namespace: stores, and frameworks with roles in several. */
const OWNER_ACTIONS: ReadonlySet<Action> = new Set(["use_stores", "view_frameworks", "teardown_frameworks"]);

/**
 * The frameworks and stores of the built-in services and jobs serve all namespaces, whatever roles they have at the
 * moment. Clients find them by name, so a member must not register one of that name either.
 */
const FRAMEWORK_ACTIONS: ReadonlySet<Action> = new Set([...OWNER_ACTIONS, "register_frameworks"]);

/** The cluster's administrators decide the share of the namespace itself. */
const CHILD_ROLE_ACTIONS: ReadonlySet<Action> = new Set(["update_quotas", "update_weights"]);

/** The actions that run a program as a task's user, or read what that user has written. */
const USER_ACTIONS: ReadonlySet<Action> = new Set([
  "run_tasks",
  "access_sandboxes",
  "launch_nested_containers_as_user",
  "launch_nested_containers_under_parent_with_user",
  "launch_nested_container_sessions_as_user",
  "launch_nested_container_sessions_under_parent_with_user",
  "attach_containers_input",
  "attach_containers_output",
]);

/** Returns why a binding to a Unix user forbids the action, if it does. No ACL or role overrides that. */
export function findUnixUserDenial(
  principal: Principal | null,
  action: Action,
  object: AclObject,
): string | undefined {
  if (principal?.memberships === undefined || !USER_ACTIONS.has(action)) return undefined;
  const user = object.boundUser ?? (action === "run_tasks" ? object.user : undefined);
  const deny = (membership: Membership) => denyUnixUser(principal.name, membership, user);
  if (user === undefined || principal.role !== "member" || namespacesOf(object).length > 0)
    return membershipsFor(principal, object).map(deny).find(Boolean);
  // Frameworks ask whether their client may run tasks as a user, and name no namespace.
  const denials = principal.memberships.filter(({ role }) => role !== "viewer").map(deny);
  return denials.includes(undefined) ? undefined : denials[0];
}

/** Returns the membership that allows the action, if there is one. */
export function findGrant(principal: Principal, action: Action, object: AclObject): Membership | undefined {
  const needed = REQUIRED_ROLES.get(action);
  if (needed === undefined || principal.memberships === undefined) return undefined;
  if (object.workloads !== undefined && FRAMEWORK_ACTIONS.has(action)) return undefined;
  if (CHILD_ROLE_ACTIONS.has(action) && object.role?.includes("/") !== true) return undefined;
  const isOwn = OWNER_ACTIONS.has(action) && object.principal === principal.name;
  // The path of an endpoint names no namespace.
  const isUnscoped = action === "get_endpoints" || namespacesOf(object).length === 0;
  const acceptsAny = isUnscoped && (isOwn || UNSCOPED_ACTIONS.has(action));
  const candidates = acceptsAny ? principal.memberships : membershipsFor(principal, object);
  return candidates.find(({ role }) => isAtLeast(role, needed));
}

/** Returns the principal's memberships of the object's namespace. */
export function membershipsFor({ memberships = [] }: Principal, object: AclObject): readonly Membership[] {
  const names = namespacesOf(object);
  return memberships.filter(({ namespace }) => names.includes(namespace));
}

/** A task of a service or job is in the namespace of its path as well as in that of its role. */
function namespacesOf({ namespace, role, path, isFormer }: AclObject): readonly string[] {
  if (isFormer) return [];
  return [namespace ?? role, path].filter((each) => each !== undefined).map(namespaceNameOf);
}

/** Expresses memberships as rules by path, for the services. */
export function membershipRules(principal: Principal | null, action: Action): readonly ServiceRule[] {
  const needed = REQUIRED_ROLES.get(action);
  return (principal?.memberships ?? [])
    .filter(({ role }) => needed !== undefined && isAtLeast(role, needed))
    .map((membership) => ({
      isAllowed: true,
      paths: [`/${membership.namespace}`, `/${membership.namespace}/%`],
      reason: describeGrant(membership, action),
      namespace: membership.namespace,
    }));
}

export function describeGrant(membership: Membership, action: string): string {
  return `${describeMembership(membership)} has ${action}`;
}

/** Explains why no membership allows the action. Names only the principal's own namespaces. */
export function describeMemberDenial(principal: Principal, action: Action, object: AclObject): string {
  const { memberships = [] } = principal;
  if (memberships.length === 0) return `'${principal.name}' is not a member of any namespace`;
  const needed = REQUIRED_ROLES.get(action);
  if (needed === undefined) return `${action} requires a cluster-wide role`;
  if (object.workloads !== undefined && FRAMEWORK_ACTIONS.has(action))
    return `the framework and store of the built-in ${object.workloads} belong to no namespace`;
  const isRoleTooLow =
    namespacesOf(object).length === 0 && !memberships.some(({ role }) => isAtLeast(role, needed));
  const [membership] = isRoleTooLow ? memberships : membershipsFor(principal, object);
  if (membership === undefined) {
    const names = memberships.map(({ namespace }) => `'${namespace}'`).join(", ");
    return `'${principal.name}' has rights only within ${memberships.length === 1 ? "namespace" : "namespaces"} ${names}`;
  }
  return isAtLeast(membership.role, needed)
    ? `${describeGrant(membership, action)} only for its child roles`
    : `${describeMembership(membership)} does not have ${action}, which requires the role ${needed}`;
}

export function describeMembership({ namespace, role }: Membership): string {
  return `the role ${role} in namespace '${namespace}'`;
}

function requiring(role: MemberRole, actions: readonly Action[]): readonly (readonly [Action, MemberRole])[] {
  return actions.map((action) => [action, role]);
}
