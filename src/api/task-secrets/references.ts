// Resolves a secret reference to a store entry. A framework can reach only the stores of its own principal.
import type { SecretReference } from "../../contract/types.ts";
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
  { stores }: ClusterState,
): SecretLocation {
  const [storeName = "", ...rest] = formatReference(reference).replace(/^\//, "").split("/");
  const store = findStore(stores, { owner: principal ?? "", name: storeName });
  return { storeName, key: rest.join("/"), store };
}

export function formatReference({ name, key }: SecretReference): string {
  return key === undefined || key === "" ? name : `${name}/${key}`;
}
