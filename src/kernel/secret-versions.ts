// The versions of the cluster's secrets. A version is the store revision at which the value was set, so none is ever reused.
// The masters keep a replaced value while a store entry pins its version.
import { type Declaration, withinLimits } from "./declarations/entry.ts";

export const SECRET_VERSIONS_SINCE = 17;

/** A replaced value has the key `secret-version/NAME@VERSION`. Clients can read and delete it, but not write it. */
export const SECRET_VERSION_KEY_PREFIX = "secret-version/";

/** By the name of the secret, such as `shop/token`. */
export type SecretVersions = Readonly<Record<string, number>>;

export interface SecretPin {
  readonly name: string;
  readonly version: number;
}

export function formatPin({ name, version }: SecretPin): string {
  return `${name}@${version}`;
}

/** A name may contain `@` too. */
export function parsePin(text: string): SecretPin | undefined {
  const [, name, version] = /^([^/].*)@([1-9]\d{0,14})$/s.exec(text) ?? [];
  return name === undefined ? undefined : { name, version: Number(version) };
}

/** A restore gives every entry a new `version`, and records the former one of a secret in `secretVersion`. */
export function secretVersionOf(entry: {
  readonly version: number;
  readonly secretVersion?: number;
}): number {
  return entry.secretVersion ?? entry.version;
}

export function versionKeyOf(pin: SecretPin): string {
  return SECRET_VERSION_KEY_PREFIX + formatPin(pin);
}

export function pinOfKey(key: string): SecretPin | undefined {
  return key.startsWith(SECRET_VERSION_KEY_PREFIX)
    ? parsePin(key.slice(SECRET_VERSION_KEY_PREFIX.length))
    : undefined;
}

/** A secret may be named like a property of every object. */
export function pinnedVersion(versions: SecretVersions | undefined, name: string): number | undefined {
  return typeof versions?.[name] === "number" ? versions[name] : undefined;
}

/** The field of a declaration that keeps these values. */
export function declareSecrets(all: readonly (SecretVersions | undefined)[]): Pick<Declaration, "secrets"> {
  const pins = all.flatMap((versions = {}) =>
    Object.entries(versions).map(([name, version]) => formatPin({ name, version })),
  );
  return pins.length === 0 ? {} : { secrets: withinLimits([...new Set(pins)]) };
}
