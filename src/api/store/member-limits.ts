// Holds the key-value stores of a member's own frameworks to the limits of its namespace.

import { highestLimit, limitMessage } from "../../contract/auth/namespaces.ts";
import type { Principal } from "../../contract/auth/permissions.ts";
import { namespacePrincipal } from "../../kernel/namespaced-names.ts";
import type { ClusterState } from "../../state/model.ts";
import { NAMESPACE_STORES_FACTOR } from "../../state/namespaces/limits.ts";
import { CHARACTERS_PER_MB } from "../../state/namespaces/store-usage.ts";
import { charactersOf, findStore, type StoreName } from "../../state/stores.ts";

/** A change that uses the reserve may exceed the limit by this factor, so that a framework can finish its work. */
const RESERVE_FACTOR = 1.5;

type State = Pick<ClusterState, "stores" | "namespaces">;

/** Returns why the principal may put no more values into the store. */
export function memberStoreRefusal(
  state: State,
  principal: Principal | null,
  store: StoreName,
  usesReserve = false,
): string | undefined {
  if (principal?.role !== "member") return undefined;
  const namespaces = (principal.memberships ?? []).map(({ namespace }) => namespace);
  const policyOf = (name: string) => state.namespaces.get(name)?.policy;
  const count = highestLimit(namespaces, "stores", policyOf);
  if (count !== null && findStore(state.stores, store) === undefined) {
    const owned = [...state.stores.all.values()].filter(({ owner }) => owner === store.owner);
    if (owned.length >= count.maximum)
      return limitMessage(count.namespace, "stores", count.maximum, "Remove unused key-value stores");
  }
  const size = highestLimit(namespaces, "store", policyOf);
  const megabytes = charactersOf(state.stores, store.owner) / CHARACTERS_PER_MB;
  const factor = usesReserve ? RESERVE_FACTOR : 1;
  if (size !== null && megabytes >= size.maximum * factor)
    return limitMessage(
      size.namespace,
      "store",
      size.maximum,
      `Delete keys from the stores of ${store.owner}`,
    );
  const { tokenNamespace } = principal;
  return tokenNamespace === undefined ? undefined : tokensRefusal(state, tokenNamespace, store, factor);
}

/** A namespace's admins can create any number of principals, whose stores outlive their tokens. */
function tokensRefusal(
  state: State,
  namespace: string,
  store: StoreName,
  factor: number,
): string | undefined {
  const { policy, formerPrincipals = [] } = state.namespaces.get(namespace) ?? {};
  const { stores: count = Infinity, store: size = Infinity } = policy?.max ?? {};
  const prefix = namespacePrincipal(namespace, "");
  const isNew = findStore(state.stores, store) === undefined;
  const owned = [...state.stores.all.values()].filter(
    ({ owner }) => owner === store.owner || owner.startsWith(prefix) || formerPrincipals.includes(owner),
  );
  const together = (what: string) =>
    `Its tokens together may have ${NAMESPACE_STORES_FACTOR} times as much (NAMESPACE_STORES_FACTOR). ${what}`;
  if (isNew && owned.length >= count * NAMESPACE_STORES_FACTOR)
    return limitMessage(namespace, "stores", count, together("Remove unused key-value stores"));
  const megabytes = owned.reduce((sum, { characters }) => sum + characters, 0) / CHARACTERS_PER_MB;
  return megabytes < size * NAMESPACE_STORES_FACTOR * factor
    ? undefined
    : limitMessage(namespace, "store", size, together("Delete keys from their stores"));
}
