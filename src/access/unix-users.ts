// Binds the members of a namespace to Unix users. Once a namespace has a binding, a member without one can run nothing,
// because it could otherwise choose a colleague's user.
import { isObject } from "../kernel/is-object.ts";
import { err, ok, type Result } from "../kernel/result.ts";
import { POLICY_VALUE_CHARACTERS_MAX, UNIX_USERS_MAX } from "./limits.ts";
import type { Membership } from "./namespaces.ts";
import type { WorkloadPolicy } from "./workload-policy.ts";

type Bindings = NonNullable<WorkloadPolicy["unixUsers"]>;

/** A number is not a name: it would have no groups. */
export function isUnixUserName(text: string): boolean {
  return /^(?!\d+$)\w[\w.@-]{0,63}$/.test(text);
}

export function hasUnixUsers(policy: Pick<WorkloadPolicy, "unixUsers"> | undefined): boolean {
  return (policy?.unixUsers?.length ?? 0) > 0;
}

export function unixUserOf(
  policy: WorkloadPolicy | undefined,
  name: string | null | undefined,
): string | undefined {
  return policy?.unixUsers?.find(({ principal }) => principal === name)?.user;
}

export function parseUnixUsers(json: unknown): Result<Bindings, string> {
  if (!Array.isArray(json) || json.length > UNIX_USERS_MAX)
    return err(`"unixUsers" must be a list of at most ${UNIX_USERS_MAX} bindings (UNIX_USERS_MAX)`);
  const users = new Map<string, string>();
  for (const binding of json) {
    const { principal, user } = isObject(binding) ? binding : { principal: null, user: null };
    if (typeof principal !== "string" || principal === "" || principal.length > POLICY_VALUE_CHARACTERS_MAX)
      return err(`Each binding needs a "principal" of 1 to ${POLICY_VALUE_CHARACTERS_MAX} characters`);
    if (typeof user !== "string" || !isUnixUserName(user) || user === "root")
      return err(`The Unix user of '${principal}' must be a user's name, without a group, and not root`);
    if (users.has(principal)) return err(`'${principal}' is bound twice`);
    users.set(principal, user);
  }
  return ok([...users].map(([principal, user]) => ({ principal, user })));
}

/** A null user removes the principal's binding. */
export interface BindingChange {
  readonly principal: string;
  readonly user: string | null;
}

export function parseBindingChange(json: unknown): Result<BindingChange, string> {
  const { principal, user } = isObject(json) ? json : { principal: null, user: null };
  if (typeof principal !== "string") return err('"unixUser" needs a "principal"');
  if (user === null) return ok({ principal, user });
  const checked = parseUnixUsers([json]);
  return checked.ok ? ok({ principal, user: String(user) }) : checked;
}

export function withBinding(bindings: Bindings | undefined, { principal, user }: BindingChange): Bindings {
  const others = (bindings ?? []).filter((each) => each.principal !== principal);
  return user === null ? others : [...others, { principal, user }];
}

/** Returns why the member may not run or access a task of that user, or undefined if it may. */
export function denyUnixUser(
  principal: string | null,
  { namespace, unixUser }: Membership,
  user: string | undefined,
): string | undefined {
  if (unixUser === undefined || unixUser === user) return undefined;
  return unixUser === null
    ? `namespace '${namespace}' binds its members to Unix users, and '${principal}' has none. ` +
        `Ask a cluster operator to run: tepui namespace bind-user ${namespace} ${principal} USER`
    : `'${principal}' is bound to the Unix user ${unixUser} in namespace '${namespace}', ` +
        `and can run and access only tasks whose user is ${unixUser}`;
}

/** The refusal of a feature with which a task could act as another user. */
export function unavailableWithUnixUsers(namespace: string, feature: string): string {
  return `Namespace '${namespace}' binds its members to Unix users, so it does not allow ${feature}`;
}
