// Whether a caller may do something, and which rule says so. The first ACL that is about it decides, as in Mesos; then the
// caller's role, if it has one; then whether the ACLs are permissive.
import { type Acls, type Entity, entityText, type Rule } from "./acls.ts";
import { ACTIONS, type Action, actionsOf, nameIn, type Permission, type Subject } from "./actions.ts";
import { roleAllows } from "./caller-roles.ts";
import type { Caller } from "./callers.ts";
import { covers, type ServiceRule } from "./service-rules.ts";

export interface Verdict {
  readonly isAllowed: boolean;
  /** The rule, in words. */
  readonly reason: string;
  /** What ACLs say to the caller about single services, where it was asked about all: the first that covers one decides. */
  readonly services?: readonly ServiceRule[];
}

/** @param acls null where none were given. @param caller null for one that nobody knows */
export function verdictOn(
  acls: Acls | null,
  caller: Caller | null,
  permission: Permission,
  subject: Subject,
): Verdict {
  if (caller?.executor !== undefined) {
    const isAllowed = subject.id === caller.executor.containerId;
    return { isAllowed, reason: "an executor may do what it likes in its own container, and nothing else" };
  }
  const verdicts = actionsOf(permission).map((action) => verdictOnAction(acls, caller, action, subject));
  const verdict = verdicts.find(({ isAllowed }) => !isAllowed) ?? (verdicts[0] as Verdict);
  const isAboutAll = subject.path === undefined && SERVICES.has(permission);
  return isAboutAll ? { ...verdict, services: rulesAboutServices(acls, caller, permission) } : verdict;
}

const SERVICES: ReadonlySet<Permission> = new Set(["view_services", "change_services"]);

/** Who holds them knows their paths, and asks once for all. */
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
  if (rule !== undefined) {
    const isAllowed = allows(rule.principals, name) && allows(rule.objects, object);
    return { isAllowed, reason: ruleText(action, rule, at) };
  }
  if (caller?.role !== undefined) {
    const isAllowed = roleAllows(caller.role, caller, action, subject);
    return { isAllowed, reason: `the role ${caller.role} ${isAllowed ? "has" : "does not have"} ${action}` };
  }
  if (acls === null) return { isAllowed: true, reason: "there are no ACLs, and no role limits the caller" };
  const { permissive: isAllowed } = acls;
  return { isAllowed, reason: `no ACL is about it, and "permissive" is ${isAllowed}` };
}

/** No object can be kept from the caller: what there is need not be looked at one by one. */
export function mayDoToAll(acls: Acls | null, caller: Caller | null, permission: Permission): boolean {
  if (caller?.executor !== undefined) return false;
  const name = caller?.name ?? null;
  return actionsOf(permission).every((action) => {
    for (const { principals, objects } of acls?.rules.get(action) ?? []) {
      if (!matches(principals, name)) continue;
      if (!allows(principals, name) || objects.type === "NONE") return false;
      if (objects.type === "ANY") return true;
    }
    if (caller?.role !== undefined) return roleAllows(caller.role, caller, action, {});
    return acls?.permissive ?? true;
  });
}

/** @param asked null for all */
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
