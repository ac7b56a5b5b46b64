// Resolves a secret reference to a store entry. A framework can reach only the stores of its own principal, and the cluster's
// secrets.

import {
  NAMESPACE_SECRET_PREFIX,
  namespaceNameOf,
  PINNED_SECRET_PREFIX,
} from "../../contract/auth/namespaces.ts";
import type { SecretReference } from "../../contract/types.ts";
import { SECRET_KEY_PREFIX, SERVICES_FRAMEWORK } from "../../kernel/built-in/frameworks.ts";
import { parsePin, pinOfKey, type SecretPin, versionKeyOf } from "../../kernel/secret-versions.ts";
import { routeStore } from "../../migrations/state/secrets.ts";
import { builtInPrincipalOf } from "../../state/built-in/principal.ts";
import type { ClusterState, FrameworkSpec } from "../../state/model.ts";
import { SECRET_STORE } from "../../state/secrets/store.ts";
import { findStore, type StoredEntry, type StoreName } from "../../state/stores.ts";

export interface SecretLocation {
  /** The name for which the entry was encrypted. */
  readonly storeName: string;
  readonly entry: StoredEntry | undefined;
  /** The principal that manages the entry. Undefined if there is no such store. */
  readonly owner: string | undefined;
  /** For one of the cluster's secrets, its name in `tepui secret`. */
  readonly secretName?: string;
}

/** `{name: STORE, key: KEY}`, or `{name: "STORE/KEY"}` for frameworks such as Spark that set only a name. */
export function locateSecret(
  reference: SecretReference,
  { principal }: FrameworkSpec,
  state: ClusterState,
): SecretLocation {
  const [storeName = "", ...rest] = formatReference(reference).replace(/^\//, "").split("/");
  if (storeName === "") return { storeName, entry: undefined, owner: undefined };
  const own = locate(state, { owner: principal ?? "", name: storeName }, rest.join("/"));
  const name = namespaceSecretOf(reference);
  const builtIn = builtInPrincipalOf(state);
  if (name === undefined || builtIn === undefined) return own;
  // Outside namespaces, earlier releases took `secret:NAME` for the name of a store.
  if (own.owner !== undefined && !state.namespaces.has(namespaceNameOf(name))) return own;
  const pin = pinOf(reference);
  const key = pin === undefined ? SECRET_KEY_PREFIX + name : versionKeyOf(pin);
  return locate(state, { owner: builtIn, name: SERVICES_FRAMEWORK }, key);
}

function locate(state: ClusterState, name: StoreName, key: string): SecretLocation {
  const holder = routeStore(state, name, [key]);
  const store = findStore(state.stores, holder);
  const entry = store?.entries.get(key);
  if (holder !== SECRET_STORE) return { storeName: name.name, entry, owner: store?.owner };
  // Only a replaced value has a key of its own. A pin to the current value, or to a destroyed one, gets the current value.
  const secretName = pinOfKey(key)?.name ?? key.slice(SECRET_KEY_PREFIX.length);
  // `tepui store put` may have written the name with a leading slash.
  const current =
    store?.entries.get(SECRET_KEY_PREFIX + secretName) ??
    store?.entries.get(`${SECRET_KEY_PREFIX}/${secretName}`);
  return {
    storeName: name.name,
    entry: entry ?? current,
    owner: builtInPrincipalOf(state),
    secretName,
  };
}

/** Returns `shop/token` for the references `secret:shop/token` and `secret-version:shop/token@12`. */
export function namespaceSecretOf(reference: SecretReference): string | undefined {
  const name = formatReference(reference);
  return name.startsWith(NAMESPACE_SECRET_PREFIX)
    ? name.slice(NAMESPACE_SECRET_PREFIX.length).replace(/^\/+/, "")
    : pinOf(reference)?.name;
}

function pinOf(reference: SecretReference): SecretPin | undefined {
  const name = formatReference(reference);
  return name.startsWith(PINNED_SECRET_PREFIX)
    ? parsePin(name.slice(PINNED_SECRET_PREFIX.length))
    : undefined;
}

export function formatReference({ name, key }: SecretReference): string {
  return key === undefined || key === "" ? name : `${name}/${key}`;
}
