// The kernel's store of secrets. It belongs to no principal, so it outlives the services' store and a change of their
// principal. It also holds the secrets outside namespaces, so that creating or deleting a namespace moves none.

import { SECRET_KEY_PREFIX, SERVICES_FRAMEWORK } from "../../kernel/built-in/frameworks.ts";
import type { Remain } from "../../kernel/declarations/remains.ts";
import { SECRET_VERSION_KEY_PREFIX } from "../../kernel/secret-versions.ts";
import { builtInPrincipalOf } from "../built-in/principal.ts";
import type { ClusterState } from "../model.ts";
import { findStore, type StoreName } from "../stores.ts";

/** No request can name this store, because the name of any other has no slash. */
export const SECRET_STORE: StoreName = { owner: "(cluster)", name: "secrets/" };

export function isSecretStore({ name }: StoreName): boolean {
  return name === SECRET_STORE.name;
}

/** A ciphertext is bound to its store's name and its key. Those of secrets keep what they were first encrypted for. */
export function encryptionNameOf(store: StoreName): string {
  return isSecretStore(store) ? SERVICES_FRAMEWORK : store.name;
}

export function secretsOfNamespace({ stores }: ClusterState, namespace: string): readonly Remain[] {
  return [...(findStore(stores, SECRET_STORE)?.entries.keys() ?? [])]
    .filter(isSecretKey)
    .map((key) => key.slice(SECRET_KEY_PREFIX.length).replace(/^\/+/, ""))
    .filter((name) => name.startsWith(`${namespace}/`))
    .map((name) => ({ kind: "secrets", name }));
}

export function isSecretKey(key: string): boolean {
  return key.startsWith(SECRET_KEY_PREFIX);
}

/** The key of a secret, or of one of its replaced values. */
export function isSecretOrVersionKey(key: string): boolean {
  return isSecretKey(key) || key.startsWith(SECRET_VERSION_KEY_PREFIX);
}

/** The owner in whose stores an entry counts toward its namespace's limit. Secrets share the limit of the definitions. */
export function chargedOwnerOf(state: ClusterState, store: StoreName): string {
  return isSecretStore(store) ? (builtInPrincipalOf(state) ?? store.owner) : store.owner;
}
