// Authorizes the namespaces in the paths that store entries declare. A path shows its entry to the namespace's members and
// pins the namespace's images.

import { namespaceNameOf } from "../../contract/auth/namespaces.ts";
import type { Principal } from "../../contract/auth/permissions.ts";
import { isBuiltIn } from "../../kernel/built-in/frameworks.ts";
import { parsePin } from "../../kernel/secret-versions.ts";
import { identifyStore } from "../../state/built-in/principal.ts";
import { namespaceOfPath } from "../../state/claims/conflicts.ts";
import { claimsIn } from "../../state/claims/index-claims.ts";
import type { ClusterState } from "../../state/model.ts";
import { type StoreName, type StoreValue, withoutDeclaration } from "../../state/stores.ts";
import type { Gate } from "../auth/gate.ts";
import type { Reply } from "../http/reply.ts";

/**
 * A principal may declare paths in, and charge entries to, the namespaces in which it may run frameworks. The built-in
 * frameworks also keep work that is older than its namespace, so their writes lose such paths instead of failing.
 * @returns the values to store, or the error response
 */
export function authorizeClaims(
  gate: Pick<Gate, "authorize">,
  state: ClusterState,
  principal: Principal | null,
  { store, put }: { readonly store: StoreName; readonly put: readonly StoreValue[] },
): readonly StoreValue[] | Reply {
  if (state.namespaces.size === 0) return put;
  const denied = new Set<string>();
  const charged = new Set(put.flatMap(({ declares }) => declares?.chargedTo ?? []));
  for (const role of new Set([...put.flatMap(claimsOf), ...charged])) {
    // A member gets the same response whether or not the namespace that it charges exists.
    if (!state.namespaces.has(role) && !(principal?.role === "member" && charged.has(role))) continue;
    const denial = gate.authorize(principal, [{ permission: "register_frameworks", object: { role } }]);
    if (denial === null || hasRoleIn(state, principal, role)) continue;
    if (!isBuiltIn(identifyStore(state, store))) return denial;
    denied.add(role);
  }
  if (denied.size === 0) return put;
  return put.map((each) =>
    claimsOf(each).some((name) => denied.has(name)) ? withoutDeclaration(each) : each,
  );
}

/**
 * Keeping a value of a secret needs the same right as using it, because it takes the space of the secret's namespace. The built-in
 * frameworks check that right for their own clients.
 * @returns the error response, if any
 */
export function authorizePins(
  gate: Pick<Gate, "authorize">,
  state: ClusterState,
  principal: Principal | null,
  { store, put }: { readonly store: StoreName; readonly put: readonly StoreValue[] },
): Reply | null {
  const pins = put.flatMap(({ declares }) => declares?.secrets ?? []);
  if (pins.length === 0 || isBuiltIn(identifyStore(state, store))) return null;
  const paths = [...new Set(pins.map((pin) => `/${parsePin(pin)?.name}`))];
  return gate.authorize(
    principal,
    paths.map((path) => ({ permission: "change_services", object: { path } })),
  );
}

/** Keeps a member's ports and host names within a namespace and its limit. Returns an error message or null. */
export function checkMemberClaims(state: ClusterState, put: readonly StoreValue[]): string | null {
  const claims = put.flatMap(({ declares }) => claimsIn(declares));
  return claims.every(({ path }) => namespaceOfPath(state, path) !== undefined)
    ? null
    : "An entry that claims ports or host names needs a first path in your namespace, such as /NAMESPACE/NAME";
}

function claimsOf({ declares }: StoreValue): readonly string[] {
  return declares?.paths?.map(namespaceNameOf) ?? [];
}

/** An ACL may allow only a child role, such as `shop/batch`. An older token may share its principal with another team. */
function hasRoleIn({ frameworks }: ClusterState, principal: Principal | null, namespace: string): boolean {
  if ((principal?.tokenNamespace ?? namespace) !== namespace) return false;
  return frameworks
    .values()
    .some(
      ({ spec }) =>
        principal !== null &&
        spec.principal === principal.name &&
        spec.roles.some((role) => namespaceNameOf(role) === namespace),
    );
}
