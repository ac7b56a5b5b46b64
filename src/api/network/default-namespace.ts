// Lets a member of one namespace leave it out of the names of networks and volumes.
import type { Principal } from "../../contract/auth/permissions.ts";
import { qualifiedName } from "../../kernel/namespaced-names.ts";

function defaultNamespaceOf(principal: Principal | null): string | undefined {
  const [only, other] = principal?.role === "member" ? (principal.memberships ?? []) : [];
  return other === undefined ? only?.namespace : undefined;
}

export function withDefaultNamespace(principal: Principal | null, name: string): string {
  const namespace = defaultNamespaceOf(principal);
  return namespace === undefined ? name : qualifiedName(namespace, name);
}
