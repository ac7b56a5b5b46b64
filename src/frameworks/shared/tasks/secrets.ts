// Builds the Secret messages for the secrets that a definition references.

import type { Secret } from "../../../contract/types.ts";
import { pinnedVersion, type SecretVersions, versionKeyOf } from "../../../kernel/secret-versions.ts";
import type { Secrets } from "../definitions/types.ts";

/** The name of the services' store. The masters serve the cluster's secrets as its keys that start with SECRET_PREFIX. */
export const SERVICES_STORE = "marathon";
export const SECRET_PREFIX = "secret/";
/** The CAs that the ingresses trust. A rotation of the CA replaces the value, and restarts nothing. */
export const INGRESS_CA_SECRET = "ingress/ca";

/** @param name the key in the definition's `secrets` */
export type SecretOf = (name: string) => Secret;

/** Returns undefined if the source is not known to exist. */
export type FindSecret = (source: string) => Secret | undefined;

/** Returns the current version, or undefined if the secret does not exist or the masters keep no versions yet. */
export type FindSecretVersion = (name: string) => number | undefined;

/** The names of the cluster's secrets that a definition uses. */
export function secretNamesOf(definitions: Secrets = {}): readonly string[] {
  return Object.values(definitions).map(({ source }) => secretNameOf(source));
}

/**
 * Pins each secret of a definition to its version in `kept`, or else to its current one. A secret that does not exist yet stays
 * unpinned, so that the tasks start once it is set.
 */
export function pinSecrets(
  definitions: Secrets | undefined,
  currentVersion: FindSecretVersion | undefined,
  kept?: SecretVersions,
): { readonly secretVersions?: SecretVersions } {
  const pins = secretNamesOf(definitions).flatMap((name) => {
    const version = pinnedVersion(kept, name) ?? currentVersion?.(name);
    return version === undefined ? [] : [[name, version] as const];
  });
  return pins.length === 0 ? {} : { secretVersions: Object.fromEntries(pins) };
}

export function secretsOf(
  definitions: Secrets | undefined,
  find: FindSecret,
  versions?: SecretVersions,
): SecretOf {
  return (name) => {
    const source = definitions?.[name]?.source ?? name;
    const secretName = secretNameOf(source);
    const version = pinnedVersion(versions, secretName);
    if (version !== undefined) return referenceTo(versionKeyOf({ name: secretName, version }));
    // If the secret is still missing at launch, the task fails with its name instead of running without it.
    return find(source) ?? referenceTo(SECRET_PREFIX + secretName);
  };
}

export function referenceTo(key: string): Secret {
  return { type: "REFERENCE", reference: { name: `${SERVICES_STORE}/${key}` } };
}

/** `/shop/token` and `shop/token` name the same secret. */
export function secretNameOf(source: string): string {
  return source.replace(/^\/+/, "");
}
