// Changes to frameworks' key-value stores. A change is atomic and applies only if its keys have the expected versions.

import { storeLimitMessage } from "../../access/maxima.ts";
import { chargedNamespace } from "../../kernel/declarations/entry.ts";
import { SECRET_VERSIONS_SINCE } from "../../kernel/secret-versions.ts";
import { recordOnWrite } from "../built-in/record.ts";
import { findEarlierAttempt, namespaceOfChange } from "../change-ids/lookup.ts";
import { checkClaims } from "../claims/check.ts";
import type { ChangeStore } from "../commands.ts";
import type { Event, StoreChanged } from "../events.ts";
import { STORE_OWNER_CHARACTERS_MAX, STORE_RESERVE_CHARACTERS_MAX, STORES_MAX } from "../limits.ts";
import type { ClusterState, Framework } from "../model.ts";
import { remainingCharacters } from "../namespaces/store-usage.ts";
import { chargedOwnerOf, isSecretStore } from "../secrets/store.ts";
import { keptVersionOf } from "../secrets/versions.ts";
import {
  charactersOf,
  entrySize,
  findStore,
  type Store,
  type StoreName,
  type Stores,
  type StoreValue,
} from "../stores.ts";
import { accepted, type Decision, rejected } from "./decision.ts";

const CANCELED = { kind: "store-change-canceled" } as const;
const OUTCOME_UNKNOWN = rejected(
  "store-outcome-unknown",
  "The masters cannot tell whether an earlier attempt of this change was applied: read its keys to find out",
);

export function decideChangeStore(state: ClusterState, command: ChangeStore): Decision {
  const earlier = findEarlierAttempt(state, command);
  if (earlier.kind === "applied") return changed([], earlier.revision);
  if (earlier.kind === "canceled") return accepted([], CANCELED);
  if (earlier.kind === "unknown") return OUTCOME_UNKNOWN;
  if (command.attempt !== "cancel") return decideNewChange(state, command);
  const events = recordIdOnly(state, command);
  return events.length === 0 ? OUTCOME_UNKNOWN : accepted(events, CANCELED);
}

/** A change without effect returns the current revision. */
function decideNewChange(state: ClusterState, command: ChangeStore): Decision {
  const { store: name, frameworkId, onBehalfOf } = command;
  const store = findStore(state.stores, name);
  const rejection =
    checkPins(state, command) ??
    checkVersions(store, command) ??
    checkLimits(state, store, command) ??
    checkNamespaces(state, store, command);
  if (rejection !== null) return rejection;
  const refusal = command.forceClaims === true ? null : checkClaims(state, command);
  if (refusal !== null) return { kind: "rejected", rejection: { code: "claim-refused", ...refusal } };
  if (frameworkId !== undefined && !state.frameworks.has(frameworkId))
    return rejected("framework-unknown", "Framework cannot be found");
  const deleted = command.deleted.filter((key) => store?.entries.has(key) === true);
  if (command.put.length + deleted.length === 0) {
    const events = recordIdOnly(state, command);
    return changed(events, state.eventCount + events.length);
  }
  const adoption = adoptionOf(store, command);
  const written =
    store === undefined || adoption.length > 0 ? name : { owner: store.owner, name: store.name };
  const events: readonly Event[] = [
    ...recordOnWrite(state, written),
    ...adoption,
    {
      kind: "StoreChanged",
      store: written,
      put: command.put,
      deleted,
      ...(onBehalfOf === undefined ? {} : { onBehalfOf }),
      ...idFields(command),
      ...(frameworkId === undefined ? {} : { frameworkId }),
    },
  ];
  return changed(events, state.eventCount + events.length);
}

/**
 * Records the id of a retry that changes nothing, because a delayed earlier attempt could still have an
 * effect. A first attempt needs no record.
 */
function recordIdOnly(state: ClusterState, command: ChangeStore): readonly Event[] {
  const fields = idFields(command);
  if (fields.attempt === undefined) return [];
  const { owner, name } = findStore(state.stores, command.store) ?? command.store;
  return [{ kind: "StoreChanged", store: { owner, name }, put: [], deleted: [], ...fields }];
}

function idFields(command: ChangeStore): Pick<StoreChanged, "changeId" | "attempt" | "namespace"> {
  const { changeId, attempt } = command;
  if (changeId === undefined) return {};
  const namespace = namespaceOfChange(command);
  return { changeId, ...(attempt && { attempt }), ...(namespace && { namespace }) };
}

function adoptionOf(store: Store | undefined, { store: name, adopts }: ChangeStore): readonly Event[] {
  const hasOtherOwner = store !== undefined && store.owner !== name.owner;
  return hasOtherOwner && adopts === true ? [{ kind: "StoreAdopted", store: name }] : [];
}

export function decideRemoveStore({ stores }: ClusterState, name: StoreName): Decision {
  const store = findStore(stores, name);
  if (store === undefined) return rejected("store-unknown", `Store ${name.name} not found`);
  return accepted([{ kind: "StoreRemoved", store: { owner: store.owner, name: store.name } }]);
}

/** Removes the stores that are tied to the framework. */
export function storeRemovals({ stores }: ClusterState, { id }: Framework): readonly Event[] {
  const events: Event[] = [];
  for (const { owner, name, frameworkId } of stores.all.values())
    if (frameworkId === id) events.push({ kind: "StoreRemoved", store: { owner, name } });
  return events;
}

function changed(events: readonly Event[], revision: number): Decision {
  return accepted(events, { kind: "store-changed", revision });
}

function checkPins({ format }: ClusterState, { put }: ChangeStore): Decision | null {
  return format < SECRET_VERSIONS_SINCE && put.some(({ declares }) => declares?.secrets !== undefined)
    ? rejected("operation-invalid", "An entry can pin secrets only after `tepui upgrade finalize`")
    : null;
}

function checkVersions(store: Store | undefined, { expect }: ChangeStore): Decision | null {
  const keys: string[] = [];
  for (const [key, version] of expect) {
    if ((store?.entries.get(key)?.version ?? 0) !== version) keys.push(key);
  }
  if (keys.length === 0) return null;
  return {
    kind: "rejected",
    rejection: { code: "store-conflict", message: "The keys do not have the expected versions", keys },
  };
}

function checkLimits(
  { stores }: ClusterState,
  store: Store | undefined,
  command: ChangeStore,
): Decision | null {
  const { put, deleted } = command;
  let growth = 0;
  for (const value of put) growth += growthOf(stores, store, value);
  if (put.length === 0 || growth <= 0) return null;
  for (const key of deleted) growth -= currentSize(store, key);
  if (store === undefined && stores.all.size >= STORES_MAX && !isSecretStore(command.store))
    return rejected(
      "store-full",
      `The limit of ${STORES_MAX} stores is reached (STORES_MAX): remove unused stores`,
    );
  const { owner } = store ?? command.store;
  const total = charactersOf(stores, owner) + growth;
  const limit =
    STORE_OWNER_CHARACTERS_MAX + (command.usesReserve === true ? STORE_RESERVE_CHARACTERS_MAX : 0);
  if (growth <= 0 || total <= limit) return null;
  const reserve = command.usesReserve === true ? " and STORE_RESERVE_CHARACTERS_MAX" : "";
  return rejected(
    "store-full",
    `The stores of ${owner === "" ? "anonymous clients" : owner} would hold ${total} characters, ` +
      `but the limit is ${limit} (STORE_OWNER_CHARACTERS_MAX${reserve})`,
  );
}

/** A writer that uses the reserve refuses new work itself. */
function checkNamespaces(
  state: ClusterState,
  store: Store | undefined,
  command: ChangeStore,
): Decision | null {
  if (command.usesReserve === true || state.namespaces.size === 0) return null;
  const remaining = remainingCharacters(state, chargedOwnerOf(state, store ?? command.store));
  for (const value of command.put) {
    const namespace = chargedNamespace(value.declares);
    const grows = growthOf(state.stores, store, value) > 0;
    if (namespace !== undefined && grows && remaining(namespace) <= 0)
      return rejected("store-full", storeLimitMessage(namespace));
  }
  return null;
}

/** A pinned value of a secret stays, so its replacement frees nothing. */
function growthOf(stores: Stores, store: Store | undefined, value: StoreValue): number {
  const before = store?.entries.get(value.key);
  if (store === undefined || before === undefined) return entrySize(value);
  const kept = isSecretStore(store) ? keptVersionOf(stores, before) : undefined;
  return entrySize(value) - entrySize(before) + (kept === undefined ? 0 : entrySize(kept));
}

function currentSize(store: Store | undefined, key: string): number {
  const entry = store?.entries.get(key);
  return entry === undefined ? 0 : entrySize(entry);
}
