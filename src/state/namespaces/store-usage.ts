// What each namespace takes of the stores. A limit applies per owner, because the stores of one owner share their space.
import type { ClusterState } from "../model.ts";
import type { Stores } from "../stores.ts";

export const CHARACTERS_PER_MB = 1024 * 1024;

/** Returns a function that gives the characters that a namespace may still add to the owner's stores. */
export function remainingCharacters(
  { stores, namespaces }: ClusterState,
  owner: string,
): (namespace: string) => number {
  const charges = [...stores.all.values()].flatMap((store) => (store.owner === owner && store.charged) || []);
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

/** In characters, with the owner for which it is largest. */
export function largestCharge({ all }: Stores, namespace: string): number {
  const byOwner = new Map<string, number>();
  for (const { owner, charged } of all.values())
    byOwner.set(owner, (byOwner.get(owner) ?? 0) + (charged?.get(namespace) ?? 0));
  return [...byOwner.values()].reduce((most, each) => Math.max(most, each), 0);
}
