// Tells whether another attempt of a store change has been decided already.
import type { ChangeStore } from "../commands.ts";
import type { ClusterState } from "../model.ts";
import { isSecretStore } from "../secrets/store.ts";
import { changeIdOf, storeIdOf } from "../stores.ts";
import { type ChangeIdList, type ListKind, listKeyOf, overflowKeyOf } from "./model.ts";

export type EarlierAttempt =
  | { readonly kind: "applied"; readonly revision: number }
  | { readonly kind: "none" | "canceled" | "unknown" };

/** Looks up the change's id. Without `since`, an id that was discarded looks like a new one. */
export function findEarlierAttempt(state: ClusterState, command: ChangeStore): EarlierAttempt {
  const { changeId, since, attempt } = command;
  if (changeId === undefined) return { kind: "none" };
  const [first, retried] = [listsOf(state, command, "first"), listsOf(state, command, "retried")];
  const all = [...first, ...retried];
  const found = findInLists(all, changeId) ?? findInRecentChanges(state, command, changeId);
  if (found !== undefined) return found;
  // A first attempt needs only the list of retries to be complete, because only a retry can overtake it.
  const isKnown =
    since === undefined || knowsIdsAfter(state, since, attempt === undefined ? retried : all, attempt);
  return { kind: isKnown ? "none" : "unknown" };
}

/** The first segment of a secret's name. All attempts of a change name the same keys. */
export function namespaceOfChange({ store, put, deleted }: ChangeStore): string | undefined {
  if (!isSecretStore(store)) return undefined;
  const key = put[0]?.key ?? deleted[0] ?? "";
  return /^\/*([^/]+)\//.exec(key.slice(key.indexOf("/") + 1))?.[1];
}

/** Includes the lists without an owner, because the store may have had none at an earlier attempt. */
function listsOf({ stores }: ClusterState, command: ChangeStore, kind: ListKind): readonly ChangeIdList[] {
  const key = listKeyOf(kind, command.store.name, namespaceOfChange(command));
  const own = stores.changeIds?.owners.get(command.store.owner)?.lists;
  const unowned = stores.changeIds?.owners.get("")?.lists;
  const lists = [own, unowned].map((each) => each?.get(key) ?? each?.get(overflowKeyOf(kind)));
  return lists.filter((list) => list !== undefined);
}

function findInLists(lists: readonly ChangeIdList[], changeId: string): EarlierAttempt | undefined {
  const revision = lists.find(({ ids }) => ids.has(changeId))?.ids.get(changeId);
  if (revision === undefined) return undefined;
  return revision < 0 ? { kind: "canceled" } : { kind: "applied", revision };
}

/**
 * Searches the recent changes, which hold the only ids in older formats. An empty one may be a cancellation.
 */
function findInRecentChanges(
  { stores }: ClusterState,
  { store }: ChangeStore,
  changeId: string,
): EarlierAttempt | undefined {
  for (const owner of [store.owner, ""]) {
    const change = stores.recent.get(changeIdOf(storeIdOf({ owner, name: store.name }), changeId, 0));
    if (change === undefined) continue;
    const { put, deleted, revision } = change;
    return put.length + deleted.length === 0 ? { kind: "unknown" } : { kind: "applied", revision };
  }
  return undefined;
}

function knowsIdsAfter(
  { stores, restore, eventCount }: ClusterState,
  since: number,
  lists: readonly ChangeIdList[],
  attempt: ChangeStore["attempt"],
): boolean {
  // The ids are unknown before a restore, which loses changes, and for a future revision from another
  // cluster.
  if (since < (restore?.revision ?? 0) || since > eventCount) return false;
  if (since >= stores.forgotten) return true;
  // An older format accepts first attempts unchecked, because any store's traffic could starve them.
  if (stores.changeIds === undefined) return attempt === undefined;
  return [stores.changeIds, ...lists].every(({ forgotten }) => since >= forgotten);
}
