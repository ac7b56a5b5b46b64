// Holds the key-value stores of a member's own frameworks to the limits of its namespace.
import { highestLimit, limitMessage } from "../../contract/auth/namespaces.ts";
import type { Principal } from "../../contract/auth/permissions.ts";
import type { ClusterState } from "../../state/model.ts";
import { CHARACTERS_PER_MB } from "../../state/namespaces/store-usage.ts";
import { charactersOf, findStore, type StoreName } from "../../state/stores.ts";

/** A change that uses the reserve may exceed the limit by this factor, so that a framework can finish its work. */
const RESERVE_FACTOR = 1.5;

/** Returns why the principal may put no more values into the store. */
export function memberStoreRefusal(
  state: Pick<ClusterState, "stores" | "namespaces">,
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
  return size === null || megabytes < size.maximum * (usesReserve ? RESERVE_FACTOR : 1)
    ? undefined
    : limitMessage(size.namespace, "store", size.maximum, `Delete keys from the stores of ${store.owner}`);
}
