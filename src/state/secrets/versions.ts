// The replaced values of the cluster's secrets. Each stays in the store of secrets, under the key of its version, exactly while
// an entry of any store declares it. So it is encrypted, rotated, backed up and charged like the current value.

import { SECRET_KEY_PREFIX } from "../../kernel/built-in/frameworks.ts";
import {
  formatPin,
  pinOfKey,
  SECRET_VERSION_KEY_PREFIX,
  SECRET_VERSIONS_SINCE,
  secretVersionOf,
  versionKeyOf,
} from "../../kernel/secret-versions.ts";
import type { ClusterState } from "../model.ts";
import {
  changeSize,
  removeEntry,
  type Store,
  type StoredEntry,
  type Stores,
  setEntry,
  storeIdOf,
} from "../stores.ts";
import { isSecretStore, SECRET_STORE } from "./store.ts";

type Entries = readonly (StoredEntry | undefined)[];

/** What the store of secrets keeps if the entry is replaced. */
export function keptVersionOf(stores: Stores, entry: StoredEntry): StoredEntry | undefined {
  const pin = { name: entry.key.slice(SECRET_KEY_PREFIX.length), version: secretVersionOf(entry) };
  return isPinned(stores, formatPin(pin)) ? { ...entry, key: versionKeyOf(pin) } : undefined;
}

/** Call after each change of any store, with the entries that it has removed and replaced. */
export function settleVersions(
  { format, stores }: ClusterState,
  store: Store,
  removed: Entries,
  replaced: Entries,
): void {
  if (format < SECRET_VERSIONS_SINCE) return;
  for (const entries of [removed, replaced])
    for (const entry of entries)
      if (entry?.declares?.secrets) dropUnpinnedVersions(stores, entry.declares.secrets);
  if (!isSecretStore(store)) return;
  for (const entry of removed) if (entry !== undefined) destroy(stores, store, entry.key);
  for (const entry of replaced) {
    const kept = entry && keptVersionOf(stores, entry);
    if (kept !== undefined) setEntry(store, kept);
  }
}

/** @param pins those that an entry no longer declares */
export function dropUnpinnedVersions(stores: Stores, pins: Iterable<string>): void {
  const secrets = stores.all.get(storeIdOf(SECRET_STORE));
  for (const pin of pins) {
    const key = SECRET_VERSION_KEY_PREFIX + pin;
    if (secrets?.entries.has(key) && !isPinned(stores, pin)) removeEntry(secrets, key);
  }
}

function isPinned({ all }: Stores, pin: string): boolean {
  return all.values().some(({ pins }) => pins?.has(pin));
}

/** The removal of a secret destroys all its values, and that of a version its own. */
function destroy(stores: Stores, secrets: Store, key: string): void {
  const pin = pinOfKey(key);
  if (pin !== undefined) {
    forgetWrites(
      stores,
      (entry) => entry.key === SECRET_KEY_PREFIX + pin.name && entry.version === pin.version,
    );
    return;
  }
  const name = key.slice(SECRET_KEY_PREFIX.length);
  for (const each of [...secrets.entries.keys()])
    if (pinOfKey(each)?.name === name) removeEntry(secrets, each);
  forgetWrites(stores, (entry) => entry.key === key);
}

/** The recent changes would keep a destroyed value in the snapshots. A watcher that has not seen its write lists again. */
function forgetWrites(stores: Stores, isDestroyed: (entry: StoredEntry) => boolean): void {
  const storeId = storeIdOf(SECRET_STORE);
  for (const [id, change] of stores.recent) {
    if (change.storeId !== storeId || !change.put.some(isDestroyed)) continue;
    const after = { ...change, put: change.put.filter((entry) => !isDestroyed(entry)) };
    stores.recent.set(id, after);
    stores.recentCharacters += changeSize(after) - changeSize(change);
    stores.forgotten = Math.max(stores.forgotten, change.revision);
  }
}
