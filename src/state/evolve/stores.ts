// Applies key-value store events. Watchers catch up from the list of recent changes. Removing or transferring a store
// invalidates all earlier changes, so that watchers reload.

import { CHANGE_IDS_SINCE } from "../../migrations/state/old-formats.ts";
import { recordChangeId } from "../change-ids/evolve.ts";
import type { EventOf } from "../events.ts";
import { RECENT_CHANGES_CHARACTERS_MAX, RECENT_CHANGES_MAX } from "../limits.ts";
import type { ClusterState } from "../model.ts";
import { dropUnpinnedVersions, settleVersions } from "../secrets/versions.ts";
import {
  changeIdOf,
  changeSize,
  detachEntry,
  type RecentChange,
  removeEntry,
  type Store,
  type StoreName,
  type Stores,
  setEntry,
  storeIdOf,
} from "../stores.ts";
import { shiftOldest } from "./shift-oldest.ts";

export function storeChanged(state: ClusterState, event: EventOf<"StoreChanged">): void {
  const { put, deleted, changeId, frameworkId } = event;
  const { stores, eventCount: revision } = state;
  const storeId = storeIdOf(event.store);
  const store = stores.all.get(storeId) ?? newStore(stores, event.store);
  if (frameworkId !== undefined) store.frameworkId = frameworkId;
  const removed = deleted.map((key) => removeEntry(store, key));
  const entries = put.map((value) => detachEntry({ ...value, version: revision }));
  const replaced = entries.map((entry) => setEntry(store, entry));
  settleVersions(state, store, removed, replaced);
  if (store.entries.size === 0) stores.all.delete(storeId);
  if (state.format >= CHANGE_IDS_SINCE) recordChangeId(state, event);
  addRecentChange(stores, changeIdOf(storeId, changeId, revision), {
    revision,
    storeId,
    put: entries,
    deleted,
  });
}

export function storeRemoved({ stores, eventCount }: ClusterState, event: EventOf<"StoreRemoved">): void {
  const pins = stores.all.get(storeIdOf(event.store))?.pins;
  stores.all.delete(storeIdOf(event.store));
  dropUnpinnedVersions(stores, pins?.keys() ?? []);
  stores.forgotten = eventCount;
}

export function storeAdopted({ stores, eventCount }: ClusterState, event: EventOf<"StoreAdopted">): void {
  const id = storeIdOf({ ...event.store, owner: "" });
  const store = stores.all.get(id);
  stores.all.delete(id);
  if (store !== undefined) stores.all.set(storeIdOf(event.store), { ...store, ...event.store });
  stores.forgotten = eventCount;
}

/** The entries keep their versions, and replace those of the same keys. */
export function moveEntries(
  { stores, eventCount }: ClusterState,
  from: StoreName,
  to: StoreName,
  isMoved: (key: string) => boolean,
): void {
  stores.forgotten = eventCount;
  const source = stores.all.get(storeIdOf(from));
  if (source === undefined) return;
  for (const entry of [...source.entries.values()].filter(({ key }) => isMoved(key))) {
    setEntry(stores.all.get(storeIdOf(to)) ?? newStore(stores, to), entry);
    removeEntry(source, entry.key);
  }
  if (source.entries.size === 0) stores.all.delete(storeIdOf(from));
}

function newStore({ all }: Stores, { owner, name }: StoreName): Store {
  const store: Store = { owner, name, entries: new Map(), characters: 0 };
  const id = storeIdOf(store);
  all.set(id, store);
  // An Immer draft returns a proxy, not the object that was inserted.
  return all.get(id) ?? store;
}

function addRecentChange(stores: Stores, id: string, change: RecentChange): void {
  const { recent } = stores;
  recent.set(id, change);
  stores.recentCharacters += changeSize(change);
  while (recent.size > RECENT_CHANGES_MAX || stores.recentCharacters > RECENT_CHANGES_CHARACTERS_MAX) {
    const oldest = shiftOldest(recent);
    if (oldest === undefined) break;
    stores.recentCharacters -= changeSize(oldest);
    stores.forgotten = Math.max(stores.forgotten, oldest.revision);
  }
}
