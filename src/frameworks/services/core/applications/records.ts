// Writes the records of releases, and bounds their history.
import { namespaceNameOf } from "../../../../contract/auth/namespaces.ts";
import { takeInTurns } from "../../../../kernel/lists.ts";
import { parseTimestamp } from "../../../../kernel/timestamps.ts";
import type { Removable } from "../../../runtime/driver.ts";
import { type Namespaces, namespaceOf } from "../../../shared/definitions/namespaces.ts";
import type { PathId } from "../../../shared/definitions/types.ts";
import { type Core, persist } from "../core.ts";
import { EMPTY_APPLICATIONS_MAX, RELEASES_MAX } from "../limits.ts";
import type { StateEntry } from "../state/entries.ts";
import type { Release } from "./model.ts";
import { lastFinished, ownersOf, type ReleaseState } from "./parts.ts";

export function stateOf({ state }: Core): ReleaseState {
  return { applications: state.applications.snapshot(), specs: state.specs, versions: state.versions };
}

export function latestRelease(core: Core, application: PathId): Release | undefined {
  return core.state.applications.get(application)?.at(-1);
}

export function entryOf({ application, number }: Release, value: Release | undefined): StateEntry {
  return { kind: "release", id: `${application}@${number}`, value };
}

/** Changes only the state in memory. */
export function setRelease(core: Core, release: Release): void {
  const { application, number } = release;
  const others = (core.state.applications.get(application) ?? []).filter((each) => each.number !== number);
  core.state.applications.set(
    application,
    [...others, release].sort((a, b) => a.number - b.number),
  );
}

export function putRelease(core: Core, release: Release): void {
  setRelease(core, release);
  persist(core, entryOf(release, release));
}

function deleteRelease(core: Core, release: Release): void {
  const { application, number } = release;
  const others = (core.state.applications.get(application) ?? []).filter((each) => each.number !== number);
  if (others.length === 0) core.state.applications.delete(application);
  else core.state.applications.set(application, others);
  persist(core, entryOf(release, undefined));
}

/** The latest release goes last, so that the next leader completes an interrupted removal. */
export function deleteApplication(core: Core, application: PathId): void {
  for (const release of core.state.applications.get(application) ?? []) deleteRelease(core, release);
}

/** Oldest first. The latest release stays, and so do the one that runs and the one before it. */
function dispensableReleases(releases: readonly Release[]): readonly Release[] {
  const current = lastFinished(releases);
  const previous = lastFinished(releases.filter((each) => each !== current));
  return releases.slice(0, -1).filter((each) => each !== current && each !== previous);
}

export function pruneReleases(core: Core, application: PathId): void {
  const releases = core.state.applications.get(application) ?? [];
  const surplus = Math.max(0, releases.length - RELEASES_MAX);
  for (const release of dispensableReleases(releases).slice(0, surplus)) deleteRelease(core, release);
  if (releases.length > 1 || core.state.applications.size <= EMPTY_APPLICATIONS_MAX) return;
  const empty = emptyApplications(core).filter((id) => latestRelease(core, id)?.expiry === undefined);
  const groupOf = (id: PathId) => namespaceOf(id, core.namespaces);
  const kept = new Set(takeInTurns(empty, EMPTY_APPLICATIONS_MAX, groupOf));
  for (const id of empty) if (!kept.has(id)) deleteApplication(core, id);
}

/** The applications whose parts have all been deleted one by one, or were never created. Newest first. */
function emptyApplications(core: Core): readonly PathId[] {
  // A quarantined part is missing from the state.
  if (core.placement.quarantine !== undefined) return [];
  const owners = ownersOf(stateOf(core));
  const jobs = core.placement.releases?.jobs();
  const withJobs = [...owners.jobs].filter(([id]) => jobs === undefined || jobs.find(id) !== undefined);
  const used = new Set([...owners.services, ...withJobs].map(([, { application }]) => application));
  return [...core.state.applications.values()]
    .flatMap((releases) => releases.at(-1) ?? [])
    .filter(({ application, outcome }) => outcome !== undefined && !used.has(application))
    .sort((a, b) => (a.version < b.version ? 1 : -1))
    .map(({ application }) => application);
}

/** The releases that give way in a crowded store. */
export function removableReleases(
  core: Core,
  isCrowded: (namespace: string) => boolean,
  wallMs: number,
): readonly Removable<Core>[] {
  const empty = new Set(emptyApplications(core));
  const crowded = [...core.state.applications.snapshot()].filter(([id]) => isCrowded(namespaceNameOf(id)));
  return crowded
    .flatMap(([id, releases]) =>
      empty.has(id) && releases.at(-1)?.expiry === undefined ? releases : dispensableReleases(releases),
    )
    .map((release) => ({
      ageMs: wallMs - parseTimestamp(release.version),
      remove: () => deleteRelease(core, release),
    }));
}

/** Forgets the empty applications of a deleted namespace. Call it while the core still has the previous namespaces. */
export function forgetFormerApplications(core: Core, { policies, since }: Namespaces): void {
  const isFormer = (id: PathId): boolean => {
    const name = namespaceNameOf(id);
    if (!policies.has(name)) return core.namespaces.policies.has(name);
    const latest = latestRelease(core, id);
    return latest !== undefined && parseTimestamp(latest.version) < (since?.get(name) ?? 0);
  };
  if (![...core.state.applications.keys()].some(isFormer)) return;
  for (const id of emptyApplications(core).filter(isFormer)) deleteApplication(core, id);
}

/** The versions of a service that a release has, or would return to. */
export function releasedVersions(core: Core, id: PathId): readonly (string | null | undefined)[] {
  return [...core.state.applications.values()].flatMap((releases) =>
    releases.flatMap(({ services, before, outcome }) => {
      if (outcome === undefined) return [services[id], before[id]];
      return outcome === "finished" ? services[id] : [];
    }),
  );
}
