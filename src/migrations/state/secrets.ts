// Moves the secrets from the services' store into the kernel's. Their former address stays valid, because the services
// processes use it, and so do the references in running tasks.

import { SERVICES_FRAMEWORK } from "../../kernel/built-in/frameworks.ts";
import { SECRET_VERSION_KEY_PREFIX } from "../../kernel/secret-versions.ts";
import { isBuiltInPrincipal } from "../../state/built-in/principal.ts";
import type { ChangeStore } from "../../state/commands.ts";
import { type Decision, rejected } from "../../state/decide/decision.ts";
import { decideChangeStore } from "../../state/decide/stores.ts";
import type { Event } from "../../state/events.ts";
import type { ClusterState } from "../../state/model.ts";
import { isSecretKey, isSecretOrVersionKey, SECRET_STORE } from "../../state/secrets/store.ts";
import { findStore, type StoreName } from "../../state/stores.ts";

/**
 * The store that serves a request.
 * @param keys those that the request names, or its prefix
 */
export function routeStore(state: ClusterState, name: StoreName, keys: readonly string[]): StoreName {
  return keys.length > 0 && keys.every(isSecretOrVersionKey) && standsForSecrets(state, name)
    ? SECRET_STORE
    : name;
}

/** Routes a change here and not in the API, because the format may rise in between. */
export function decideRoutedChange(state: ClusterState, command: ChangeStore): Decision {
  if (command.store.name !== SERVICES_FRAMEWORK) return decideChangeStore(state, command);
  const written = command.put.map(({ key }) => key);
  const others = [...command.deleted, ...command.expect.map(([key]) => key)];
  if (
    written.some((key) => key.startsWith(SECRET_VERSION_KEY_PREFIX)) &&
    standsForSecrets(state, command.store)
  )
    return rejected("operation-invalid", "The replaced value of a secret cannot be written");
  if (routeStore(state, command.store, [...written, ...others]) === SECRET_STORE) {
    // It would tie all secrets to a framework.
    const { frameworkId: _, ...change } = command;
    return decideChangeStore(state, { ...change, store: SECRET_STORE });
  }
  if (others.some(isSecretOrVersionKey) && standsForSecrets(state, command.store))
    return rejected("operation-invalid", "A change that deletes or expects a secret cannot name other keys");
  const decision = decideChangeStore(state, command);
  if (decision.kind === "rejected") return decision;
  const change = decision.events.find((event) => event.kind === "StoreChanged");
  if (change === undefined) return decision;
  const isNewPrincipal = decision.events.some(({ kind }) => kind === "BuiltInPrincipalRecorded");
  // The event also ends the watches of a former principal.
  const mustMove = isNewPrincipal
    ? state.builtInPrincipal !== undefined || written.some(isSecretKey) || hasSecrets(state, change.store)
    : written.some(isSecretKey) && standsForSecrets(state, change.store);
  return mustMove
    ? { ...decision, events: [...decision.events, { kind: "SecretsMoved", store: change.store }] }
    : decision;
}

/** @param owner the principal of the built-in frameworks */
export function moveSecretsOnUpgrade(state: ClusterState, owner: string): readonly Event[] {
  const store = { owner, name: SERVICES_FRAMEWORK };
  return hasSecrets(state, store) ? [{ kind: "SecretsMoved", store }] : [];
}

function standsForSecrets(state: ClusterState, name: StoreName): boolean {
  if (name.name !== SERVICES_FRAMEWORK) return false;
  return isBuiltInPrincipal(state, (findStore(state.stores, name) ?? name).owner);
}

function hasSecrets({ stores }: ClusterState, name: StoreName): boolean {
  return [...(findStore(stores, name)?.entries.keys() ?? [])].some(isSecretKey);
}
