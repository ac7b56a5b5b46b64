// Pins each version of a service to versions of its secrets, so that all its instances get the same values, and a rollback
// restores them. Like digests, the pins are up to date only in the version history.

import { isDeepEqual } from "../../../../kernel/deep-equal.ts";
import type { SecretVersions } from "../../../../kernel/secret-versions.ts";
import type { Secrets } from "../../../shared/definitions/types.ts";
import { INGRESS_CA_SECRET, pinSecrets } from "../../../shared/tasks/secrets.ts";
import type { RunSpec } from "../../model.ts";
import { type Core, instancesOf } from "../core.ts";
import { configVersionOf, versionOf } from "../run-spec.ts";
import { amendVersion } from "./amend-version.ts";

/** Registry credentials and the ingresses' CAs expire, and a replaced instance could not start with the old ones. */
export function pinnableSecretsOf({ kind, definition }: RunSpec): Secrets {
  const images =
    kind === "app" ? [definition.container?.docker] : definition.containers.map(({ image }) => image);
  const credentials = images.map((image) => image?.pullConfig?.secret);
  return Object.fromEntries(
    Object.entries(definition.secrets ?? {}).filter(
      ([name, { source }]) => !credentials.includes(name) && source !== INGRESS_CA_SECRET,
    ),
  );
}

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
  if (next.definition.secrets === undefined) return next;
  const secrets = pinnableSecretsOf(next);
  if (old !== undefined && configVersionOf(old) === configVersionOf(next))
    return { ...next, ...pinSecrets(secrets, undefined, pinsOf(core, old)) };
  const isRestored = [next, old].every(
    (each) => each === undefined || versionOf(each) !== versionOf(requested),
  );
  const kept = isRestored ? pinsOf(core, requested) : undefined;
  return { ...next, ...pinSecrets(secrets, core.placement.secretVersion, kept) };
}

/** Whether a change returns to a version with other values, which needs a restart even if nothing else differs. */
export function restoresSecrets(
  core: Core,
  requested: RunSpec | undefined,
  old: RunSpec | undefined,
): boolean {
  if (requested === undefined || old === undefined || versionOf(requested) === versionOf(old)) return false;
  const pins = pinsOf(core, requested);
  return pins !== undefined && !isDeepEqual(pins, pinsOf(core, old));
}

/**
 * Pins the versions in use whose secrets had no version when they were created. They get the current values, which a replaced
 * instance would get too.
 */
export function pinStoredVersions(core: Core): void {
  for (const spec of core.state.specs.values()) {
    const { id, secrets } = spec.definition;
    if (secrets === undefined) continue;
    const history = core.state.versions.get(id) ?? new Map<string, RunSpec>();
    const running = instancesOf(core, id).flatMap(({ specVersion }) => history.get(specVersion) ?? []);
    const used = new Set([spec, ...running].map(configVersionOf));
    for (const each of [...history.values()].filter((each) => used.has(configVersionOf(each)))) {
      const pins = pinSecrets(pinnableSecretsOf(each), core.placement.secretVersion, each.secretVersions);
      if (!isDeepEqual(pins.secretVersions, each.secretVersions))
        amendVersion(core, each, (stored) => ({ ...stored, ...pins }));
    }
  }
}

/** A run spec from a record that outlives the history has its own pins. */
function pinsOf(core: Core, spec: RunSpec): SecretVersions | undefined {
  return (core.state.versions.get(spec.definition.id)?.get(versionOf(spec)) ?? spec).secretVersions;
}
