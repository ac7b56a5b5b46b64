// Removes an application, on request or when it expires. A removal is a release without parts, which deletes its own record.

import { isWithin, ROOT } from "../../../shared/definitions/paths.ts";
import type { ReleasedJobs } from "../../../shared/definitions/released-jobs.ts";
import type { PathId } from "../../../shared/definitions/types.ts";
import { draftOf, dropSpec } from "../../definitions/edits/draft.ts";
import { ownVolumesOf } from "../../definitions/members.ts";
import { namedVolumesOf } from "../../definitions/mounted-volumes.ts";
import { defaultSettings } from "../../definitions/settings.ts";
import type { DesiredState, RunSpec, ServicesState } from "../../model.ts";
import { type Core, persist } from "../core.ts";
import { deleteVolumes } from "../deployments/change.ts";
import { serviceOfRelease } from "../releases/release-spec.ts";
import { hasMembers, instanceCountOf } from "../run-spec.ts";
import { deleteHistory, isOnlyHistory } from "../state/versions.ts";
import type { Release, ReleasePlan } from "./model.ts";
import { ownersOf, partsOf, type ReleaseState } from "./parts.ts";
import { deleteApplication, stateOf } from "./records.ts";
import { startRelease } from "./start-release.ts";

type State = ReleaseState & Pick<ServicesState, "versions">;

/** @param latest the application's latest release */
export function planRemoval(
  state: State,
  latest: Release,
  jobs: ReleasedJobs,
  deletesVolumes: boolean,
): ReleasePlan {
  const { application } = latest;
  const releases = state.applications.get(application) ?? [];
  const parts = partsOf(ownersOf(state), application, jobs);
  // A service that is gone may have left its history and its volumes.
  const former = releases.flatMap(({ services, before }) => Object.keys({ ...services, ...before }));
  const named = [...new Set([...parts.services, ...former.filter((id) => !state.specs.has(id))])];
  // The release that it supersedes may be writing its jobs.
  const unwritten = latest.isServed ? [...latest.jobs.map(({ id }) => id), ...latest.removedJobs] : [];
  const removedJobs = [...new Set([...parts.jobs, ...unwritten])];
  const ofJobs = [
    ...releases.flatMap((each) => each.jobs),
    ...removedJobs.flatMap((id) => jobs.find(id) ?? []),
  ];
  const own = [...volumesOf(state, named), ...ofJobs.flatMap(({ volumes }) => volumes)];
  const isNamed = new Set(named);
  // A deleted service counts too: its user may have kept the volume on purpose.
  const otherServices = [...state.versions.keys()].filter((id) => !isNamed.has(serviceOfRelease(id) ?? id));
  const others = () => [...volumesOf(state, otherServices), ...jobs.volumesExcept(new Set(removedJobs))];
  return {
    application,
    kind: "removal",
    follows: latest.number,
    followsOutcome: latest.outcome,
    named,
    kept: [],
    jobs: [],
    removedJobs,
    ...(deletesVolumes && { volumes: { names: [...new Set(own).difference(new Set(others()))].sort() } }),
  };
}

/** Those of all stored versions, because a rollback may mount them again. */
function volumesOf({ versions }: State, ids: readonly PathId[]): readonly string[] {
  return ids.flatMap((id) => [...(versions.get(id)?.values() ?? [])].flatMap(volumesOfVersion));
}

export function volumesOfVersion(spec: RunSpec): readonly string[] {
  if (spec.kind !== "app" || !hasMembers(spec))
    return namedVolumesOf(spec.definition).map(({ name }) => name);
  return Array.from({ length: instanceCountOf(spec) }, (_, at) =>
    ownVolumesOf(spec.definition, at + 1),
  ).flat();
}

export function withoutServices(
  desired: DesiredState,
  version: string,
  ids: readonly PathId[],
): DesiredState {
  const draft = draftOf(desired, version, defaultSettings);
  for (const id of ids) if (draft.specs.has(id)) dropSpec(draft, id);
  return { groups: draft.groups, specs: draft.specs };
}

/**
 * Nobody confirms the list of volumes, so those that are older than the application stay.
 * @returns false if it must be tried again later
 */
export function expire(core: Core, latest: Release): boolean {
  const jobs = core.placement.releases?.jobs();
  // A quarantined service may be one of its parts, or mount its volumes.
  if (jobs === undefined || core.placement.quarantine !== undefined) return false;
  const plan = planRemoval(
    { ...stateOf(core), versions: core.state.versions.snapshot() },
    latest,
    jobs,
    true,
  );
  const volumes = { names: plan.volumes?.names ?? [], sinceMs: latest.expiry?.sinceMs ?? core.wallMs };
  const next = (desired: DesiredState, version: string) => withoutServices(desired, version, plan.named);
  return startRelease(core, next, { ...plan, volumes }, { isScoped: true }).ok;
}

/** A service with retained volumes, or with a task on an unreachable agent, keeps its history until those are gone. */
export function finishRemoval(core: Core, { application, before, volumes }: Release): void {
  for (const id of Object.keys(before)) {
    if (volumes !== undefined && !core.state.specs.has(id)) deleteVolumes(core, id);
    if (isOnlyHistory(core, id)) deleteHistory(core, id);
  }
  deleteEmptyGroups(core, application);
  deleteApplication(core, application);
}

function deleteEmptyGroups(core: Core, application: PathId): void {
  const { groups, specs } = core.state;
  if (application === ROOT || core.placement.quarantine !== undefined) return;
  const remaining = [...specs.keys()].filter((id) => isWithin(id, application));
  const isUnused = (id: PathId) =>
    !core.namespaces.policies.has(id.slice(1)) && !remaining.some((each) => isWithin(each, id));
  const unused = [...groups.keys()].filter((id) => isWithin(id, application) && isUnused(id));
  // Children go first, so that an interrupted write leaves no group without its parent.
  for (const id of unused.sort().reverse()) {
    groups.delete(id);
    persist(core, { kind: "group", id, value: undefined });
  }
}
