// Reconstructs earlier desired states from the version history of run specs, for rollbacks and version listings.

import { isWithin, parentsOf } from "../../shared/definitions/paths.ts";
import type { PathId } from "../../shared/definitions/types.ts";
import type { VersionHistory } from "../definitions/index.ts";
import type { DesiredState, Group, RunSpec, ServicesState } from "../model.ts";

export function versionHistoryOf(state: ServicesState): VersionHistory {
  return {
    spec: (id, version) => state.versions.get(id)?.get(version),
    removal: (id, version) => removalMessage(state, id, version),
    desiredState: (version) =>
      groupVersionsOf(state, "/").includes(version) ? desiredStateAt(state, version) : undefined,
  };
}

/** See `VersionHistory.removal`. */
export function removalMessage({ versions }: ServicesState, path: PathId, at: string): string | undefined {
  for (const [id, history] of versions) {
    if (!isWithin(id, path) || history.has(at)) continue;
    for (const [version, { removedSince = version }] of history)
      if (removedSince <= at && at < version)
        return `The version that '${id}' had at ${at} was removed from the history to make room. The next one that remains is ${version}`;
  }
  return undefined;
}

/** Returns the root group's versions since the group first had content, newest first. */
export function groupVersionsOf({ desired, versions }: ServicesState, group: PathId): readonly string[] {
  const all = new Set([...desired.groups.values()].map(({ version }) => version));
  let first = desired.groups.get(group)?.version ?? "";
  for (const [id, specs] of versions) {
    for (const [version, { deletedAt = version }] of specs) {
      all.add(version).add(deletedAt);
      if (version < first && isWithin(id, group)) first = version;
    }
  }
  return [...all]
    .filter((version) => version >= first)
    .sort()
    .reverse();
}

/** Groups that have since been deleted are restored without their dependencies. */
function desiredStateAt({ desired, versions }: ServicesState, version: string): DesiredState {
  const specs = new Map<PathId, RunSpec>();
  const groups = new Map<PathId, Group>();
  for (const [id, history] of versions) {
    const spec = specAt(history, version);
    if (spec === undefined) continue;
    specs.set(id, spec);
    for (const parent of parentsOf(id)) {
      groups.set(parent, desired.groups.get(parent) ?? { id: parent, dependencies: [], version });
    }
  }
  return { groups, specs };
}

function specAt(history: ReadonlyMap<string, RunSpec>, at: string): RunSpec | undefined {
  const [newest = ""] = [...history.keys()]
    .filter((version) => version <= at)
    .sort()
    .reverse();
  const spec = history.get(newest);
  return spec?.deletedAt === undefined || spec.deletedAt > at ? spec : undefined;
}
