// Key-value store events.

import { holdsKubernetesObjects } from "../../kernel/built-in/frameworks.ts";
import { listSome } from "../../kernel/text/list-names.ts";
import { formatUserRequest } from "../../kernel/user-request.ts";
import type { CopyOnWrite } from "../checkpoint/copy-on-write.ts";
import type { Effect } from "../effects.ts";
import type { StoreChanged } from "../events.ts";
import { moveEntries, storeAdopted, storeChanged, storeRemoved } from "../evolve/stores.ts";
import type { ClusterState } from "../model.ts";
import { isSecretKey, SECRET_STORE } from "../secrets/store.ts";
import { changeIdOf, type StoreName, type StoreValue, storeIdOf } from "../stores.ts";
import type { EventKinds } from "./event-kind.ts";

/** The maximum number of keys listed in a description; the rest are counted. */
const KEYS_LISTED_MAX = 8;
const VALUE_PREVIEW_CHARACTERS_MAX = 80;

export const STORE_EVENTS = {
  StoreChanged: {
    since: 5,
    evolve: storeChanged,
    preserve: preserveStore,
    effects: changedEffects,
    text: ({ store, put, deleted, onBehalfOf, attempt }) =>
      [
        `${formatStoreName(store)}:`,
        ...(onBehalfOf === undefined ? [] : [`[${onBehalfOf.map(formatUserRequest).join("; ")}]`]),
        ...(put.length === 0
          ? []
          : [`put ${formatList(put.map(holdsKubernetesObjects(store) ? ({ key }) => key : valueText))}`]),
        ...(deleted.length === 0 ? [] : [`delete ${formatList(deleted)}`]),
        ...(attempt === undefined
          ? []
          : [attempt === "retry" ? "(retry)" : "(a retried change is canceled)"]),
      ].join(" "),
  },
  StoreRemoved: {
    since: 5,
    evolve: storeRemoved,
    preserve: preserveStore,
    effects: (event) => [{ to: "watchers", storeId: storeIdOf(event.store), change: null }],
    text: ({ store }) => formatStoreName(store),
  },
  StoreAdopted: {
    since: 5,
    evolve: storeAdopted,
    preserve: preserveStore,
    effects: ({ store }) =>
      [store, { ...store, owner: "" }].map((each) => ({
        to: "watchers",
        storeId: storeIdOf(each),
        change: null,
      })),
    text: ({ store }) => formatStoreName(store),
  },
  SecretsMoved: {
    since: 12,
    evolve: (state, { store }) => moveEntries(state, store, SECRET_STORE, isSecretKey),
    preserve(cow, { store }) {
      for (const each of [store, SECRET_STORE]) cow.store(storeIdOf(each));
    },
    // A watch is routed when it starts.
    effects: ({ store }) =>
      [store, SECRET_STORE].map((each) => ({ to: "watchers", storeId: storeIdOf(each), change: null })),
    text: ({ store }) => `from ${formatStoreName(store)}`,
  },
} satisfies Partial<EventKinds>;

function preserveStore(cow: CopyOnWrite, event: { readonly store: StoreName }): void {
  cow.store(storeIdOf(event.store));
  // An entry may be the last one that pins a version of a secret.
  if (cow.state.stores.all.get(storeIdOf(event.store))?.pins) cow.store(storeIdOf(SECRET_STORE));
}

function changedEffects({ store, changeId }: StoreChanged, state: ClusterState): readonly Effect[] {
  const storeId = storeIdOf(store);
  const change = state.stores.recent.get(changeIdOf(storeId, changeId, state.eventCount)) ?? null;
  return [{ to: "watchers", storeId, change }];
}

function formatStoreName({ owner, name }: StoreName): string {
  return owner === "" ? name : `${name} of ${owner}`;
}

function valueText({ key, value, secret, redacted }: StoreValue): string {
  if (secret === true || redacted !== undefined) return `${key} (secret)`;
  const isTruncated = value.length > VALUE_PREVIEW_CHARACTERS_MAX;
  return `${key} = ${JSON.stringify(isTruncated ? `${value.slice(0, VALUE_PREVIEW_CHARACTERS_MAX)}…` : value)}`;
}

function formatList(texts: readonly string[]): string {
  return listSome(texts.slice(0, KEYS_LISTED_MAX), texts.length);
}
