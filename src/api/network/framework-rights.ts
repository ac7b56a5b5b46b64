// A framework's rights to the named volumes, networks and virtual addresses of a namespace.
import type { Principal } from "../../contract/auth/permissions.ts";
import type { Gate } from "../auth/gate.ts";

/**
 * A principal with the role `framework` that may register in the namespace's role can already create, write and back
 * these objects with its tasks. It therefore manages them as a developer does. ACL rules still decide first.
 */
export function withFrameworkRights(
  gate: Gate,
  principal: Principal | null,
  namespace: string | undefined,
): Principal | null {
  if (principal?.role !== "framework" || namespace === undefined) return principal;
  const { isAllowed } = gate.decide(principal, {
    permission: "register_frameworks",
    object: { role: namespace },
  });
  return isAllowed ? { ...principal, memberships: [{ namespace, role: "developer" }] } : principal;
}
