// Builds the Secret messages for the secrets that a definition references.
import type { Secret } from "../../../contract/types.ts";
import type { Secrets } from "../definitions/types.ts";

/** The name of the services' store. The masters serve the cluster's secrets as its keys that start with SECRET_PREFIX. */
export const SERVICES_STORE = "marathon";
export const SECRET_PREFIX = "secret/";

/** @param name the key in the definition's `secrets` */
export type SecretOf = (name: string) => Secret;

/** Returns undefined if the source is not known to exist. */
export type FindSecret = (source: string) => Secret | undefined;

export function secretsOf(definitions: Secrets | undefined, find: FindSecret): SecretOf {
  return (name) => {
    const source = definitions?.[name]?.source ?? name;
    // If the secret is still missing at launch, the task fails with its name instead of running without it.
    return find(source) ?? referenceTo(SECRET_PREFIX + secretNameOf(source));
  };
}

export function referenceTo(key: string): Secret {
  return { type: "REFERENCE", reference: { name: `${SERVICES_STORE}/${key}` } };
}

/** `/shop/token` and `shop/token` name the same secret. */
export function secretNameOf(source: string): string {
  return source.replace(/^\/+/, "");
}
