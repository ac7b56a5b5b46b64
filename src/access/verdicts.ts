// The authorizer: decides whether a principal may perform an action, and names the deciding rule. As in Mesos, the
// first matching ACL decides. Without a match the principal's role decides, and without a role the `permissive`
// setting.
import { type Acls, type Entity, entityText, type Rule } from "./acls.ts";
import { ACTIONS, type Action, actionsOf, nameIn, type Permission, type Subject } from "./actions.ts";
import { roleAllows } from "./caller-roles.ts";
import type { Caller } from "./callers.ts";
import { covers, ruleFor, type ServiceRule, type ServiceRules, viewRuleFor } from "./service-rules.ts";

export interface Verdict {
  readonly isAllowed: boolean;
  /** A description of the deciding rule. */
  readonly reason: string;
  /**
   * The principal's rules by path, if the request was about all services. The first rule that covers a path decides.
   */
  readonly services?: readonly ServiceRule[];
}

/**
 * @param acls null if none are configured
 * @param principal null for an anonymous client
 */
export function verdictOn(
  acls: Acls | null,
  caller: Caller | null,
  permission: Permission,
  subject: Subject,
): Verdict {
  if (caller?.executor !== undefined) {
    const isAllowed = subject.id === caller.executor.containerId;
    return { isAllowed, reason: "an executor has access only to its own container" };
  }
  const verdicts = actionsOf(permission).map((action) => verdictOnAction(acls, caller, action, subject));
  const verdict = verdicts.find(({ isAllowed }) => !isAllowed) ?? (verdicts[0] as Verdict);
  const isAboutAll = subject.path === undefined && SERVICES.has(permission);
  return isAboutAll ? { ...verdict, services: rulesAboutServices(acls, caller, permission) } : verdict;
}

const SERVICES: ReadonlySet<Permission> = new Set(["view_services", "change_services"]);

/** Returns the principal's rules by path, so that the services framework can check any path without another request. */
function rulesAboutServices(
  acls: Acls | null,
  caller: Caller | null,
  permission: Permission,
): readonly ServiceRule[] {
  const name = caller?.name ?? null;
  return actionsOf(permission).flatMap((action) =>
    (acls?.rules.get(action) ?? []).flatMap((rule, at) => {
      const { principals, objects } = rule;
      if (!matches(principals, name)) return [];
      const isAllowed = allows(principals, name) && objects.type !== "NONE";
      const paths = objects.type === "SOME" ? { paths: objects.values } : {};
      return { isAllowed, ...paths, reason: ruleText(action, rule, at) };
    }),
  );
}

export function serviceRulesOf(acls: Acls | null, caller: Caller | null): ServiceRules {
  const { view = [], change = [] } = caller?.serviceRules ?? {};
  return {
    view: [...rulesAboutServices(acls, caller, "view_services"), ...view],
    change: [...rulesAboutServices(acls, caller, "change_services"), ...change],
  };
}

/**
 * Whether an object appears in lists. A user who may see some paths also sees the built-in frameworks, because they
 * contain that user's tasks.
 */
export function isVisible(
  acls: Acls | null,
  caller: Caller | null,
  permission: Permission,
  subject: Subject,
): boolean {
  if (verdictOn(acls, caller, permission, subject).isAllowed) return true;
  if (permission !== "view_frameworks" || subject.workloads === undefined) return false;
  const { view, change } = serviceRulesOf(acls, caller);
  return [...view, ...change].some(({ isAllowed }) => isAllowed);
}

const TASK_VIEWS: ReadonlySet<Action> = new Set(["view_tasks", "view_executors", "view_containers"]);

/**
 * Finds the rule by path for an action on a service, its tasks or the services' stores. Denying view on a path denies
 * every action on it. Allowing view shows its tasks. Allowing change also gives access to their sandboxes.
 */
function pathRuleOn(
  acls: Acls | null,
  caller: Caller | null,
  action: Action,
  { workloads, path, principal }: Subject,
): ServiceRule | undefined {
  if (action === "view_services")
    return path === undefined ? undefined : viewRuleFor(serviceRulesOf(acls, caller), path);
  if (workloads === undefined || (caller !== null && principal === caller.name)) return undefined;
  const rules = serviceRulesOf(acls, caller);
  // These stores hold the definitions of all paths.
  if (action === "use_stores") return firstDenial(rules.view) ?? firstDenial(rules.change);
  if (path === undefined) return undefined;
  const view = viewRuleFor(rules, path);
  if (view?.isAllowed === false || TASK_VIEWS.has(action)) return view;
  const change = ruleFor(rules.change, path);
  return action === "access_sandboxes" && change?.isAllowed === true ? change : undefined;
}

/** Returns the first denying rule, unless a rule that allows all paths precedes it. */
function firstDenial(rules: readonly ServiceRule[]): ServiceRule | undefined {
  const rule = rules.find(({ isAllowed, paths }) => !isAllowed || paths === undefined);
  return rule?.isAllowed === false ? rule : undefined;
}

function verdictOnAction(
  acls: Acls | null,
  caller: Caller | null,
  action: Action,
  subject: Subject,
): Verdict {
  const name = caller?.name ?? null;
  const object = nameIn(action, subject);
  const rules = acls?.rules.get(action) ?? [];
  const at = rules.findIndex(
    ({ principals, objects }) => matches(principals, name) && matches(objects, object),
  );
  const rule = rules[at];
  const byPath = pathRuleOn(acls, caller, action, subject);
  if (byPath !== undefined && (rule === undefined || !byPath.isAllowed))
    return { isAllowed: byPath.isAllowed, reason: byPath.reason ?? "a rule by path in the ACLs" };
  if (rule !== undefined) {
    const isAllowed = allows(rule.principals, name) && allows(rule.objects, object);
    return { isAllowed, reason: ruleText(action, rule, at) };
  }
  if (caller?.role !== undefined) {
    const isAllowed = roleAllows(caller.role, caller, action, subject);
    return { isAllowed, reason: `the role ${caller.role} ${isAllowed ? "has" : "does not have"} ${action}` };
  }
  if (acls === null)
    return { isAllowed: true, reason: "no ACLs are configured and the principal has no role" };
  const { permissive: isAllowed } = acls;
  return { isAllowed, reason: `no ACL matches, and "permissive" is ${isAllowed}` };
}

/** Whether the principal has the permission on every object, so that objects need not be checked individually. */
export function mayDoToAll(acls: Acls | null, caller: Caller | null, permission: Permission): boolean {
  if (caller?.executor !== undefined) return false;
  const name = caller?.name ?? null;
  return actionsOf(permission).every((action) => {
    const isByPath = TASK_VIEWS.has(action) || action === "use_stores";
    if (isByPath && firstDenial(serviceRulesOf(acls, caller).view) !== undefined) return false;
    for (const { principals, objects } of acls?.rules.get(action) ?? []) {
      if (!matches(principals, name)) continue;
      if (!allows(principals, name) || objects.type === "NONE") return false;
      if (objects.type === "ANY") return true;
    }
    if (caller?.role !== undefined) return roleAllows(caller.role, caller, action, {});
    return acls?.permissive ?? true;
  });
}

/** @param name null for all */
function matches(entity: Entity, asked: string | null): boolean {
  return entity.type !== "SOME" || (asked !== null && entity.values.some((value) => covers(value, asked)));
}

function allows(entity: Entity, asked: string | null): boolean {
  return entity.type === "ANY" || (entity.type === "SOME" && matches(entity, asked));
}

function ruleText(action: Action, { principals, objects }: Rule, at: number): string {
  const of = `principals ${entityText(principals)}; ${ACTIONS[action]} ${entityText(objects)}`;
  return `rule ${at + 1} of ${action} in the ACLs (${of})`;
}
