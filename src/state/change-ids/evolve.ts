// Records the id of a store change, and discards old ids.
import { detachString } from "../../kernel/detach-string.ts";
import { maxOf } from "../../kernel/lists.ts";
import type { StoreChanged } from "../events.ts";
import { shiftOldest } from "../evolve/shift-oldest.ts";
import { after } from "../lookups.ts";
import type { ClusterState } from "../model.ts";
import {
  CHANGE_ID_RETENTION_MS,
  CHANGE_IDS_MAX,
  CHANGE_IDS_MIN,
  OWNER_CHANGE_ID_LISTS_MAX,
  OWNER_CHANGE_IDS_MAX,
} from "./limits.ts";
import { type ChangeIdList, type ChangeIds, listKeyOf, type OwnerChangeIds, overflowKeyOf } from "./model.ts";

/** Call before the change is added to the recent changes. */
export function recordChangeId(state: ClusterState, event: StoreChanged): void {
  const { stores, eventCount: revision } = state;
  stores.changeIds ??= startChangeIds(state);
  const { changeIds } = stores;
  if (state.time >= changeIds.expiresAt) expire(state, changeIds);
  const { store, changeId, attempt, namespace } = event;
  if (changeId === undefined) return;
  const owner = getOrAdd(changeIds.owners, store.owner, () => ({ count: 0, lists: new Map() }));
  const kind = attempt === undefined ? "first" : "retried";
  const [key, overflowKey] = [listKeyOf(kind, store.name, namespace), overflowKeyOf(kind)];
  const newList = () => ({ forgotten: owner.lists.get(overflowKey)?.forgotten ?? 0, ids: new Map() });
  if (owner.lists.has(key) || owner.lists.size < OWNER_CHANGE_ID_LISTS_MAX)
    add(owner, getOrAdd(owner.lists, key, newList), changeId, attempt === "cancel" ? -revision : revision);
  else getOrAdd(owner.lists, overflowKey, newList).forgotten = revision;
}

/** The ids of the changes in an older format are only among the recent changes. */
function startChangeIds({ stores, time }: ClusterState): ChangeIds {
  const revisions = [...stores.recent.values()].map(({ revision }) => revision);
  const forgotten = maxOf(revisions, stores.forgotten);
  return { forgotten, expiresAt: time, expiresUpTo: forgotten, owners: new Map() };
}

function add(owner: OwnerChangeIds, list: ChangeIdList, id: string, revision: number): void {
  const capacity = owner.count < OWNER_CHANGE_IDS_MAX ? CHANGE_IDS_MAX : CHANGE_IDS_MIN;
  if (list.ids.size >= capacity) list.forgotten = Math.abs(shiftOldest(list.ids) ?? 0);
  else owner.count += 1;
  list.ids.set(detachString(id), revision);
}

function expire({ time, eventCount }: ClusterState, changeIds: ChangeIds): void {
  const upTo = changeIds.expiresUpTo;
  for (const [name, owner] of changeIds.owners) {
    for (const [key, list] of owner.lists) {
      for (const [id, revision] of list.ids) {
        if (Math.abs(revision) > upTo) break;
        list.ids.delete(id);
        owner.count -= 1;
      }
      if (list.ids.size === 0 && list.forgotten <= upTo) owner.lists.delete(key);
    }
    if (owner.lists.size === 0) changeIds.owners.delete(name);
  }
  changeIds.forgotten = upTo;
  changeIds.expiresUpTo = eventCount - 1;
  changeIds.expiresAt = after(time, CHANGE_ID_RETENTION_MS);
}

function getOrAdd<Value>(map: Map<string, Value>, key: string, create: () => Value): Value {
  if (!map.has(key)) map.set(detachString(key), create());
  // An Immer draft returns a proxy, not the object that was inserted.
  return map.get(key) ?? create();
}
