// Reports the secrets of a service or a job whose pinned value is not the current one.

import { failedValueText } from "../../contract/calls/secret-texts.ts";
import { SECRET_KEY_PREFIX } from "../../kernel/built-in/frameworks.ts";
import {
  type SecretPin,
  type SecretVersions,
  secretVersionOf,
  versionKeyOf,
} from "../../kernel/secret-versions.ts";
import type { ClusterState } from "../../state/model.ts";
import { perRevision } from "../../state/per-revision.ts";
import { SECRET_STORE } from "../../state/secrets/store.ts";
import { findStore } from "../../state/stores.ts";
import { canViewSecret, unfilteredState } from "../../state/visibility/unfiltered.ts";
import type { Diagnosis } from "../causes/model.ts";
import { type Inflate, readRecords } from "./store-records.ts";

/** By the key of a secret's version: the services whose latest deployment with that value has failed. */
const failedServices = perRevision(() => new Map<string, Set<string>>());

export function olderSecrets(
  state: ClusterState,
  inflate: Inflate,
  pins: SecretVersions = {},
): Pick<Diagnosis, "olderSecrets"> {
  const lines = Object.entries(pins).flatMap(([name, version]) =>
    canViewSecret(state, `/${name}`) ? (describePin(state, inflate, { name, version }) ?? []) : [],
  );
  return lines.length === 0 ? {} : { olderSecrets: lines };
}

function describePin(state: ClusterState, inflate: Inflate, pin: SecretPin): string | undefined {
  const { name, version } = pin;
  const entries = findStore(unfilteredState(state).stores, SECRET_STORE)?.entries;
  const entry = entries?.get(SECRET_KEY_PREFIX + name);
  if (entry === undefined)
    return `${name} has been removed, so new tasks fail until tepui secret set ${name} creates it`;
  const current = secretVersionOf(entry);
  if (current === version) return undefined;
  const isKept = entries?.has(versionKeyOf(pin));
  if (isKept && hasFailed(state, inflate, { name, version: current }))
    return `${name} is pinned to version ${version}; ${failedValueText({ name, version: current })}`;
  const command = `tepui secret rollout ${name}`;
  return isKept
    ? `${name} is pinned to version ${version}, but version ${current} is set; ${command} or the next change takes it`
    : `version ${version} of ${name} is destroyed, so new tasks get version ${current}; running ones keep theirs until ${command}`;
}

function hasFailed(state: ClusterState, inflate: Inflate, pin: SecretPin): boolean {
  const failed = failedServices(state);
  if (failed.size === 0) {
    const specs = [...readRecords(state, "marathon", "spec/", inflate)].sort(([a], [b]) => (a < b ? -1 : 1));
    for (const [, { definition, secretVersions = {}, lastDeployment }] of specs)
      for (const [name, version] of Object.entries(secretVersions)) {
        const ids = failed.getOrInsertComputed(versionKeyOf({ name, version }), () => new Set());
        if (lastDeployment?.outcome === "failed" || lastDeployment?.outcome === "rolled-back")
          ids.add(definition.id);
        else ids.delete(definition.id);
      }
  }
  return (failed.get(versionKeyOf(pin))?.size ?? 0) > 0;
}
