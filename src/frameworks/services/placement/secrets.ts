// The Secret message for a secret that a definition names.
import type { Secret } from "../../../contract/types.ts";
import type { Secrets } from "../definitions/types.ts";

/** The services' store. Secrets are its keys with SECRET_PREFIX. */
export const SERVICES_STORE = "marathon";
export const SECRET_PREFIX = "secret/";

/** @param name as the definition calls it */
export type SecretOf = (name: string) => Secret;

/** Undefined for a source that is not known to exist. */
export type FindSecret = (source: string) => Secret | undefined;

export function secretsOf(definitions: Secrets | undefined, find: FindSecret): SecretOf {
  return (name) => {
    const source = definitions?.[name]?.source ?? name;
    // If it is still missing at launch, the task fails with its name: better than a task that runs without it.
    return find(source) ?? referenceTo(SECRET_PREFIX + secretNameOf(source));
  };
}

export function referenceTo(key: string): Secret {
  return { type: "REFERENCE", reference: { name: `${SERVICES_STORE}/${key}` } };
}

/** `/shop/token` and `shop/token` are one secret. */
export function secretNameOf(source: string): string {
  return source.replace(/^\/+/, "");
}
