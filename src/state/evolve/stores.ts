// Applies key-value store events. Watchers catch up from the list of recent changes. Removing or transferring a store
// invalidates all earlier changes, so that watchers reload.
import type { EventOf } from "../events.ts";
import { STORE_CHANGES_KEPT_CHARACTERS_MAX, STORE_CHANGES_KEPT_MAX } from "../limits.ts";
import type { ClusterState } from "../model.ts";
import {
  changeIdOf,
  charactersOf,
  charactersOfChange,
  ownEntry,
  type RecentChange,
  type Store,
  type StoredEntry,
  type StoreName,
  type Stores,
  storeIdOf,
} from "../stores.ts";

export function storeChanged(state: ClusterState, event: EventOf<"StoreChanged">): void {
  const { put, deleted, changeId, frameworkId } = event;
  const { stores, eventCount: revision } = state;
  const storeId = storeIdOf(event.store);
  const store = stores.all.get(storeId) ?? newStore(stores, event.store);
  if (frameworkId !== undefined) store.frameworkId = frameworkId;
  for (const key of deleted) remove(store, key);
  const entries = put.map((value) => ownEntry({ ...value, version: revision }));
  for (const entry of entries) set(store, entry);
  if (store.entries.size === 0) stores.all.delete(storeId);
  remember(stores, changeIdOf(storeId, changeId, revision), { revision, storeId, put: entries, deleted });
}

export function storeRemoved({ stores, eventCount }: ClusterState, event: EventOf<"StoreRemoved">): void {
  stores.all.delete(storeIdOf(event.store));
  stores.forgotten = eventCount;
}

export function storeAdopted({ stores, eventCount }: ClusterState, event: EventOf<"StoreAdopted">): void {
  const id = storeIdOf({ ...event.store, owner: "" });
  const store = stores.all.get(id);
  stores.all.delete(id);
  if (store !== undefined) stores.all.set(storeIdOf(event.store), { ...store, ...event.store });
  stores.forgotten = eventCount;
}

function newStore({ all }: Stores, { owner, name }: StoreName): Store {
  const store: Store = { owner, name, entries: new Map(), characters: 0 };
  const id = storeIdOf(store);
  all.set(id, store);
  // An Immer draft returns a proxy, not the object that was inserted.
  return all.get(id) ?? store;
}

function set(store: Store, entry: StoredEntry): void {
  const before = store.entries.get(entry.key);
  store.characters += charactersOf(entry) - (before === undefined ? 0 : charactersOf(before));
  store.entries.set(entry.key, entry);
}

function remove(store: Store, key: string): void {
  const entry = store.entries.get(key);
  if (entry === undefined) return;
  store.characters -= charactersOf(entry);
  store.entries.delete(key);
}

function remember(stores: Stores, id: string, change: RecentChange): void {
  const { recent } = stores;
  recent.set(id, change);
  stores.recentCharacters += charactersOfChange(change);
  for (const [oldestId, oldest] of recent) {
    const isWithinBounds =
      recent.size <= STORE_CHANGES_KEPT_MAX && stores.recentCharacters <= STORE_CHANGES_KEPT_CHARACTERS_MAX;
    if (isWithinBounds) break;
    stores.recentCharacters -= charactersOfChange(oldest);
    recent.delete(oldestId);
    stores.forgotten = Math.max(stores.forgotten, oldest.revision);
  }
}
