// Which services and jobs belong to an application. That follows from its releases, and never from their names.
import { pathOfJob } from "../../../../contract/auth/service-rules.ts";
import type { ReleasedJobs } from "../../../shared/definitions/released-jobs.ts";
import type { PathId } from "../../../shared/definitions/types.ts";
import type { RunSpec, ServicesState } from "../../model.ts";
import { versionOf } from "../run-spec.ts";
import type { Applications, Release } from "./model.ts";

export interface ReleaseState {
  readonly applications: Applications;
  readonly specs: Pick<ReadonlyMap<PathId, RunSpec>, "get" | "has">;
  readonly versions: Pick<ServicesState["versions"], "get">;
}

export function releaseStateOf({ applications = new Map(), desired, versions }: ServicesState): ReleaseState {
  return { applications, specs: desired.specs, versions };
}

export function storedVersion(
  { versions }: Pick<ReleaseState, "versions">,
  id: PathId,
  version: string | null | undefined,
): RunSpec | undefined {
  return versions.get(id)?.get(version ?? "");
}

/** The desired version as it is stored, which alone has the current digests. */
export function currentVersion(state: Omit<ReleaseState, "applications">, id: PathId): RunSpec | undefined {
  const spec = state.specs.get(id);
  return spec && (storedVersion(state, id, versionOf(spec)) ?? spec);
}

export function lastFinished(releases: readonly Release[] = []): Release | undefined {
  return releases.findLast(({ outcome }) => outcome === "finished");
}

/** The latest finished release and the later ones. The parts of any of them may exist. */
export function liveReleases(releases: readonly Release[] = []): readonly Release[] {
  return releases.slice(
    Math.max(
      0,
      releases.findLastIndex(({ outcome }) => outcome === "finished"),
    ),
  );
}

export interface Owners {
  readonly services: ReadonlyMap<PathId, Release>;
  readonly jobs: ReadonlyMap<string, Release>;
}

/** The newest release that has each part. A service that was deleted and created again by hand has none. */
export function ownersOf(state: ReleaseState): Owners {
  const services = new Map<PathId, Release>();
  const jobs = new Map<string, Release>();
  const live = [...state.applications.values()].flatMap(liveReleases);
  for (const release of live.sort((a, b) => (a.version < b.version ? -1 : 1))) {
    for (const [id, version] of Object.entries(release.services))
      if (state.specs.has(id) && !wasDeletedSince(state, id, version)) services.set(id, release);
    for (const { id, role } of release.jobs)
      if (role !== "created" || mayHaveWrittenJobs(release)) jobs.set(id, release);
  }
  return { services, jobs };
}

function mayHaveWrittenJobs({ outcome = "finished" }: Release): boolean {
  return outcome === "finished";
}

function wasDeletedSince({ versions }: ReleaseState, id: PathId, version: string): boolean {
  const history = versions.get(id)?.values() ?? [];
  return [...history].some((each) => each.deletedAt !== undefined && versionOf(each) >= version);
}

export interface Parts {
  readonly services: readonly PathId[];
  readonly jobs: readonly string[];
}

/** @param jobs without it, a job counts even if it has been deleted */
export function partsOf(owners: Owners, application: PathId, jobs: ReleasedJobs | undefined): Parts {
  const idsIn = (all: Owners["jobs"]) =>
    [...all].flatMap(([id, release]) => (release.application === application ? id : []));
  const exists = (id: string) => jobs === undefined || jobs.find(id) !== undefined;
  return { services: idsIn(owners.services), jobs: idsIn(owners.jobs).filter(exists) };
}

export function pathsOf({ services, before, jobs, removedJobs }: Release): readonly string[] {
  const jobIds = [...jobs.map(({ id }) => id), ...removedJobs];
  return [...Object.keys({ ...services, ...before }), ...jobIds.map(pathOfJob)];
}
