// Maps the claims of an OpenID Connect ID token to a principal and a role.
import { type Caller, type CallerRole, callerWith, isCallerRole } from "./callers.ts";
import type { Claims } from "./claims.ts";

export interface PeopleRules {
  /** The claim that holds the principal's name. */
  readonly principal: string;
  /** The first matching rule applies. */
  readonly roles: readonly RoleRule[];
}

/** Grants `role` to users whose claim equals or contains `value`. */
export interface RoleRule {
  /** Null matches every user. */
  readonly claim: string | null;
  readonly value: string;
  readonly role: CallerRole;
}

/** Users that match no rule get read-only access. */
const ROLE_OF_OTHERS: CallerRole = "viewer";

/** Parses `groups:admins=admin` or `*=operator`. Returns null for anything else. */
export function readRoleRule(text: string): RoleRule | null {
  const [, who = "", role = ""] = /^(.*)=([^=]*)$/.exec(text.trim()) ?? [];
  if (!isCallerRole(role)) return null;
  if (who === "*") return { claim: null, value: "", role };
  // A claim name may be a URL, which contains colons itself.
  const [, claim = "", value = ""] = /^(.+):([^:]+)$/.exec(who) ?? [];
  return claim === "" ? null : { claim, value, role };
}

/** Returns null if the token has no usable name, or if the name is an unverified email address. */
export function callerOfPerson(claims: Claims, { principal, roles }: PeopleRules): Caller | null {
  const name = claims[principal];
  if (typeof name !== "string" || !/^[^\s:]+$/.test(name)) return null;
  if (principal === "email" && claims.email_verified === false) return null;
  const found = roles.find(({ claim, value }) => claim === null || valuesOf(claims, claim).includes(value));
  const caller = callerWith(name, found?.role ?? ROLE_OF_OTHERS);
  return caller === null ? null : { ...caller, isBySecret: true };
}

/** Looks up a claim by name, or by a dotted path such as `realm_access.roles`. */
function valuesOf(claims: Claims, claim: string): readonly unknown[] {
  let found: unknown = claims[claim];
  if (found === undefined) {
    found = claims;
    for (const part of claim.split("."))
      found = typeof found === "object" && found !== null ? (found as Claims)[part] : undefined;
  }
  return Array.isArray(found) ? found : [found];
}
