// Serializes frameworks' key-value stores as snapshot units and restores them.
import { changeIdReaders } from "../change-ids/units.ts";
import {
  changeSize,
  countEntry,
  detachEntry,
  entrySize,
  type RecentChange,
  type Store,
  type StoredEntry,
  type Stores,
  storeIdOf,
} from "../stores.ts";
import type { BeforeImages } from "./before-images.ts";
import { entriesOf, valuesOf } from "./copy.ts";
import { type Draft, requireParent, type UnitReader } from "./draft.ts";
import { TAGS, type Unit, unit } from "./unit.ts";

type Head = Pick<Store, "owner" | "name" | "frameworkId">;

/** @param forgotten the value of `stores.forgotten` when the walk started */
export function* storeUnits(forgotten: number, stores: Stores, images: BeforeImages): Generator<Unit, void> {
  if (forgotten > 0) yield unit(TAGS.storesForgotten, forgotten);
  for (const store of images.list(stores.all, valuesOf)) {
    const {
      entries,
      characters: _counted,
      charged: _charged,
      claims: _claims,
      pins: _pins,
      ...head
    } = images.object(store);
    yield unit(TAGS.store, head);
    for (const entry of images.list(entries, valuesOf)) {
      yield unit(TAGS.storeEntry, entry, entry.value.length);
    }
  }
  for (const [id, change] of images.list(stores.recent, entriesOf)) {
    const { put, ...head } = change;
    yield unit(TAGS.storeChange, [id, head], changeSize({ ...change, put: [] }));
    for (const entry of put) yield unit(TAGS.changedEntry, entry, entry.value.length);
  }
}

export const storeReaders: readonly (readonly [number, UnitReader])[] = [
  [TAGS.storesForgotten, ({ state }, forgotten: number) => void Object.assign(state.stores, { forgotten })],
  [TAGS.store, addStore],
  [TAGS.storeEntry, addEntry],
  [TAGS.storeChange, addChange],
  [TAGS.changedEntry, addChangedEntry],
  ...changeIdReaders,
];

function addStore(draft: Draft, head: Head): void {
  const store: Store = { ...head, entries: new Map(), characters: 0 };
  draft.state.stores.all.set(storeIdOf(store), store);
  draft.store = store;
}

function addEntry(draft: Draft, value: StoredEntry): void {
  const store = requireParent(draft.store);
  const entry = detachEntry(value);
  store.entries.set(entry.key, entry);
  countEntry(store, entry);
}

function addChange(draft: Draft, [id, head]: readonly [string, Omit<RecentChange, "put">]): void {
  const { stores } = draft.state;
  const change = { ...head, put: [] };
  stores.recent.set(id, change);
  stores.recentCharacters += changeSize(change);
  draft.change = change;
}

/** Shares the store's entry object if the key has not changed since. Re-encryption changes only the value. */
function addChangedEntry(draft: Draft, entry: StoredEntry): void {
  const { stores } = draft.state;
  const { storeId, put } = requireParent(draft.change);
  const current = stores.all.get(storeId)?.entries.get(entry.key);
  const isCurrent = current?.version === entry.version && current.value === entry.value;
  put.push(isCurrent ? current : detachEntry(entry));
  stores.recentCharacters += entrySize(entry);
}
