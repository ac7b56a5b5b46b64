// Chooses the release that the rollback of an application returns to, and what that changes.
import { err, ok, type Result } from "../../../../kernel/result.ts";
import type { JobsChange, ReleasedJobs } from "../../../shared/definitions/released-jobs.ts";
import type { PathId } from "../../../shared/definitions/types.ts";
import { hasSameVolumes } from "../../definitions/validation/volume-changes.ts";
import type { RunSpec } from "../../model.ts";
import { isRejected, runsSame } from "../deployments/rollback-targets.ts";
import type { Release } from "./model.ts";
import { currentVersion, type Owners, type ReleaseState, storedVersion } from "./parts.ts";

export interface Rollback extends JobsChange {
  readonly target: Release;
  readonly jobs: Release["jobs"];
  /** Only the services that change. Undefined deletes one. */
  readonly services: ReadonlyMap<PathId, RunSpec | undefined>;
}

export interface RollbackContext {
  readonly state: ReleaseState;
  readonly owners: Owners;
  readonly jobs: ReleasedJobs;
}

/**
 * The newest finished release that differs from what runs. It skips those that an earlier rollback has left or passed over, and
 * those that would restore a version that kept crashing or was rolled back.
 */
export function previousRelease(
  context: RollbackContext,
  releases: readonly Release[],
): Rollback | undefined {
  const finished = releases.filter(({ outcome }) => outcome === "finished");
  for (const target of finished.toReversed()) {
    const { number } = target;
    if (finished.some((each) => (each.restores ?? number) < number && number < each.number)) continue;
    const rollback = rollbackTo(context, target);
    if (!rollback.ok || isUnchanged(context.jobs, rollback.value)) continue;
    const specs = rollback.value.services.values();
    if (!specs.some((spec) => spec && isRejected(context.state.versions, spec))) return rollback.value;
  }
  return undefined;
}

export function isUnchanged(jobs: ReleasedJobs, { services, ...change }: Rollback): boolean {
  const isSame = change.jobs.every((job) => jobs.diff(jobs.find(job.id), job) === undefined);
  return isSame && services.size === 0 && change.removed.length === 0;
}

/** Deletes only the parts that a later release has created, and leaves out those that now belong to another application. */
export function rollbackTo(
  { state, owners, jobs }: RollbackContext,
  target: Release,
): Result<Rollback, string> {
  const { application, number } = target;
  const later = (state.applications.get(application) ?? []).filter((each) => each.number > number);
  const isFree = (owner: Release | undefined) => (owner?.application ?? application) === application;
  const services = new Map<PathId, RunSpec | undefined>();
  for (const [id, version] of Object.entries(target.services)) {
    if (!isFree(owners.services.get(id))) continue;
    const spec = storedVersion(state, id, version);
    const current = currentVersion(state, id);
    if (spec === undefined) return err(`the history no longer has its version of ${id}`);
    if (current !== undefined && (current.kind !== spec.kind || !hasSameVolumes(current, spec)))
      return err(`${id} had other persistent volumes, or was of another kind`);
    if (current === undefined || !runsSame(current, spec)) services.set(id, spec);
  }
  for (const [id, version] of later.flatMap(({ before }) => Object.entries(before))) {
    const isOwn = owners.services.get(id)?.application === application;
    if (version === null && isOwn && target.services[id] === undefined) services.set(id, undefined);
  }
  const restored = target.jobs.filter(({ id }) => isFree(owners.jobs.get(id)));
  const created = later.flatMap((each) => each.jobs).filter(({ role }) => role === "created");
  const removed = [...new Set(created.map(({ id }) => id))].filter(
    (id) =>
      owners.jobs.get(id)?.application === application &&
      jobs.find(id) !== undefined &&
      restored.every((each) => each.id !== id),
  );
  return ok({ target, services, jobs: restored, removed });
}
