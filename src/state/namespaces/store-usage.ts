// What each namespace takes of the stores. A limit applies per owner, because the stores of one owner share their space.
import { maxOf } from "../../kernel/lists.ts";
import { isCrowded } from "../../kernel/retention/fill.ts";
import { builtInPrincipalOf } from "../built-in/principal.ts";
import type { ClusterState } from "../model.ts";
import { chargedOwnerOf } from "../secrets/store.ts";

export const CHARACTERS_PER_MB = 1024 * 1024;

/** Returns a function that gives the characters that a namespace may still add to the owner's stores. */
export function remainingCharacters(state: ClusterState, owner: string): (namespace: string) => number {
  const { stores, namespaces } = state;
  const charges = [...stores.all.values()].flatMap(
    (store) => (chargedOwnerOf(state, store) === owner && store.charged) || [],
  );
  return (name) => {
    const megabytes = namespaces.get(name)?.policy.max?.store ?? Number.POSITIVE_INFINITY;
    return charges.reduce((left, charged) => left - (charged.get(name) ?? 0), megabytes * CHARACTERS_PER_MB);
  };
}

export function fullNamespaces(state: ClusterState, owner: string): readonly string[] {
  if (state.namespaces.size === 0) return [];
  const remaining = remainingCharacters(state, owner);
  return [...state.namespaces.keys()].filter((name) => remaining(name) <= 0);
}

/** The namespaces in which the owner's history must give way. */
export function crowdedNamespaces(state: ClusterState, owner: string): readonly string[] {
  if (state.namespaces.size === 0) return [];
  const remaining = remainingCharacters(state, owner);
  return [...state.namespaces].flatMap(([name, { policy }]) => {
    if (policy.max?.store === undefined) return [];
    const maximum = policy.max.store * CHARACTERS_PER_MB;
    return isCrowded(maximum - remaining(name), maximum) ? name : [];
  });
}

/**
 * In characters, with the owner for which it is largest. All entries of a member count. Those that another team's member
 * has charged to the namespace do not, because they take only that member's space.
 */
export function storeUsedBy(state: ClusterState, namespace: string): number {
  const { own, all } = membersWithoutOtherRights(state, namespace);
  // A token from an earlier release may have the name of the built-in frameworks' principal.
  for (const members of [own, all]) members.delete(builtInPrincipalOf(state) ?? "");
  const byOwner = new Map<string, number>();
  for (const store of state.stores.all.values()) {
    const [owner, { charged, characters }] = [chargedOwnerOf(state, store), store];
    const counted = own.has(owner) ? characters : all.has(owner) ? 0 : (charged?.get(namespace) ?? 0);
    byOwner.set(owner, (byOwner.get(owner) ?? 0) + counted);
  }
  return maxOf(byOwner.values(), 0);
}

/** The principals of this namespace and of any. */
function membersWithoutOtherRights({ namespaces, tokens, confined }: ClusterState, namespace: string) {
  const [own, all] = [new Set<string>(), new Set(confined.keys())];
  for (const { kind, name } of namespaces.get(namespace)?.members ?? [])
    if (kind === "principal" && confined.has(name)) own.add(name);
  for (const { principal, claims } of tokens.values()) {
    if (claims?.tokenNamespace === undefined) continue;
    all.add(principal);
    if (claims.tokenNamespace === namespace) own.add(principal);
  }
  return { own, all };
}
