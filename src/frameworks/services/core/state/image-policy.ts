// Decides how each version of a service uses its images, and records the digests that the version is pinned to. The
// policy is stored beside the definition, so that services from older releases, which have none, behave as before.

import { isDeepEqual } from "../../../../kernel/deep-equal.ts";
import type { PathId } from "../../../shared/definitions/types.ts";
import type { DesiredState, ImagePolicy, RunSpec } from "../../model.ts";
import { type Core, persist } from "../core.ts";
import { configVersionOf, imagesOf, isSameConfig, versionOf } from "../run-spec.ts";
import { settingsOf } from "../settings/settings.ts";

interface Change {
  /** The run spec as requested. After a rollback it still has the version that it was copied from. */
  readonly requested: RunSpec;
  readonly old: RunSpec | undefined;
  readonly isPull: boolean;
}

/** @param next the new version */
export function withImagePolicy(core: Core, next: RunSpec, { requested, old, isPull }: Change): RunSpec {
  const images = imagesOf(next);
  if (images.length === 0) return next;
  const isNew = old === undefined || imagesOf(old).length === 0;
  const rolledBack = rollbackSource(core, requested, old);
  const source = rolledBack ?? (old && stored(core, old));
  const isDefault = isNew && rolledBack?.imagePolicy === undefined;
  const previous = isDefault ? { hasImageDefaults: true as const } : source?.imagePolicy;
  if (previous === undefined && !isPull) return next;
  if (old !== undefined && configVersionOf(old) === configVersionOf(next)) {
    return { ...next, imagePolicy: { ...stored(core, old)?.imagePolicy } };
  }
  const { hasImageDefaults, digests, fallbacks }: ImagePolicy = previous ?? {};
  const kept = images.filter(({ isForced }) => !isPull && (!isForced || rolledBack !== undefined));
  const names = new Set(settingsOf(next).pinsImages ? kept.map(({ name }) => name) : []);
  // A restart and a rollback run what ran before. A changed definition resolves its tags again.
  const isSame = rolledBack !== undefined || (old !== undefined && isSameConfig(old, next));
  const pinned = isSame ? only(names, digests) : undefined;
  const unpinned = only(names, isSame ? fallbacks : { ...fallbacks, ...digests });
  const imagePolicy: ImagePolicy = {
    ...(hasImageDefaults === undefined ? {} : { hasImageDefaults }),
    ...(isPull ? { pulls: true } : {}),
    ...(pinned && { digests: pinned }),
    ...(unpinned && { fallbacks: unpinned }),
  };
  return { ...next, imagePolicy };
}

function only(names: ReadonlySet<string>, digests: ImagePolicy["digests"] = {}): ImagePolicy["digests"] {
  const entries = Object.entries(digests).filter(([name]) => names.has(name));
  return entries.length === 0 ? undefined : Object.fromEntries(entries);
}

/** The older version that a change returns to. Marathon's route for pods names no version, so the definition identifies it. */
export function rollbackSource(
  core: Core,
  requested: RunSpec,
  old: RunSpec | undefined,
): RunSpec | undefined {
  const named = stored(core, requested);
  if (old === undefined) return named;
  if (versionOf(requested) === versionOf(old)) return undefined;
  if (named !== undefined || requested.kind === "app" || isSameConfig(requested, old)) return named;
  const history = [...(core.state.versions.get(old.definition.id)?.values() ?? [])];
  return history.findLast((each) => isSameConfig(each, requested));
}

/** Whether a change returns a service to a version with other digests, which needs a restart even if nothing else differs. */
export function restoresDigests(core: Core, desired: DesiredState, next: DesiredState, id: PathId): boolean {
  const [old, requested] = [desired.specs.get(id), next.specs.get(id)];
  if (old === undefined || requested === undefined) return false;
  const digests = rollbackSource(core, requested, old)?.imagePolicy?.digests;
  return digests !== undefined && !isDeepEqual(digests, stored(core, old)?.imagePolicy?.digests);
}

/**
 * Pins the configuration of `spec` to the first digest that a task reports for the image.
 * @returns false if it is already pinned to another digest
 */
export function pinDigest(core: Core, spec: RunSpec, image: string, digest: string): boolean {
  if (spec.imagePolicy === undefined || !settingsOf(spec).pinsImages || image.includes("@")) return true;
  const pinned = spec.imagePolicy.digests?.[image];
  if (typeof pinned === "string") return pinned === digest;
  const { id } = spec.definition;
  // Versions that differ only in their instance count share their instances.
  for (const [version, each] of [...(core.state.versions.get(id) ?? [])]) {
    if (configVersionOf(each) !== configVersionOf(spec)) continue;
    const digests = { ...each.imagePolicy?.digests, [image]: digest };
    const value = { ...each, imagePolicy: { ...each.imagePolicy, digests } };
    core.state.replaceVersion(id, version, value);
    persist(core, { kind: "spec", id, version, value });
  }
  return true;
}

/** Digests are recorded in the version history only, and not in the desired state. */
function stored(core: Core, spec: RunSpec): RunSpec | undefined {
  return core.state.versions.get(spec.definition.id)?.get(versionOf(spec));
}
