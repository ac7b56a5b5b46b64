// Records which versions were fully healthy, so that a rollback skips those that never were.

import { hasSameVolumes } from "../../definitions/validation/volume-changes.ts";
import type { RunSpec, ServicesState } from "../../model.ts";
import type { Core } from "../core.ts";
import { configVersionOf, instanceCountOf, versionOf } from "../run-spec.ts";
import { amendVersion } from "./amend-version.ts";
import { ownHistoryOf } from "./own-history.ts";

export function wasHealthy(core: Core, spec: RunSpec): boolean {
  return core.state.versions.get(spec.definition.id)?.get(versionOf(spec))?.wasHealthy === true;
}

/** Like `wasHealthy`, but a version that differs only in its count or its rollout counts too. */
export function hasBeenHealthy(core: Core, spec: RunSpec): boolean {
  for (const each of core.state.versions.get(spec.definition.id)?.values() ?? [])
    if (each.wasHealthy === true && configVersionOf(each) === configVersionOf(spec)) return true;
  return false;
}

/** A version may pass its checks before each crash, so its health alone does not make it a target for a rollback. */
export function markCrashing(core: Core, spec: RunSpec): void {
  if (spec.keptCrashing !== true) amendVersion(core, spec, (stored) => ({ ...stored, keptCrashing: true }));
}

export function markRecovered(core: Core, spec: RunSpec): void {
  for (const each of [...(core.state.versions.get(spec.definition.id)?.values() ?? [])])
    if (each.keptCrashing === true && configVersionOf(each) === configVersionOf(spec))
      amendVersion(core, each, ({ keptCrashing: _, ...stored }) => stored);
}

export function markHealthy(core: Core, spec: RunSpec): void {
  amendVersion(core, spec, (stored) => ({ ...stored, wasHealthy: true }));
}

/**
 * The version that a cancelled deployment returns to: `previous`, unless its configuration was never healthy or kept crashing, and an older one has worked.
 * Older releases recorded no health, so their versions roll back to `previous`.
 */
export function rollbackTarget(versions: Pick<ServicesState["versions"], "get">, previous: RunSpec): RunSpec {
  if (instanceCountOf(previous) === 0) return previous;
  const history = ownHistoryOf(versions, previous);
  const crashed = new Set(history.filter(({ keptCrashing }) => keptCrashing).map(configVersionOf));
  const newest = history
    .filter((each) => each.wasHealthy === true && versionOf(each) <= versionOf(previous))
    .findLast((each) => !crashed.has(configVersionOf(each)));
  if (newest === undefined || configVersionOf(newest) === configVersionOf(previous)) return previous;
  return hasSameVolumes(newest, previous) ? newest : previous;
}
