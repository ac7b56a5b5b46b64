// Resolves a secret reference to a store entry. A framework can reach only the stores of its own principal,
// and the secrets of a namespace, which are in the services' store.

import { NAMESPACE_SECRET_PREFIX, namespaceNameOf } from "../../contract/auth/namespaces.ts";
import type { SecretReference } from "../../contract/types.ts";
import { SERVICES_FRAMEWORK, SETUP_PRINCIPAL } from "../../kernel/built-in/frameworks.ts";
import { SECRET_KEY_PREFIX } from "../../kernel/legacy/entries.ts";
import type { ClusterState, FrameworkSpec } from "../../state/model.ts";
import { findStore, type Store } from "../../state/stores.ts";

export interface SecretLocation {
  readonly storeName: string;
  readonly key: string;
  readonly store: Store | undefined;
}

/** `{name: STORE, key: KEY}`, or `{name: "STORE/KEY"}` for frameworks such as Spark that set only a name. */
export function locateSecret(
  reference: SecretReference,
  { principal }: FrameworkSpec,
  state: ClusterState,
): SecretLocation {
  const { stores, namespaces } = state;
  const name = namespaceSecretOf(reference);
  if (name !== undefined && namespaces.has(namespaceNameOf(name))) {
    const store = findStore(stores, { owner: servicesPrincipalOf(state), name: SERVICES_FRAMEWORK });
    return { storeName: SERVICES_FRAMEWORK, key: SECRET_KEY_PREFIX + name, store };
  }
  const [storeName = "", ...rest] = formatReference(reference).replace(/^\//, "").split("/");
  const store = findStore(stores, { owner: principal ?? "", name: storeName });
  return { storeName, key: rest.join("/"), store };
}

/** Returns `shop/token` for the reference `secret:shop/token`. */
export function namespaceSecretOf(reference: SecretReference): string | undefined {
  const name = formatReference(reference);
  return name.startsWith(NAMESPACE_SECRET_PREFIX)
    ? name.slice(NAMESPACE_SECRET_PREFIX.length).replace(/^\/+/, "")
    : undefined;
}

/** Anyone can name a store like that of the services, but no member can register a framework of that name. */
function servicesPrincipalOf({ frameworks }: ClusterState): string {
  const principals = [...frameworks.values()].flatMap(({ spec }) =>
    spec.name === SERVICES_FRAMEWORK ? (spec.principal ?? "") : [],
  );
  return principals.includes(SETUP_PRINCIPAL) ? SETUP_PRINCIPAL : (principals[0] ?? SETUP_PRINCIPAL);
}

export function formatReference({ name, key }: SecretReference): string {
  return key === undefined || key === "" ? name : `${name}/${key}`;
}
