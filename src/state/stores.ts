// Frameworks' key-value stores. A store has an owner, a name and versioned keys. A revision is the cluster's event
// count at the time of a change, so revisions are unique and increase across all stores.

import {
  chargedNamespace,
  DECLARATION_FIELDS,
  type Declaration,
  declarationSize,
} from "../kernel/declarations/entry.ts";
import { detachString } from "../kernel/detach-string.ts";
import type { FrameworkId } from "../kernel/ids.ts";
import type { ChangeIds } from "./change-ids/model.ts";
import { type ClaimIndex, claimsIn, indexClaim } from "./claims/index-claims.ts";
import { STORE_CHANGE_CHARACTERS_MAX, STORE_ENTRY_CHARACTERS, STORE_OWNER_CHARACTERS_MAX } from "./limits.ts";

/** msgpackr decodes longer strings into their own memory, so they need no copy. */
const SLICED_STRING_CHARACTERS_MAX = 128;

export interface Stores {
  /** By `storeIdOf`; at most STORES_MAX. */
  all: Map<string, Store>;
  /** Recent changes for watchers, oldest first, keyed by `changeIdOf`. */
  recent: Map<string, RecentChange>;
  /** The total size of `recent`, as counted by `changeSize`. */
  recentCharacters: number;
  /** The compacted revision: changes up to it may have been evicted. The name is part of the snapshot format. */
  forgotten: number;
  /** Absent until the first change in format 15. */
  changeIds?: ChangeIds;
}

/** A store exists only while it has keys. */
export interface Store extends StoreName {
  /** The store is removed with this framework, if set. */
  frameworkId?: FrameworkId;
  entries: Map<string, StoredEntry>;
  /** The total size of `entries`, as counted by `entrySize`. */
  characters: number;
  /** The part of `characters` that each namespace is charged. Absent while it would be empty. */
  charged?: Map<string, number>;
  /** Absent while it would be empty. */
  claims?: ClaimIndex;
  /** By `NAME@VERSION` of a secret, the number of entries that declare it. Absent while it would be empty. */
  pins?: Map<string, number>;
}

export interface StoreName {
  /** A principal, or "" for anonymous clients. */
  readonly owner: string;
  readonly name: string;
}

export interface StoreValue {
  readonly key: string;
  /** Ciphertext if the value is a secret. */
  readonly value: string;
  readonly secret?: true;
  /** What views show in place of a value that contains a password. Since format 12. */
  readonly redacted?: string;
  /** Since format 11. */
  readonly declares?: Declaration;
}

/** Immutable. */
export interface StoredEntry extends StoreValue {
  /** The revision of the last change. */
  readonly version: number;
  /** On one of the cluster's secrets, after a restore: the revision at which it was set. Since format 17. */
  readonly secretVersion?: number;
}

export interface RecentChange {
  readonly revision: number;
  readonly storeId: string;
  readonly put: readonly StoredEntry[];
  readonly deleted: readonly string[];
}

export function createStores(): Stores {
  return { all: new Map(), recent: new Map(), recentCharacters: 0, forgotten: 0 };
}

/** Unambiguous, because store names contain no slash. */
export function storeIdOf({ owner, name }: StoreName): string {
  return `${owner}/${name}`;
}

/** @param id the client's idempotency key, if any; contains no slash */
export function changeIdOf(storeId: string, id: string | undefined, revision: number): string {
  return id === undefined ? `${revision}` : `${storeId}/${id}`;
}

/** Finds the owner's store. Falls back to an unowned store of that name, created before authentication was enabled. */
export function findStore({ all }: Stores, { owner, name }: StoreName): Store | undefined {
  return all.get(storeIdOf({ owner, name })) ?? all.get(storeIdOf({ owner: "", name }));
}

/** Returns the entry's size in characters, including a fixed overhead. */
export function entrySize({ key, value, redacted = "", declares }: StoreValue): number {
  return STORE_ENTRY_CHARACTERS + key.length + value.length + redacted.length + declarationSize(declares);
}

export function shownValue({ value, redacted }: StoreValue): string {
  return redacted ?? value;
}

/** Call for each entry that is added to the store, and with -1 for each that is removed. */
export function countEntry(store: Store, entry: StoreValue, sign: 1 | -1 = 1): void {
  const size = sign * entrySize(entry);
  store.characters += size;
  for (const claim of claimsIn(entry.declares)) {
    store.claims ??= new Map();
    indexClaim(store.claims, claim, sign);
    if (store.claims.size === 0) delete store.claims;
  }
  for (const pin of entry.declares?.secrets ?? []) addCount(store, "pins", pin, sign);
  const namespace = chargedNamespace(entry.declares);
  if (namespace !== undefined) addCount(store, "charged", namespace, size);
}

function addCount(store: Store, field: "charged" | "pins", key: string, amount: number): void {
  store[field] ??= new Map();
  const counts = store[field];
  const total = (counts.get(key) ?? 0) + amount;
  if (total > 0) counts.set(key, total);
  else counts.delete(key);
  if (counts.size === 0) delete store[field];
}

/** @returns the entry that it replaces */
export function setEntry(store: Store, entry: StoredEntry): StoredEntry | undefined {
  const before = store.entries.get(entry.key);
  countEntry(store, entry);
  if (before !== undefined) countEntry(store, before, -1);
  store.entries.set(entry.key, entry);
  return before;
}

export function removeEntry(store: Store, key: string): StoredEntry | undefined {
  const entry = store.entries.get(key);
  if (entry !== undefined) countEntry(store, entry, -1);
  store.entries.delete(key);
  return entry;
}

export function withoutDeclaration({ declares: _declares, ...entry }: StoreValue): StoreValue {
  return entry;
}

/** The size of all stores of the owner. */
export function charactersOf({ all }: Stores, owner: string): number {
  let total = 0;
  for (const store of all.values()) if (store.owner === owner) total += store.characters;
  return total;
}

/** Whether a change of the maximum size may be rejected, unless it uses the reserve. */
export function isFull(stores: Stores, owner: string): boolean {
  return charactersOf(stores, owner) > STORE_OWNER_CHARACTERS_MAX - STORE_CHANGE_CHARACTERS_MAX;
}

/** Copies the entry's strings, so that a long-lived entry does not retain the buffer it was decoded from. */
export function detachEntry(entry: StoredEntry): StoredEntry {
  const { key, value, redacted, declares } = entry;
  const detached = {
    ...entry,
    key: detachString(key),
    value: detachValue(value),
    ...(redacted !== undefined && { redacted: detachValue(redacted) }),
  };
  return declares === undefined ? detached : { ...detached, declares: detachDeclaration(declares) };
}

function detachValue(value: string): string {
  return value.length > SLICED_STRING_CHARACTERS_MAX ? value : detachString(value);
}

function detachDeclaration(declaration: Declaration): Declaration {
  const copy: Partial<Record<keyof Declaration, readonly string[]>> = {};
  for (const field of DECLARATION_FIELDS) {
    const items = declaration[field];
    if (items !== undefined) copy[field] = items.map(detachString);
  }
  return copy;
}

export function changeSize({ put, deleted }: Pick<RecentChange, "put" | "deleted">): number {
  let characters = STORE_ENTRY_CHARACTERS;
  for (const entry of put) characters += entrySize(entry);
  for (const key of deleted) characters += STORE_ENTRY_CHARACTERS + key.length;
  return characters;
}
