// Converts the registry credentials in a request's headers to a Docker config.json, which agents understand.
import type { IncomingMessage } from "node:http";
import { isObject } from "../../../kernel/is-object.ts";
import { parseJson } from "../../../kernel/text/json.ts";

/** From `X-Registry-Auth`, which holds the credentials for the image's registry. */
export function pullCredentials(request: IncomingMessage, name: string): { readonly dockerConfig?: string } {
  return dockerConfigOf({ [name.slice(0, name.indexOf("/"))]: decode(request.headers["x-registry-auth"]) });
}

/** From `X-Registry-Config`, which maps registries to credentials. */
export function buildCredentials(request: IncomingMessage): { readonly dockerConfig?: string } {
  return dockerConfigOf(decode(request.headers["x-registry-config"]));
}

/** Like Docker, treats a malformed header as no credentials. */
function decode(header: string | readonly string[] | undefined): Readonly<Record<string, unknown>> {
  const value = parseJson(Buffer.from(String(header ?? ""), "base64url").toString());
  return isObject(value) ? value : {};
}

export function dockerConfigOf(registries: Readonly<Record<string, unknown>>): {
  readonly dockerConfig?: string;
} {
  const auths = Object.entries(registries).flatMap(([registry, credentials]) => {
    const entry = isObject(credentials) ? entryOf(credentials) : undefined;
    return entry === undefined ? [] : [[registry, entry]];
  });
  return auths.length === 0 ? {} : { dockerConfig: JSON.stringify({ auths: Object.fromEntries(auths) }) };
}

/** Field names are case-insensitive: docker-py sends `Username` for credentials from a helper. */
function entryOf(credentials: Readonly<Record<string, unknown>>): object | undefined {
  const field = (name: string) =>
    Object.entries(credentials).find(([key]) => key.toLowerCase() === name)?.[1];
  const username = field("username");
  const identitytoken = field("identitytoken") || undefined;
  const auth = username
    ? Buffer.from(`${username}:${field("password") ?? ""}`).toString("base64")
    : field("auth");
  return auth || identitytoken ? { auth: auth || undefined, identitytoken } : undefined;
}
