// Assigns versions to run specs and maintains their version history.

import { namespaceNameOf } from "../../../../contract/auth/namespaces.ts";
import { takeInTurns } from "../../../../kernel/lists.ts";
import { parseTimestamp } from "../../../../kernel/timestamps.ts";
import type { Removable } from "../../../runtime/driver.ts";
import { type Namespaces, namespaceOf } from "../../../shared/definitions/namespaces.ts";
import type { PathId } from "../../../shared/definitions/types.ts";
import type { RunSpec } from "../../model.ts";
import { releasedVersions } from "../applications/records.ts";
import { type Core, instancesOf, persist } from "../core.ts";
import { deploymentFor } from "../deployments/deployments.ts";
import { previousVersion } from "../deployments/rollback-targets.ts";
import { DELETED_SPECS_MAX, VERSIONS_MAX } from "../limits.ts";
import { configVersionOf, isSameConfig, versionOf } from "../run-spec.ts";

/** @param isRestarted treat it as a configuration change even if the definition is unchanged */
export function withVersion(
  spec: RunSpec,
  old: RunSpec | undefined,
  version: string,
  isRestarted: boolean,
): RunSpec {
  const isScaled = old !== undefined && !isRestarted && isSameConfig(old, spec);
  const lastConfigChangeAt = isScaled ? configVersionOf(old) : version;
  if (spec.kind === "pod")
    return { kind: "pod", definition: { ...spec.definition, version }, lastConfigChangeAt };
  const versionInfo = { lastScalingAt: version, lastConfigChangeAt };
  return { kind: "app", definition: { ...spec.definition, version, versionInfo } };
}

/** Scaling a service whose creator is unknown does not make it the user's. */
export function withCreator(spec: RunSpec, old: RunSpec | undefined, user: string | undefined): RunSpec {
  const isScaled = old !== undefined && configVersionOf(old) === configVersionOf(spec);
  const createdBy = old?.createdBy ?? (isScaled ? undefined : user);
  return createdBy === undefined ? spec : { ...spec, createdBy };
}

export function storeVersion(core: Core, id: PathId, spec: RunSpec): void {
  const version = versionOf(spec);
  const stored = core.state.versions.get(id)?.get(version);
  if (stored === spec && stored.deletedAt === undefined) return;
  // A rollback can restore a deleted version.
  const { deletedAt: _, ...value } = stored ?? spec;
  core.state.putVersion(id, version, value);
  persist(core, { kind: "spec", id, version, value });
  if ((core.state.versions.get(id)?.size ?? 0) > VERSIONS_MAX) pruneOldestVersion(core, id);
}

/**
 * Records the deletion in the version history, so that past group versions can be reconstructed.
 * @param deletedAt the first root group version without the run spec
 */
export function storeDeletion(core: Core, id: PathId, deletedAt: string): void {
  const spec = core.state.specs.get(id);
  if (spec === undefined) return;
  const version = versionOf(spec);
  const value = { ...(core.state.versions.get(id)?.get(version) ?? spec), deletedAt };
  core.state.putVersion(id, version, value);
  persist(core, { kind: "spec", id, version, value });
}

/** Drops the history of the oldest deleted run specs that have no instances left, from the namespaces that have most. */
export function pruneDeletedSpecs(core: Core): void {
  const { versions, specs } = core.state;
  const surplus = versions.size - specs.size - DELETED_SPECS_MAX;
  if (surplus <= 0) return;
  const unused = [...versions.keys()].filter((id) => isOnlyHistory(core, id));
  const count = Math.max(0, unused.length - surplus);
  const kept = new Set(takeInTurns(unused.toReversed(), count, (id) => namespaceOf(id, core.namespaces)));
  for (const id of unused.filter((each) => !kept.has(each))) deleteHistory(core, id);
}

/** Whether the run spec was deleted, and no instance or deployment needs its versions. */
export function isOnlyHistory({ state, deploymentOf }: Core, id: PathId): boolean {
  return !state.specs.has(id) && !state.instancesOf.has(id) && !deploymentOf.has(id);
}

export function deleteHistory(core: Core, id: PathId): void {
  for (const version of [...(core.state.versions.get(id)?.keys() ?? [])]) deleteVersion(core, id, version);
}

/** Drops the history of the run specs that an earlier namespace of the same name deleted. */
export function pruneFormerSpecs(core: Core, { since }: Namespaces): void {
  for (const id of [...core.state.versions.keys()]) {
    const createdMs = since?.get(namespaceNameOf(id));
    if (createdMs === undefined || core.deploymentOf.has(id)) continue;
    const history = [...(core.state.versions.get(id) ?? [])];
    const last = history.findLastIndex(
      ([version, { deletedAt }]) => deletedAt !== undefined && parseTimestamp(version) < createdMs,
    );
    const used = new Set(instancesOf(core, id).map(({ specVersion }) => specVersion));
    for (const [version] of history.slice(0, last + 1))
      if (!used.has(version)) deleteVersion(core, id, version);
  }
}

/** The versions that give way in a crowded store. */
export function removableVersions(
  core: Core,
  isCrowded: (namespace: string) => boolean,
  wallMs: number,
): readonly Removable<Core>[] {
  return [...core.state.versions.keys()]
    .filter((id) => isCrowded(namespaceNameOf(id)))
    .flatMap((id) =>
      dispensableVersions(core, id).map((version) => ({
        ageMs: wallMs - parseTimestamp(version),
        remove: () => pruneVersion(core, id, version),
      })),
    );
}

function pruneOldestVersion(core: Core, id: PathId): void {
  const [oldest] = dispensableVersions(core, id);
  if (oldest !== undefined) pruneVersion(core, id, oldest);
}

/** The versions that no instance, deployment, release or rollback needs, oldest first. */
function dispensableVersions(core: Core, id: PathId): readonly string[] {
  const history = [...(core.state.versions.get(id)?.values() ?? [])];
  const current = core.state.specs.get(id);
  const instances = instancesOf(core, id);
  const deployment = deploymentFor(core, id);
  if (isOnlyHistory(core, id)) return history.map(versionOf);
  const needed = [
    ...[current, history.at(-1), deployment?.before.get(id), deployment?.after.get(id)],
    history.findLast((each) => each.wasHealthy),
    current && previousVersion(core.state.versions, current),
  ];
  const used = new Set([
    ...needed.map((each) => each && versionOf(each)),
    ...instances.map(({ specVersion }) => specVersion),
    deployment?.canaries?.[id]?.stableVersion,
    deployment?.releases?.[id],
    ...releasedVersions(core, id),
  ]);
  return history.map(versionOf).filter((each) => !used.has(each));
}

/** The next version records the gap. A rollback of the group would otherwise conclude that the run spec did not exist. */
function pruneVersion(core: Core, id: PathId, version: string): void {
  const history = core.state.versions.get(id) ?? new Map<string, RunSpec>();
  const [next = ""] = [...history.keys()].filter((each) => each > version).sort();
  const successor = history.get(next);
  if (successor !== undefined) {
    const value = { ...successor, removedSince: history.get(version)?.removedSince ?? version };
    core.state.putVersion(id, next, value, { keepsPlace: true });
    persist(core, { kind: "spec", id, version: next, value });
  }
  deleteVersion(core, id, version);
}

function deleteVersion(core: Core, id: PathId, version: string): void {
  core.state.deleteVersion(id, version);
  persist(core, { kind: "spec", id, version, value: undefined });
}
