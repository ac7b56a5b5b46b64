// Key-value store events.
import { userRequestText } from "../../kernel/user-request.ts";
import type { Keeper } from "../checkpoint/keeper.ts";
import type { Effect } from "../effects.ts";
import type { StoreChanged } from "../events.ts";
import { storeAdopted, storeChanged, storeRemoved } from "../evolve/stores.ts";
import type { ClusterState } from "../model.ts";
import { changeIdOf, type StoreName, type StoreValue, storeIdOf } from "../stores.ts";
import type { EventKinds } from "./event-kind.ts";

/** The maximum number of keys listed in a description; the rest are counted. */
const KEYS_SHOWN_MAX = 8;
const VALUE_CHARACTERS_SHOWN_MAX = 80;

export const STORE_EVENTS = {
  StoreChanged: {
    since: 5,
    evolve: storeChanged,
    keep: keepStore,
    effects: changedEffects,
    text: ({ store, put, deleted, onBehalfOf }) =>
      [
        `${shownName(store)}:`,
        ...(onBehalfOf === undefined ? [] : [`[${onBehalfOf.map(userRequestText).join("; ")}]`]),
        ...(put.length === 0 ? [] : [`put ${shownList(put.map(valueText))}`]),
        ...(deleted.length === 0 ? [] : [`delete ${shownList(deleted)}`]),
      ].join(" "),
  },
  StoreRemoved: {
    since: 5,
    evolve: storeRemoved,
    keep: keepStore,
    effects: (event) => [{ to: "watchers", storeId: storeIdOf(event.store), change: null }],
    text: ({ store }) => shownName(store),
  },
  StoreAdopted: {
    since: 5,
    evolve: storeAdopted,
    keep: keepStore,
    effects: ({ store }) =>
      [store, { ...store, owner: "" }].map((each) => ({
        to: "watchers",
        storeId: storeIdOf(each),
        change: null,
      })),
    text: ({ store }) => shownName(store),
  },
} satisfies Partial<EventKinds>;

function keepStore(keep: Keeper, event: { readonly store: StoreName }): void {
  keep.store(storeIdOf(event.store));
}

function changedEffects({ store, changeId }: StoreChanged, state: ClusterState): readonly Effect[] {
  const storeId = storeIdOf(store);
  const change = state.stores.recent.get(changeIdOf(storeId, changeId, state.eventCount)) ?? null;
  return [{ to: "watchers", storeId, change }];
}

function shownName({ owner, name }: StoreName): string {
  return owner === "" ? name : `${name} of ${owner}`;
}

function valueText({ key, value, secret }: StoreValue): string {
  if (secret === true) return `${key} (secret)`;
  const isCut = value.length > VALUE_CHARACTERS_SHOWN_MAX;
  return `${key} = ${JSON.stringify(isCut ? `${value.slice(0, VALUE_CHARACTERS_SHOWN_MAX)}…` : value)}`;
}

function shownList(texts: readonly string[]): string {
  const more = texts.length - KEYS_SHOWN_MAX;
  return `${texts.slice(0, KEYS_SHOWN_MAX).join(", ")}${more > 0 ? ` and ${more} more` : ""}`;
}
