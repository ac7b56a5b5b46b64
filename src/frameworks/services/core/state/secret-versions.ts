// Pins each version of a service to versions of its secrets, so that all its instances get the same values, and a rollback
// restores them.

import { isDeepEqual } from "../../../../kernel/deep-equal.ts";
import { pinnedVersion, type SecretVersions } from "../../../../kernel/secret-versions.ts";
import { pinSecrets } from "../../../shared/tasks/secrets.ts";
import type { RunSpec } from "../../model.ts";
import type { Core } from "../core.ts";
import { configVersionOf, versionOf } from "../run-spec.ts";

/**
 * A scaling keeps the pins, and a rollback restores those of its target. Any other change takes the current values.
 * @param next the new version
 * @param requested after a rollback, it still has the version that it was copied from
 */
export function withSecretVersions(
  core: Core,
  next: RunSpec,
  { requested, old }: { readonly requested: RunSpec; readonly old: RunSpec | undefined },
): RunSpec {
  const { secrets } = next.definition;
  if (old !== undefined && configVersionOf(old) === configVersionOf(next))
    return { ...next, ...pinSecrets(secrets, undefined, old.secretVersions) };
  const kept = versionOf(requested) === versionOf(next) ? undefined : restoredVersions(core, requested, old);
  return { ...next, ...pinSecrets(secrets, core.placement.secretVersion, kept) };
}

/** Whether a change returns to a version with other values, which needs a restart even if nothing else differs. */
export function restoresSecrets(
  core: Core,
  requested: RunSpec | undefined,
  old: RunSpec | undefined,
): boolean {
  const versions = requested && old && restoredVersions(core, requested, old);
  return versions !== undefined && !isDeepEqual(versions, old?.secretVersions);
}

/** Whether a secret has been set since the version was pinned to it. */
export function hasOlderSecrets(core: Core, spec: RunSpec | undefined): boolean {
  return Object.keys(spec?.secretVersions ?? {}).some((name) => {
    const current = core.placement.secretVersion?.(name);
    return current !== undefined && current !== pinnedVersion(spec?.secretVersions, name);
  });
}

/** The requested run spec has its own pins if it comes from a record that outlives the history, such as a release. */
function restoredVersions(
  core: Core,
  requested: RunSpec,
  old: RunSpec | undefined,
): SecretVersions | undefined {
  if (old === undefined) return requested.secretVersions;
  if (versionOf(requested) === versionOf(old)) return undefined;
  return (core.state.versions.get(old.definition.id)?.get(versionOf(requested)) ?? requested).secretVersions;
}
