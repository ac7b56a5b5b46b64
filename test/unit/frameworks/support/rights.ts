// The rights of a client, as the masters would grant them.
import type { MemberRole } from "../../../../src/access/namespaces.ts";
import { type Grant, Rights, type RightsOptions } from "../../../../src/frameworks/shared/auth/rights.ts";
import { createRejection } from "../../../../src/frameworks/shared/definitions/rejection.ts";

export const only = (...paths: string[]): Grant => ({
  rules: [{ isAllowed: true, paths }],
  denial: "kim has no role",
});
export const allBut = (...paths: string[]): Grant => ({
  rules: [
    { isAllowed: true, paths: ["/open"] },
    { isAllowed: false, paths, reason: "rule 2" },
  ],
  denial: null,
});

/** By default, the client may do everything except run tasks as the denied user. */
export function rightsWith(options: Partial<RightsOptions> = {}, deniedUser = "daemon"): Rights {
  const all = { rules: [{ isAllowed: true }], denial: null };
  const runAs = async (user: string) =>
    user === deniedUser ? createRejection(403, `not as ${user}`) : undefined;
  return new Rights({ principal: "kim", view: all, change: all, runAs, ...options });
}

export function memberOfShop(role: MemberRole, more: { unixUser?: string | null } = {}): Rights {
  const view = only("/shop", "/shop/%");
  return rightsWith({
    view,
    change: role === "viewer" ? only() : view,
    memberships: [{ namespace: "shop", role, ...more }],
  });
}
