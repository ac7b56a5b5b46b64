// Reconstructs earlier desired states from the version history of run specs, for rollbacks and version listings.
import type { Past } from "../definitions/index.ts";
import { isWithin, parentsOf } from "../definitions/paths.ts";
import type { PathId } from "../definitions/types.ts";
import type { Group, RunSpec, ServicesState, Wanted } from "../model.ts";

export function pastOf(state: ServicesState): Past {
  return {
    spec: (id, version) => state.versions.get(id)?.get(version),
    wanted: (version) => (versionsOf(state, "/").includes(version) ? wantedThen(state, version) : undefined),
  };
}

/** Returns the root group's versions since the group first had content, newest first. */
export function versionsOf({ wanted, versions }: ServicesState, group: PathId): readonly string[] {
  const all = new Set([...wanted.groups.values()].map(({ version }) => version));
  let first = wanted.groups.get(group)?.version ?? "";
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
function wantedThen({ wanted, versions }: ServicesState, version: string): Wanted {
  const specs = new Map<PathId, RunSpec>();
  const groups = new Map<PathId, Group>();
  for (const [id, known] of versions) {
    const spec = specThen(known, version);
    if (spec === undefined) continue;
    specs.set(id, spec);
    for (const parent of parentsOf(id)) {
      groups.set(parent, wanted.groups.get(parent) ?? { id: parent, dependencies: [], version });
    }
  }
  return { groups, specs };
}

function specThen(known: ReadonlyMap<string, RunSpec>, at: string): RunSpec | undefined {
  const [newest = ""] = [...known.keys()]
    .filter((version) => version <= at)
    .sort()
    .reverse();
  const spec = known.get(newest);
  return spec?.deletedAt === undefined || spec.deletedAt > at ? spec : undefined;
}
