// Maps the claims of an OpenID Connect ID token to a principal and a role.

import type { Claims } from "./claims.ts";
import { isPrincipalRole, type Principal, type PrincipalRole, parsePrincipal } from "./principal.ts";

export interface OidcRules {
  /** The claim that holds the principal's name. */
  readonly principal: string;
  /** The claim that lists the user's groups. Default: `groups`. */
  readonly groups?: string;
  /** The first matching rule applies. */
  readonly roles: readonly RoleRule[];
}

/** Grants `role` to users whose claim equals or contains `value`. */
export interface RoleRule {
  /** Null matches every user. */
  readonly claim: string | null;
  readonly value: string;
  readonly role: PrincipalRole;
}

/** Users that match no rule get read-only access, until the cluster has a namespace. */
const DEFAULT_ROLE: PrincipalRole = "viewer";

/** Parses `groups:admins=admin` or `*=operator`. Returns null for anything else. */
export function parseRoleRule(text: string): RoleRule | null {
  const [, selector = "", role = ""] = /^(.*)=([^=]*)$/.exec(text.trim()) ?? [];
  if (!isPrincipalRole(role)) return null;
  if (selector === "*") return { claim: null, value: "", role };
  // A claim name may be a URL, which contains colons itself.
  const [, claim = "", value = ""] = /^(.+):([^:]+)$/.exec(selector) ?? [];
  return claim === "" ? null : { claim, value, role };
}

/** Returns null if the token has no usable name, or if the name is an unverified email address. */
export function principalFromIdToken(
  claims: Claims,
  { principal: nameClaim, roles, groups: groupsClaim = "groups" }: OidcRules,
): Principal | null {
  const name = claims[nameClaim];
  if (typeof name !== "string" || !/^[^\s:]+$/.test(name)) return null;
  if (nameClaim === "email" && claims.email_verified === false) return null;
  const found = roles.find(
    ({ claim, value }) => claim === null || claimValues(claims, claim).includes(value),
  );
  const principal = parsePrincipal(name, found?.role ?? DEFAULT_ROLE);
  if (principal === null) return null;
  const groups = claimValues(claims, groupsClaim).filter((group) => typeof group === "string");
  return {
    ...principal,
    isBySecret: true,
    ...(found === undefined ? { hasDefaultRole: true } : {}),
    ...(groups.length === 0 ? {} : { groups }),
  };
}

/** Looks up a claim by name, or by a dotted path such as `realm_access.roles`. */
function claimValues(claims: Claims, claim: string): readonly unknown[] {
  let found: unknown = claims[claim];
  if (found === undefined) {
    found = claims;
    for (const part of claim.split("."))
      found = typeof found === "object" && found !== null ? (found as Claims)[part] : undefined;
  }
  return Array.isArray(found) ? found : [found];
}
