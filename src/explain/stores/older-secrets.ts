// Reports the secrets of a service or a job whose pinned value is not the current one.

import { SECRET_KEY_PREFIX } from "../../kernel/built-in/frameworks.ts";
import {
  type SecretPin,
  type SecretVersions,
  secretVersionOf,
  versionKeyOf,
} from "../../kernel/secret-versions.ts";
import type { ClusterState } from "../../state/model.ts";
import { SECRET_STORE } from "../../state/secrets/store.ts";
import { findStore } from "../../state/stores.ts";
import { canViewSecret, unfilteredState } from "../../state/visibility/unfiltered.ts";
import type { Diagnosis } from "../causes/model.ts";

export function olderSecrets(
  state: ClusterState,
  pins: SecretVersions = {},
): Pick<Diagnosis, "olderSecrets"> {
  const lines = Object.entries(pins).flatMap(([name, version]) =>
    canViewSecret(state, `/${name}`) ? (describePin(state, { name, version }) ?? []) : [],
  );
  return lines.length === 0 ? {} : { olderSecrets: lines };
}

function describePin(state: ClusterState, pin: SecretPin): string | undefined {
  const { name, version } = pin;
  const entries = findStore(unfilteredState(state).stores, SECRET_STORE)?.entries;
  const entry = entries?.get(SECRET_KEY_PREFIX + name);
  if (entry === undefined)
    return `${name} has been removed, so new tasks fail until tepui secret set ${name} creates it`;
  const current = secretVersionOf(entry);
  if (current === version) return undefined;
  const command = `tepui secret rollout ${name}`;
  return entries?.has(versionKeyOf(pin))
    ? `${name} is pinned to version ${version}, but version ${current} is set; ${command} or the next change takes it`
    : `version ${version} of ${name} is destroyed, so new tasks get version ${current}; running ones keep theirs until ${command}`;
}
