// Lookups of run specs and instances that several renderers share.

import type { PathId } from "../../../shared/definitions/types.ts";
import type { Instance, RunSpec, ServicesState } from "../../model.ts";

/** The digests that a version is pinned to, by image name; no field if there are none. */
export function renderImageDigests(
  { versions }: ServicesState,
  { id, version }: { readonly id: string; readonly version: string },
) {
  const imageDigests = versions.get(id)?.get(version)?.imagePolicy?.digests;
  return imageDigests === undefined ? {} : { imageDigests };
}

/** Returns the instance's version of the run spec, or the current one if that version was pruned. */
export function specOf({ versions, desired }: ServicesState, instance: Instance): RunSpec | undefined {
  const { specId, specVersion } = instance;
  return versions.get(specId)?.get(specVersion) ?? desired.specs.get(specId);
}

/** In creation order. */
export function instancesOf({ instances, instancesOf }: ServicesState, specId: PathId): readonly Instance[] {
  return [...(instancesOf.get(specId) ?? [])].flatMap((id) => instances.get(id) ?? []);
}
